//go:build unix

package bmc

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"ringside/backends/base/ownfile"
)

// lockFile locks a file that its holder will replace, and creates it if necessary. It gives up after
// some seconds, since the holder may be a suspended process.
func lockFile(path string) (unlock func()) {
	const tries, pause = 500, 10 * time.Millisecond

	if path == "" || ownfile.Dir(filepath.Dir(path)) != nil {
		return func() {}
	}
	for range tries {
		file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0o600)
		if err != nil {
			break
		}

		isTaken := errors.Is(syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), syscall.EWOULDBLOCK)
		opened, _ := file.Stat() // SameFile is false without them
		current, _ := os.Stat(path)
		if !isTaken && os.SameFile(opened, current) {
			return func() { file.Close() }
		}
		file.Close()
		time.Sleep(pause)
	}
	return func() {}
}
