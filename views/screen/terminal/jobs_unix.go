//go:build unix

package terminal

import "golang.org/x/sys/unix"

// JobControl reports whether a shell can suspend and resume this process. Under "ssh -t host
// ringside" none can: the process group leads its session, and the kernel ignores the signal.
func JobControl() bool {
	session, err := unix.Getsid(0)
	return err == nil && session != unix.Getpgrp()
}
