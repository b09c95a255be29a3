package ledger

import (
	"errors"

	"golang.org/x/sys/unix"
)

// process reports whether a process exists, and its start time in Unix microseconds, or 0 if
// unknown.
func process(pid int) (started int64, alive bool) {
	if err := unix.Kill(pid, 0); err != nil && !errors.Is(err, unix.EPERM) {
		return 0, false
	}
	const zombie = 5 // SZOMB in sys/proc.h
	p, err := unix.SysctlKinfoProc("kern.proc.pid", pid)
	if err != nil {
		return 0, true
	}
	t := p.Proc.P_starttime
	return t.Sec*1e6 + int64(t.Usec), p.Proc.P_stat != zombie
}

// processTableID identifies the table in which process looks. It is "" if that is unknown.
func processTableID() string {
	id, _ := unix.Sysctl("kern.bootsessionuuid")
	return id
}
