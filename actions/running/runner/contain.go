package runner

import (
	"slices"

	"ringside/actions"
)

func (x *run) outlivesFailures() bool { return x.plan.Unaffected != nil && !x.undo }

// containFailure rolls back the group of a step that has just failed, and drops the steps that the
// failure affects. The run ends if something stays broken.
func (x *run) containFailure(stage [][]int) {
	if !x.outlivesFailures() || x.stopped() || x.isPaused() {
		return
	}
	steps, records := slices.Concat(stage...), x.picture().Steps
	at := slices.IndexFunc(steps, func(i int) bool { return records[i].Status == actions.Failed && !x.dropped[i] })
	if at < 0 {
		return
	}

	x.takeBack()
	x.mu.Lock()
	undone := x.deferredSteps()
	staysBroken := len(x.standing) > 0 || x.losses != nil
	x.mu.Unlock()

	if x.dropped == nil {
		x.dropped = map[int]bool{}
	}
	for later := steps[at] + 1; later < len(records); later++ {
		if !x.plan.Unaffected(steps[at], later) {
			x.dropped[later] = true
			x.setPhase(later, actions.Aside)
		}
	}
	if staysBroken || x.record(undone...) != nil {
		x.halt(actions.Failed)
	}
}
