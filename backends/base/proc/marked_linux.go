package proc

import (
	"bytes"
	"os"
	"strconv"
	"syscall"

	"ringside/backends/base/bound"
)

// KillMarked kills the processes that have the given variable in their environment,
// including those that have left their process group.
func KillMarked(variable string) {
	for round, found := 0, true; found && round < 100; round++ { // a process may have forked in the meantime
		found = false
		processes, _ := os.ReadDir("/proc")
		for _, p := range processes {
			pid, err := strconv.Atoi(p.Name())
			if err != nil {
				continue
			}
			if env, _ := bound.File("/proc/"+p.Name()+"/environ", bound.Small); bytes.Contains(env, []byte(variable+"\x00")) {
				found = syscall.Kill(pid, syscall.SIGKILL) == nil || found
			}
		}
	}
}
