package traffic

import (
	"fmt"
	"io/fs"
	"syscall"
	"time"
)

// identify returns a file's device and inode, and its ctime.
func identify(info fs.FileInfo) (id string, changed time.Time) {
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return "", info.ModTime()
	}
	return fmt.Sprintf("%d:%d", s.Dev, s.Ino), time.Unix(s.Ctim.Unix())
}
