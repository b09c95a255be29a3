package ptytest

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// rest waits until the program has read the last key, because keys that arrive together
// would be treated as a paste. It gives up if the program is not reading.
func (s *Session) rest() {
	n, err := unix.IoctlGetInt(int(s.tty.Fd()), unix.TIOCGPTN)
	if err != nil {
		return
	}
	keyboard, err := unix.Open(fmt.Sprint("/dev/pts/", n), unix.O_RDONLY|unix.O_NOCTTY|unix.O_NONBLOCK, 0)
	if err != nil {
		return
	}
	defer unix.Close(keyboard)
	for range 200 {
		time.Sleep(5 * time.Millisecond) // the kernel needs a moment to deliver the key
		if waiting, err := unix.IoctlGetInt(keyboard, unix.TIOCINQ); err != nil || waiting == 0 {
			return
		}
	}
}
