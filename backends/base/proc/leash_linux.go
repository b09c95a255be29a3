package proc

import (
	"os/exec"
	"syscall"
)

// Leash is like OwnGroup, and has the kernel kill the command when the thread that started it exits.
func Leash(cmd *exec.Cmd) {
	if cmd.SysProcAttr == nil { // a session is a group too
		OwnGroup(cmd)
	}
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
}
