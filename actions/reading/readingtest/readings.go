// Package readingtest makes up readings for the tests of rules and losses.
package readingtest

import (
	"fmt"
	"strings"
	"time"

	"ringside/actions/problem"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

var Noon = time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)

func Ago(d time.Duration) time.Time { return Noon.Add(-d) }

func Engine(facts *docker.Facts, readings ...fleet.Reading) (*fleet.Fleet, *watch.State) {
	s := watch.NewStore()
	if facts != nil {
		s.Put(fleet.Reading{Source: "docker/tokyo-1", At: Noon, Facts: facts})
	}
	for _, r := range readings {
		r.Source = "docker/tokyo-1"
		s.Put(r)
	}
	return &fleet.Fleet{Engines: []fleet.Engine{{Name: "tokyo-1", Site: "tokyo"}, {Name: "silent"}}}, s.State()
}

// Rack creates a rack of n hosts and gives each of them the readings.
func Rack(n int, readings ...fleet.Reading) (*fleet.Fleet, *watch.State) {
	f, s := &fleet.Fleet{}, watch.NewStore()
	for i := range n {
		h := fleet.Host{Name: fmt.Sprintf("sw%03d", i+1), Site: "tokyo", Rack: "r1", BMC: &fleet.BMC{}}
		f.Hosts = append(f.Hosts, h)
		for _, r := range readings {
			r.Source = "bmc/" + h.Name
			s.Put(r)
		}
	}
	return f, s.State()
}

func Describe(problems []problem.Problem) string {
	var out []string
	for _, p := range problems {
		out = append(out, fmt.Sprintf("%v %s: %s", p.Severity, p.Subject, p.Text))
	}
	return strings.Join(out, "\n")
}
