package registries

import (
	"slices"

	"ringside/actions/containers"
	"ringside/actions/monitoring/rules/registryrules"
	"ringside/actions/problem"
	"ringside/actions/reading/synced"
	"ringside/backends/fleet"
	"ringside/backends/registry"
	"ringside/backends/watch"
	"ringside/views/screen"
)

// System returns the screen.System for a fleet's registries and syncs.
func System(registries *registry.Set) screen.System {
	return screen.System{
		Sources: watch.Sources(registries.Syncs()),
		Name:    "registries", Room: "registries", Kinds: []string{fleet.KindRegistry, fleet.KindSync, fleet.KindTag},
		Screen: func(func()) screen.Screen { return New() },
		Home:   atHome,
		Problems: func(s *screen.Snapshot) []problem.Problem {
			return registryrules.Problems(s.Fleet, s.State, s.Now, containers.FindLagging(s.Runs, s.State)...)
		},
		Read: func(s *screen.Snapshot, scope func(string)) {
			for _, f := range synced.Syncs(s.State) {
				scope(f.From.Registry)
				scope(f.To.Registry)
			}
		},
		Insecure: func(s *screen.Snapshot) bool {
			return slices.ContainsFunc(synced.Syncs(s.State), func(f *registry.Facts) bool { return f.From.Insecure != "" || f.To.Insecure != "" })
		},
		Find: func(s *screen.Snapshot) (out []screen.Found) {
			for _, y := range s.Fleet.Syncs {
				out = append(out, screen.Found{Name: y.Name, Note: "sync from " + y.From + " to " + y.To, Target: s.Fleet.SyncTarget(y)})
			}
			for _, r := range s.Fleet.Registries {
				if slices.ContainsFunc(s.Fleet.Syncs, func(y fleet.Sync) bool { return y.From == r.Name || y.To == r.Name }) {
					target := fleet.Target{Kind: fleet.KindRegistry, Name: r.Name, Site: r.Site}
					out = append(out, screen.Found{Name: r.Name, Note: "registry " + r.Address, Target: target, Addresses: []string{r.Address}})
				}
			}
			return out
		},
	}
}
