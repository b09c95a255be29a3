//go:build unix

package ssh

import (
	"os/exec"
	"syscall"
)

// detach detaches ssh from the terminal, because the child ssh that ProxyJump starts ignores
// BatchMode and would prompt there. Cancelling kills both processes.
func detach(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
}
