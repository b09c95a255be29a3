package sshd

import "fmt"

// Machine is what a host runs on.
type Machine interface {
	Booted() (from string, times int)
	Reboot()
}

// boots returns how often the machine has booted. The caller must not hold h.mu.
func (h *Host) boots() (times int) {
	if h.Machine != nil {
		_, times = h.Machine.Booted()
	}
	return times
}

// follow applies a boot that the host has not noticed yet. The caller holds h.mu.
func (h *Host) follow(boots int) {
	if boots > h.boot {
		h.boot, h.Kernel, h.Booted, h.Started = boots, h.Installed, h.Now(), h.Now()
	}
}

func (h *Host) bootID() string { return fmt.Sprintf("%s-%d", h.Name, h.boot) }
