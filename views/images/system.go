// Package images implements the Images and Volumes pages, and the image trace. Both pages
// use the same list, which covers all engines and shows removable items first.
package images

import (
	"ringside/actions/builds"
	"ringside/actions/planning/impact/trace"
	"ringside/actions/problem"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/registry"
	"ringside/views/screen"
	"ringside/views/screen/summary"
	"slices"
	"strings"
)

func system(kind string) screen.System {
	return screen.System{Name: kind + "s", Room: "containers", Kinds: []string{kind},
		Screen:   func(func()) screen.Screen { return New(kind) },
		Problems: func(*screen.Snapshot) []problem.Problem { return nil }, // a full disk is reported as a host problem
		Read:     func(*screen.Snapshot, func(string)) {},
		Line:     func(*screen.Snapshot) (r summary.Row, c summary.Census, ok bool) { return r, c, false },
	}
}

// System returns the system for a fleet's images. It reads them in the background only if
// there are flawed base images to look for.
func System(f *fleet.Fleet, engines *docker.Set, registries []*registry.Registry) screen.System {
	y, bases := system(fleet.KindImage), fleet.FlawedBases.Of(f)
	y.Kinds = append(y.Kinds, fleet.KindBase)
	y.Screen = func(func()) screen.Screen {
		s := New(fleet.KindImage)
		s.registries = registries
		return s
	}
	for _, e := range engines.All() {
		source := e.ImageSource()
		source.Always = len(bases) > 0
		y.Sources = append(y.Sources, source)
	}
	if len(bases) == 0 || len(y.Sources) == 0 {
		return y
	}
	for _, b := range bases {
		if source := trace.Source(registries, b.Name, b.Image); source != nil {
			y.Sources = append(y.Sources, source)
		}
	}
	y.Problems = func(s *screen.Snapshot) []problem.Problem { return world(s).Problems(rebuildable(s.Fleet)) }
	y.Find = func(*screen.Snapshot) (out []screen.Found) {
		for _, b := range bases {
			out = append(out, screen.Found{Name: b.Name, Note: "flawed base " + docker.ShortImage(b.Image), Target: trace.Target(b)})
		}
		return out
	}
	return y
}

// Volumes returns the system for a fleet's volumes.
func Volumes(engines *docker.Set) screen.System {
	y := system(fleet.KindVolume)
	for _, e := range engines.All() {
		y.Sources = append(y.Sources, e.VolumeSource())
	}
	return y
}

func world(s *screen.Snapshot) *trace.World { return trace.Of(s.Fleet, s.State, s.Services, s.Images) }

// rebuildable returns a function that lists the services in a trace whose image has a build
// configured. A service that is built in place needs a run of its own, so the first of those is listed alone.
func rebuildable(f *fleet.Fleet) func(*trace.Trace) []fleet.Target {
	return func(t *trace.Trace) (out []fleet.Target) {
		for _, s := range t.Services() {
			if spec, _ := f.Service(s.Name); spec.InPlace && slices.ContainsFunc(t.Containers, isBuiltFor(s.Name)) {
				return []fleet.Target{s.Target()}
			}
			if _, _, err := builds.Of(f, s.Name); err == nil {
				out = append(out, s.Target())
			}
		}
		return out
	}
}

// isBuiltFor matches a service's containers whose image has never been in a registry.
func isBuiltFor(service string) func(trace.Container) bool {
	return func(c trace.Container) bool {
		isPublished := func(digest string) bool { return !strings.HasSuffix(digest, "@"+c.ImageID) }
		return c.Labels[fleet.LabelService] == service && c.From != nil && !slices.ContainsFunc(c.From.Digests, isPublished)
	}
}
