package survey

import (
	"context"
	_ "embed"
	"slices"
	"strings"

	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

//go:embed listeners.sh
var listenersSource string

// FindUnitsWithoutListener returns the names of the units that run, and are seen to have no listening
// socket: none for TCP, UDP or Unix, and no socket unit. It leaves out whatever it cannot read.
func (h *Host) FindUnitsWithoutListener(ctx context.Context, units []fleet.Unit, sudo bool) (names []string) {
	script := ssh.Script{Name: "listeners", Text: listenersSource, Sudo: sudo}
	for _, u := range units {
		if u.Systemd != "" {
			script.Args = append(script.Args, u.Systemd)
		}
	}
	if script.Args == nil {
		return nil
	}

	result, err := h.Run(ctx, script)
	lines := strings.Split(string(result.Out), "\n")
	for _, u := range units {
		if err == nil && slices.Contains(lines, "no listener: "+u.Systemd) {
			names = append(names, u.Name)
		}
	}
	return names
}
