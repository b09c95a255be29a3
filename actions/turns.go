package actions

import (
	"slices"

	"ringside/backends/fleet"
)

// Turns is the target of a step that decides, while the run is under way, when the other steps
// run; see Turn. It must be the plan's first step. Such a run may take days, so it locks only this
// target, which keeps two of them apart. It must check holds and locks itself before each turn, and
// put the targets whose turn it is on hold.
var Turns = fleet.Target{Kind: "waves", Name: "waves"}

// TakesTurns reports whether the plan's first step runs the others.
func (p *Plan) TakesTurns() bool { return len(p.Steps) > 0 && p.Steps[0].Target == Turns }

// Locked returns the targets that the run locks.
func (r RunRecord) Locked() []fleet.Target {
	if len(r.Steps) > 0 && r.Steps[0].Target == Turns {
		return []fleet.Target{Turns}
	}
	return r.Targets
}

// Turn runs the steps of the given targets, a lane for each, and returns all steps as they are
// afterwards. more is false if the run has been stopped. Only the step on Turns may call it.
func Turn(pr Progress, targets []fleet.Target) (steps []StepRecord, more bool) {
	x := pr.(*progress).run
	lanes := make([][]int, len(targets))
	for i, s := range x.plan.Steps {
		if at := slices.Index(targets, s.Target); at >= 0 {
			lanes[at] = append(lanes[at], i)
		}
	}
	if x.record(x.picture().Steps[0]) == nil { // its notes say whose turn it is
		x.stage(lanes)
	}
	return x.picture().Steps, !x.stopped()
}

// InWave is the Purpose of the holds on the hosts whose turn it is in a run.
func InWave(run string) string { return "wave/" + run }
