//go:build unix

package traffic

import (
	"io/fs"
	"os"
	"syscall"
	"time"
)

// keepOwner gives f the owner of the old file, so that the proxy can still read it after a
// restart.
func keepOwner(f *os.File, old fs.FileInfo) error {
	s, ok := old.Sys().(*syscall.Stat_t)
	if !ok || int(s.Uid) == os.Geteuid() && int(s.Gid) == os.Getegid() {
		return nil
	}
	return f.Chown(int(s.Uid), int(s.Gid))
}

// syncDir makes a rename durable.
func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Sync()
}

// lock locks f until it is closed. After two seconds it gives up, so that a hung writer
// cannot block a rollback.
func lock(f *os.File) {
	for range 200 {
		if syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != syscall.EWOULDBLOCK {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
}
