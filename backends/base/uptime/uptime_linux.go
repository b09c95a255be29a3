package uptime

import (
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"ringside/backends/base/bound"
)

func read() (time.Duration, error) {
	var kernel unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &kernel); err != nil {
		return 0, err
	}
	return time.Duration(kernel.Nano()) - readStartOfSystemd(), nil
}

// readStartOfSystemd returns how long after the kernel that was, or 0. A system container, as under LXC,
// boots on a kernel that keeps running.
func readStartOfSystemd() time.Duration {
	const startField, tick = 21, 10 * time.Millisecond // see proc_pid_stat(5)

	stat, _ := bound.File("/proc/1/stat", bound.Small) // it may be hidden
	fields := strings.Fields(string(stat))
	if len(fields) <= startField || fields[1] != "(systemd)" {
		return 0
	}
	ticks, _ := strconv.ParseInt(fields[startField], 10, 64)
	return time.Duration(ticks) * tick
}
