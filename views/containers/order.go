package containers

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"ringside/backends/docker"
	"ringside/views/kit"
	"ringside/views/screen/lists"
	"ringside/views/screen/summary"
)

var orders = []lists.Order[*item]{
	{ID: "attention", Letter: "a", Title: "problems first", Number: attention},
	{ID: "name", Letter: "n", Title: "name", Text: func(it *item) string { return it.name }},
	{ID: "state", Letter: "t", Title: "state", Text: func(it *item) string { return string(it.c.State) }},
	{ID: "health", Letter: "l", Title: "health", Number: func(it *item) float64 { return float64(healthRank[it.c.Health]) }},
	{ID: "project", Letter: "p", Title: "project and service", Text: func(it *item) string { return projectService(it.c) }},
	{ID: "site", Letter: "s", Title: "site", Text: func(it *item) string { return it.c.Site }},
	{ID: "engine", Letter: "e", Title: "engine", Text: func(it *item) string { return it.src.spec.Name }},
	{ID: "image", Letter: "i", Title: "image and tag", Text: func(it *item) string { return imageName(it.c) }},
	{ID: "uptime", Letter: "u", Title: "uptime, newest first", Number: newest},
	{ID: "restarts", Letter: "r", Title: "restarts", Down: true, Number: known(func(c *docker.Container) float64 { return float64(c.Restarts) })},
	{ID: "cpu", Letter: "c", Title: "CPU", Down: true, Number: sampled(func(s *docker.Stats) float64 { return s.CPU })},
	{ID: "memory", Letter: "m", Title: "memory", Down: true, Number: sampled(func(s *docker.Stats) float64 { return float64(s.Memory) })},
}

// live is the set of sort orders that change with every sample.
var live = map[string]bool{"cpu": true, "memory": true}

// equal breaks ties by name, engine and ID. Most names differ, so it skips the other
// comparisons when it can.
func equal(a, b *item) int {
	if c := strings.Compare(a.name, b.name); c != 0 {
		return c
	}
	return cmp.Or(strings.Compare(a.src.spec.Name, b.src.spec.Name), strings.Compare(a.c.ID, b.c.ID))
}

// signOrder has the signs, worst first.
var signOrder = []summary.Sign{summary.Bad, summary.Warn, summary.Busy, summary.Unknown, summary.Good, summary.Off}

// attention ranks a container by its sign. What is kept comes last.
func attention(it *item) float64 {
	if isFinishedOrKept(it) {
		return float64(len(signOrder))
	}
	return float64(slices.Index(signOrder, signFor(it.c, it.trouble)))
}

// signFor returns a container's sign on every page. Only a problem makes it a warning or worse.
func signFor(c *docker.Container, p trouble) summary.Sign {
	switch {
	case p.known:
		return p.sign
	case c.State == docker.Running && c.Health != docker.Unhealthy:
		return summary.Good
	case ended(c.State), c.State == docker.Created:
		return summary.Off
	}
	return summary.Busy
}

// failed reports whether a container exited with an error.
func failed(c *docker.Container) bool { return ended(c.State) && c.Known && (c.ExitCode != 0 || c.OOM) }

var healthRank = map[docker.Health]int{docker.Unhealthy: 0, docker.Starting: 1, docker.Healthy: 2, "": 3}

func newest(it *item) float64 {
	if !it.c.Known || !alive(it.c.State) || it.c.Started.IsZero() {
		return math.NaN()
	}
	return -float64(it.c.Started.Unix())
}

func known(value func(*docker.Container) float64) func(*item) float64 {
	return func(it *item) float64 {
		if !it.c.Known {
			return math.NaN()
		}
		return value(it.c)
	}
}

func sampled(value func(*docker.Stats) float64) func(*item) float64 {
	return func(it *item) float64 {
		st := it.src.stat(it.c.ID)
		if st == nil || !alive(it.c.State) {
			return math.NaN()
		}
		return value(st)
	}
}

var groupings = []lists.Grouping[*Screen, *item]{
	{ID: "project", None: "no project", Of: func(it *item) string { return it.c.Project }},
	{ID: "engine", Of: func(it *item) string { return it.src.spec.Name }, Aside: func(s *Screen, it *item) string {
		if age, stale := it.src.stale(s.snap.Now); stale {
			return " (stale " + kit.Age(age) + ")"
		}
		return ""
	}},
	{ID: "site", None: "no site", Of: func(it *item) string { return it.c.Site }},
}
