package runner

import (
	"slices"

	"ringside/actions"
)

// laneOf returns the steps that share the stage and the target of step i.
func (x *run) laneOf(i int) (lane []int) {
	own := &x.plan.Steps[i]
	for k := range x.plan.Steps {
		if s := &x.plan.Steps[k]; s.Stage == own.Stage && s.Target == own.Target {
			lane = append(lane, k)
		}
	}
	return lane
}

// findDrainStep returns the step whose notes say what the lane has drained.
func (c conductor) findDrainStep() int {
	if l := c.run.pools.byStep[c.index]; l != nil {
		return l.step
	}
	return c.index
}

// DrainNotes implements actions.Conductor.
func (c conductor) DrainNotes() actions.Notes {
	c.run.mu.Lock()
	defer c.run.mu.Unlock()
	return c.run.rec.Steps[c.findDrainStep()].Notes
}

// SaveDrainNotes implements actions.Conductor.
func (c conductor) SaveDrainNotes(n actions.Notes) error {
	return c.run.record(c.run.change(c.findDrainStep(), func(s *actions.StepRecord) { s.Notes = n }))
}

// HeldServers implements actions.Conductor.
func (c conductor) HeldServers() (held []actions.DrainedServer) {
	for _, s := range c.run.picture().Steps {
		held = append(held, s.Notes.DrainedServers()...)
	}
	return held
}

// IsEnding implements actions.Conductor.
func (c conductor) IsEnding() bool { return c.whyHeldUp() != nil }

// passOver sets aside the steps that would have put a stopped lane's host back, or the guards would take
// them for the next wave.
func (x *run) passOver(unreached []int) {
	putsBack := func(e actions.Effect) bool { return e.Verb == actions.PutsBack && e.Manner == actions.FromPools }
	for _, i := range unreached {
		effects := x.plan.Steps[i].Effects
		if x.undo {
			effects = x.plan.Steps[i].UndoEffects
		}
		if slices.ContainsFunc(effects, putsBack) && x.phaseOf(i) == actions.Ahead {
			x.setPhase(i, actions.Aside)
		}
	}
}
