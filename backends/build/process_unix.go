//go:build !windows

package build

import (
	"bytes"
	"os"
	"runtime"
	"strconv"
	"syscall"

	"ringside/backends/fleet/bound"
)

func ownSession() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }

func ownGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

func signalGroup(p *os.Process, signal syscall.Signal) error { return syscall.Kill(-p.Pid, signal) }

// executable returns the running binary, on Linux even after an upgrade has replaced its file.
func executable() (string, error) {
	if runtime.GOOS == "linux" {
		return "/proc/self/exe", nil
	}
	return os.Executable()
}

// killMarked kills the processes that have a variable in their environment, so it also finds those
// that left their group. It needs Linux's /proc.
func killMarked(variable string) {
	for round, found := 0, true; found && round < 100; round++ { // one may have forked meanwhile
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
