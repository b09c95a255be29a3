package containers

import (
	"cmp"
	"fmt"

	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
)

func colourOf(c *docker.Container) string {
	return cmp.Or(c.Labels[fleet.LabelColour], c.Labels[fleet.LabelRoleColour])
}

// title returns what the page calls the container.
func (it *item) title() string { return cmp.Or(it.shownName, it.c.Name) }

func nameCell(_ *Screen, it *item) kit.Cell { return kit.Cell{Text: it.title()} }

// isFinishedOrKept reports whether the list leaves a container out until it is asked for.
func isFinishedOrKept(it *item) bool {
	if !it.isKept || it.trouble.known {
		return false
	}

	_, isKeptByUpdate := it.c.Replaced()
	mayBeStoppedServer := sharing.MayBeJob(it.c) && !sharing.IsJob(it.c) // it has no restart policy, but ran for long
	return isKeptByUpdate || !mayBeStoppedServer
}

func describeFolded(s *Screen, hidden int) string {
	note := fmt.Sprintf("%d finished or kept", hidden)
	if s.look.Keys != nil {
		note += ": " + s.look.Keys.Key(keymap.ShowEnded) + " shows"
	}
	return note
}
