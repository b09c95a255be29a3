//go:build !linux && !windows

package docker

import (
	"os/exec"
	"syscall"
)

// ownGroup shields the process from the terminal's signals.
func ownGroup(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} }
