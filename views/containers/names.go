package containers

import (
	"cmp"
	"fmt"

	"ringside/backends/docker"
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
	return it.isKept && !it.trouble.known
}

func describeFolded(s *Screen, hidden int) string {
	note := fmt.Sprintf("%d finished or kept", hidden)
	if s.look.Keys != nil {
		note += ": " + s.look.Keys.Key(keymap.ShowEnded) + " shows"
	}
	return note
}
