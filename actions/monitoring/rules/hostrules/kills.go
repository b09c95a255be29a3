package hostrules

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"ringside/actions/monitoring/rules/containerrules"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// describeKills returns one finding for the processes that the kernel has lately killed for memory.
func describeKills(r *Report, state *watch.State, now time.Time) []survey.Finding {
	var victims []string
	var since time.Time
	for _, kill := range r.Facts.Kills.Recent {
		if isContainersOwn(kill, r, state, now) {
			continue
		}

		since = r.Entry.At.Add(-kill.Ago)
		if name := cmp.Or(kill.Process, "a process"); !slices.Contains(victims, name) {
			victims = append(victims, name)
		}
	}
	if victims == nil {
		return nil
	}

	return []survey.Finding{{
		Kind:   survey.KindMemory,
		Key:    "killed",
		Level:  survey.Warning,
		Text:   "out of memory: the kernel killed " + human.Some(victims),
		Detail: "reported for " + human.Span(survey.RecentKill) + " after the last kill",
		Do:     "add memory, or raise the limit that was reached; sudo dmesg shows which",
		Since:  since,
	}}
}

// isContainersOwn reports whether a container's problem already says that it ran out of memory. Without
// the victim's name, that of any container counts whose engine has the host's name.
func isContainersOwn(kill survey.Kill, r *Report, state *watch.State, now time.Time) bool {
	for _, engine := range watch.Latest[*docker.Facts](state) {
		hostName, _, _ := strings.Cut(engine.Hostname, ".")
		mayBeAny := kill.Process == "" && (engine.Engine == r.Name || hostName == r.Name)

		for _, c := range engine.Containers {
			if c.ID != kill.Container && !mayBeAny {
				continue
			}
			if p, _ := containerrules.ProblemOf(c, now); p.LacksMemory {
				return true
			}
		}
	}
	return false
}
