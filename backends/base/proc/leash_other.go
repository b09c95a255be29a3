//go:build !linux

package proc

import "os/exec"

// Leash is OwnGroup: only Linux can kill a command together with its parent.
func Leash(cmd *exec.Cmd) {
	if cmd.SysProcAttr == nil { // a session is a group too
		OwnGroup(cmd)
	}
}
