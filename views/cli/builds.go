package cli

import (
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	plans "ringside/actions/builds"
	"ringside/backends/fleet"
	"ringside/views/kit"
)

// building prints the last output line of each running build, if it is new, with the
// elapsed time. said holds the last line printed for each step.
func (a *App) building(rec actions.RunRecord, said map[int]string) {
	for _, s := range rec.Steps {
		if n := len(s.Output); s.Target.Kind == fleet.KindBuild && s.Status == actions.Running && n > 0 && s.Output[n-1] != said[s.Index] {
			said[s.Index] = s.Output[n-1]
			fmt.Fprintf(a.Err, "%s %4s  %s\n", a.Glyphs().Busy, kit.Age(time.Since(s.Started)), s.Output[n-1])
		}
	}
}

// offerBuilt prints how to deploy the images that a run has pushed but not deployed.
func (a *App) offerBuilt(rec actions.RunRecord) {
	if rec.Kind != plans.RunID || rec.Status != actions.Succeeded || slices.ContainsFunc(rec.Targets, func(t fleet.Target) bool { return t.Kind == fleet.KindService }) {
		return
	}
	for _, t := range rec.Targets {
		b, _ := a.Builds.Find(t.Name)
		r, _ := a.Builds.Record(t.Name, rec.ID)
		for _, s := range plans.Services(a.Fleet, b) {
			a.Complain("to deploy it: %s deploy %s %s --swap", a.SameFleet(), s.Name, r.Pinned())
		}
	}
}

// HasBuild reports whether the configuration has a build of that name.
func (a *App) HasBuild(name string) bool {
	return slices.ContainsFunc(fleet.Builds.Of(a.peek()), func(b fleet.Build) bool { return b.Name == name })
}
