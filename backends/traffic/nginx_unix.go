//go:build unix && !linux

package traffic

import (
	"errors"
	"syscall"
)

// readMaster cannot inspect processes without /proc.
func readMaster(string) master {
	return master{err: errors.New("cannot inspect processes on this system")}
}

// hangUp signals nginx's master to reload.
func hangUp(pidFile string) error {
	pid, err := pidOf(pidFile)
	if err != nil {
		return err
	}
	return syscall.Kill(pid, syscall.SIGHUP)
}
