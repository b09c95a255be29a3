package containers

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
)

func colourOf(c *docker.Container) string {
	return cmp.Or(c.Labels[fleet.LabelColour], c.Labels[fleet.LabelRoleColour])
}

// roleOf returns words such as "shop-worker" for a container whose name a deploy has generated, or "".
func roleOf(c *docker.Container) string {
	if colourOf(c) == "" || fleet.Spoken(c.Name) == c.Name {
		return ""
	}

	parts := []string{c.Labels[fleet.LabelService], c.Labels[fleet.LabelRole], c.Labels[fleet.LabelReplica]}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), "-")
}

// nameByRole lets the containers of an engine go by role and colour, where those tell them apart. Of several
// with the same, only a single running one does.
func nameByRole(items []*item) {
	rivals := map[[2]string][]*item{}
	for _, it := range items {
		it.role = ""
		if role := roleOf(it.c); role != "" {
			key := [2]string{role, colourOf(it.c)}
			rivals[key] = append(rivals[key], it)
		}
	}

	for key, same := range rivals {
		if len(same) > 1 {
			same = slices.DeleteFunc(same, func(it *item) bool { return !alive(it.c.State) })
		}
		if len(same) == 1 {
			same[0].role = key[0]
		}
	}
}

func nameCell(s *Screen, it *item) kit.Cell {
	if it.role == "" {
		return kit.Cell{Text: it.c.Name}
	}

	colour, duty := colourOf(it.c), ""
	for i := range s.snap.Services {
		switch svc := &s.snap.Services[i]; {
		case svc.Name != it.c.Labels[fleet.LabelService], svc.Live == "":
		case string(svc.Live) == colour:
			duty = ", live"
		default:
			duty = ", idle"
		}
	}
	return kit.Cell{Text: sanitize.Line(it.role + " (" + colour + duty + ")")}
}

// longestJob tells an undeclared job from a server without a restart policy that somebody has stopped.
const longestJob = 10 * time.Minute

// isFinishedOrKept reports whether a container is a job that has succeeded, or is kept for a rollback.
func isFinishedOrKept(it *item) bool {
	c := it.c
	if c.State != docker.Exited || it.trouble.known {
		return false
	}
	if _, isKept := c.Replaced(); isKept {
		return true
	}

	isJob := sharing.IsDeclaredJob(c) || c.Finished.Sub(c.Started) < longestJob
	return c.Known && isJob && sharing.HasCompleted(c)
}

func describeFolded(s *Screen, hidden int) string {
	note := fmt.Sprintf("%d finished or kept", hidden)
	if s.look.Keys != nil {
		note += ": " + s.look.Keys.Key(keymap.ShowEnded) + " shows"
	}
	return note
}
