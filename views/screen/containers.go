package screen

import (
	"ringside/backends/docker"
	"ringside/keymap"
)

// ActOnContainers returns what a key asks for. The key that pauses resumes containers that are all paused.
func ActOnContainers(id keymap.ID, all []*docker.Container) Act {
	act, arePaused := Act{Action: string(id)}, true
	for _, c := range all {
		act.Targets = append(act.Targets, c.Target())
		arePaused = arePaused && c.State == docker.Paused
	}
	if id == keymap.ActPause && arePaused {
		act.Action = "container.unpause"
	}
	return act
}
