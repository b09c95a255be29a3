//go:build !unix

package ssh

import "os/exec"

func detach(*exec.Cmd) {}
