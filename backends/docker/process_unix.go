//go:build !windows

package docker

import (
	"os/exec"
	"syscall"
)

// killGroup kills the process and its children, such as the ssh process started for
// ProxyJump.
func killGroup(cmd *exec.Cmd) { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
