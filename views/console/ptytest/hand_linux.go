package ptytest

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// rest waits until the program has read the last key, because keys that arrive together
// would be treated as a paste. It does not wait for a program that has exited or whose
// output is stalled.
func (s *Session) rest() {
	n, err := unix.IoctlGetInt(int(s.tty.Fd()), unix.TIOCGPTN)
	if err != nil {
		return
	}
	keyboard, err := unix.Open(fmt.Sprint("/dev/pts/", n), unix.O_RDONLY|unix.O_NOCTTY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0) // if inherited by a child, it would mask the program's exit
	if err != nil {
		return
	}
	defer unix.Close(keyboard)
	for end := time.Now().Add(time.Minute); time.Now().Before(end); {
		time.Sleep(5 * time.Millisecond)
		// Poll also covers input that the kernel has not delivered yet, which TIOCINQ alone
		// would miss.
		if _, err := unix.Poll([]unix.PollFd{{Fd: int32(keyboard), Events: unix.POLLIN}}, 0); err == unix.EINTR {
			continue
		}
		s.mu.Lock()
		deaf := s.stalled || s.gone
		s.mu.Unlock()
		if waiting, err := unix.IoctlGetInt(keyboard, unix.TIOCINQ); err != nil || waiting == 0 || deaf {
			return
		}
	}
}
