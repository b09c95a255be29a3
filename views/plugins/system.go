// Package plugins displays monitoring plugins. It is the example used in
// docs/adding-a-system.md.
package plugins

import (
	"ringside/backends/fleet"
	"ringside/backends/plugin"
	"ringside/backends/watch"
	"ringside/views/screen"
	"ringside/views/screen/glance"
	"ringside/views/screen/things"
)

// System describes a fleet's monitoring plugins to the console.
func System(f *fleet.Fleet) screen.System {
	return things.System(screen.System{
		Name: "plugins", Room: "services", Kinds: []string{plugin.Kind},
		About:   "Monitoring plugin results",
		Sources: watch.Sources(plugin.Sources(f)),
		Things:  all,
	})
}

var signs = map[plugin.State]glance.Sign{plugin.OK: glance.Good, plugin.Warning: glance.Warn, plugin.Critical: glance.Bad, plugin.Unknown: glance.Unknown}

func all(s *screen.Snapshot) (out []screen.Thing) {
	for _, p := range plugin.Of(s.Fleet) {
		e, _ := s.State.Entry(p.Source())
		target := fleet.Target{Kind: plugin.Kind, Name: p.Name, Site: p.Site, Environment: p.Environment}
		out = append(out, screen.Seen(target, e, func(t *screen.Thing) {
			f := e.Facts.(*plugin.Facts)
			t.Sign, t.Says, t.More = signs[f.State], f.Says, f.More
		}))
	}
	return out
}
