package containers

import (
	"slices"
	"strings"

	plans "ringside/actions/containers"
	"ringside/actions/monitoring/rules/containerrules"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/screen"
)

// System describes a fleet's Docker engines and containers to the console.
func System(engines *docker.Set, readOnly bool) screen.System {
	var memo containerrules.Memo
	return screen.System{
		Sources: watch.Sources(engines.All()),
		Name:    "containers", Room: "containers", Kinds: []string{fleet.KindEngine, fleet.KindContainer},
		Screen: func(touch func()) screen.Screen {
			s := New(engines, touch)
			s.ReadOnly = readOnly
			return s
		},
		Home:    atHome,
		Details: []string{fleet.KindContainer},
		Problems: func(s *screen.Snapshot) []problem.Problem {
			all := slices.Concat(memo.Problems(s.Fleet, s.State, s.Now), plans.RejectedImages(s.Runs, s.State), plans.OnlyCopies(s.Runs, s.State, s.Now))
			return plans.AllowForRaisedLimits(all, s.Runs, s.State)
		},
		Read: func(s *screen.Snapshot, scope func(string)) {
			for _, f := range watch.Latest[*docker.Facts](s.State) {
				scope(f.Engine)
			}
		},
		Insecure: func(s *screen.Snapshot) bool {
			for _, f := range watch.Latest[*docker.Facts](s.State) {
				if f.Insecure != "" {
					return true
				}
			}
			return false
		},
		Words: []screen.Word{{Say: "reboot", Action: "container.restart"}},
		Find:  find,
	}
}

func find(s *screen.Snapshot) (out []screen.Found) {
	for _, e := range s.Fleet.Engines {
		out = append(out, screen.Found{Name: e.Name, Note: strings.TrimSpace("engine " + e.Site), Target: e.Target(), Addresses: addresses(s.Fleet, e)})
	}

	var last []screen.Found
	standings := deployed.StandingsOf(s.Services...)
	for _, f := range watch.Latest[*docker.Facts](s.State) {
		names := standings.NameContainers(s.Fleet, f.Containers)
		for _, c := range f.Containers {
			found := screen.Found{Name: c.Name, Note: f.Engine, Target: c.Target()}
			if name := names[c.ID]; name != "" {
				found.Name = name
				found.RealName = c.Name
				found.Note = deployed.ReleaseOf(c).Name() + " on " + f.Engine
			}

			switch {
			case c.IsLease():
			case standings.IsKept(c), standings[c.ID].IsOutOfService():
				last = append(last, found)
			default:
				out = append(out, found)
			}
		}
	}
	return append(out, last...)
}

// addresses returns the addresses by which an alert may refer to an engine. If its host has
// neither a BMC nor SSH, and therefore no page, the engine also represents the host.
func addresses(f *fleet.Fleet, e fleet.Engine) []string {
	out := []string{e.Address}
	if h, ok := f.Host(e.Host); ok && h.BMC == nil && h.SSH == nil {
		out = append(append(out, h.Name), h.IPs...)
	}
	return out
}
