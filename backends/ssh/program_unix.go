//go:build unix

package ssh

import (
	"os/exec"
	"syscall"
)

// detach takes the terminal away from ssh, because the ssh of a ProxyJump ignores BatchMode
// and would prompt on it. Cancelling ends both.
func detach(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
}
