// Package plugins displays monitoring plugins. It is the example used in
// docs/development/adding-a-system.md.
package plugins

import (
	"ringside/backends/fleet"
	"ringside/backends/plugin"
	"ringside/backends/watch"
	"ringside/views/screen"
	"ringside/views/screen/plain"
	"ringside/views/screen/summary"
)

// System describes a fleet's monitoring plugins to the console.
func System(f *fleet.Fleet) screen.System {
	return plain.System(screen.System{
		Name: "plugins", Room: "services", Kinds: []string{plugin.Kind},
		About:   "Monitoring plugin results",
		Sources: watch.Sources(plugin.Sources(f)),
		Items:   all,
	})
}

var signs = map[plugin.State]summary.Sign{plugin.OK: summary.Good, plugin.Warning: summary.Warn, plugin.Critical: summary.Bad, plugin.Unknown: summary.Unknown}

func all(s *screen.Snapshot) (out []screen.Item) {
	for _, p := range plugin.Of(s.Fleet) {
		f, e := plugin.Latest(s.State, p)
		target := fleet.Target{Kind: plugin.Kind, Name: p.Name, Site: p.Site, Environment: p.Environment}
		out = append(out, screen.ItemOf(target, e, func(t *screen.Item) {
			t.Sign, t.Says, t.More = signs[f.State], f.Says, f.More
		}))
	}
	return out
}
