package ledger

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"

	"ringside/backends/base/bound"
)

// process reports whether a process exists, and its start time in clock ticks since boot
// (proc_pid_stat(5), field 22), or 0 if unknown. A zombie counts as dead.
func process(pid int) (started int64, alive bool) {
	stat, err := bound.File(fmt.Sprintf("/proc/%d/stat", pid), 64<<10)
	if err != nil { // gone, or hidden from us (hidepid)
		err := syscall.Kill(pid, 0)
		return 0, err == nil || errors.Is(err, syscall.EPERM)
	}
	// The second field is the command name in parentheses and may contain any character.
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	if len(fields) < 20 {
		return 0, true
	}
	started, _ = strconv.ParseInt(fields[19], 10, 64)
	return started, fields[0] != "Z" && fields[0] != "X"
}

// processTableID identifies the table in which process looks. It is "" if that is unknown.
func processTableID() string {
	boot, unread := bound.File("/proc/sys/kernel/random/boot_id", bound.Small)
	namespace, err := os.Readlink("/proc/self/ns/pid")
	if unread != nil || err != nil {
		return ""
	}
	return string(boot) + namespace
}
