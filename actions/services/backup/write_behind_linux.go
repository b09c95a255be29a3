package backup

import (
	"os"

	"golang.org/x/sys/unix"
)

func dropFromCache(f *os.File) {
	_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) // only a hint
}
