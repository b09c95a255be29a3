package containers

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/moby/moby/client/pkg/versions"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/watch"
)

// clearsOOMFrom is an API version whose engines are known to forget an OOM kill at the next start.
const clearsOOMFrom = "1.45"

// DropCuredKills removes the problems of containers that have kept running since they got more
// memory. An engine goes on reporting the kill and the restarts.
func DropCuredKills(problems []impact.Problem, runs []actions.RunRecord, state *watch.State) []impact.Problem {
	return slices.DeleteFunc(problems, func(p impact.Problem) bool {
		hasRestarted := strings.HasPrefix(p.ID, "docker/loop/") || strings.HasPrefix(p.ID, "docker/restarts/")
		if !p.LacksMemory && !hasRestarted {
			return false
		}
		entry, _ := state.Entry("docker/" + p.Subject.Scope)
		facts, _ := entry.Facts.(*docker.Facts)
		if facts == nil {
			return false
		}
		c := sharing.Of(facts).Named(p.Subject.Name)
		if c == nil || c.State != docker.Running {
			return false
		}

		return slices.ContainsFunc(runs, func(run actions.RunRecord) bool {
			was, isRaised := raisedMemoryOf(run, c)
			isSameLife := was.Started.Equal(c.Started)
			isKilledAgain := c.OOM && !versions.LessThan(facts.API, clearsOOMFrom)
			exitedBefore := was.Finished.Equal(c.Finished) || c.Finished.Before(run.Ended) // a loop goes on while its plan is read
			return isRaised && (isSameLife || exitedBefore && !isKilledAgain)
		})
	})
}

// raisedMemoryOf returns a container as it was before a run gave it more memory.
func raisedMemoryOf(run actions.RunRecord, c *docker.Container) (seen, bool) {
	var p params
	if run.Kind != "container.limits" || run.Status != actions.Succeeded || json.Unmarshal(run.Params, &p) != nil {
		return seen{}, false
	}

	for _, was := range p.Targets {
		if was.ID == c.ID {
			return was, was.MemLimit > 0 && was.MemLimit < c.MemLimit
		}
	}
	return seen{}, false
}
