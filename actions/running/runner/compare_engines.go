package runner

import (
	"slices"

	"ringside/backends/fleet"
)

// compareFinishedEngine compares an engine as soon as a serial plan on containers moves on to another
// one. Such a plan has several stages for each engine, so it cannot use Waves.
func (x *run) compareFinishedEngine(stage [][]int) {
	last := slices.Max(slices.Concat(stage...))
	steps := x.plan.Steps
	movesOn := last+1 < len(steps) && steps[last+1].Target.Scope != steps[last].Target.Scope
	if x.plan.Parallel != 1 || !movesOn || !x.compares() {
		return
	}

	for _, place := range x.plan.Places(x.todo(), x.picture().Steps) {
		if place.Target.Kind == fleet.KindEngine && slices.Max(place.Steps) == last {
			x.compareWave(place.Steps)
		}
	}
}
