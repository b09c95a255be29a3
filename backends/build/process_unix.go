//go:build !windows

package build

import (
	"os"
	"runtime"
	"syscall"
)

// executable returns the running binary. On Linux, this works even after an upgrade has
// replaced its file.
func executable() (string, error) {
	if runtime.GOOS == "linux" {
		return "/proc/self/exe", nil
	}
	return os.Executable()
}

// hold marks a scratch directory as in use, until the file is closed or the process dies. On a
// file system without locks it has no effect.
func hold(dir string) *os.File {
	f, err := os.Open(dir)
	if err == nil {
		_ = syscall.Flock(int(f.Fd()), syscall.LOCK_SH)
	}
	return f
}

// held reports whether a process holds a scratch directory.
func held(dir string) bool {
	f, err := os.Open(dir)
	if err != nil {
		return false
	}
	defer f.Close()
	return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == syscall.EWOULDBLOCK
}
