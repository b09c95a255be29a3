package docker

import (
	"os/exec"
	"syscall"
)

// ownGroup shields the process from the terminal's signals, and tells the kernel to kill it
// if Ringside dies.
func ownGroup(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
