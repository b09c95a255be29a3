package runner

import (
	"context"
	"errors"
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

// findDrainStep returns the step whose notes say what the lane has drained. Without a step for that alone,
// it is the running one.
func (c conductor) findDrainStep() int {
	for _, i := range c.run.laneOf(c.index) {
		if c.run.plan.Steps[i].Key == actions.StepDrain {
			return i
		}
	}
	return c.index
}

// DrainNotes implements actions.Conductor.
func (c conductor) DrainNotes() actions.Notes {
	i := c.findDrainStep()
	c.run.mu.Lock()
	defer c.run.mu.Unlock()
	return c.run.rec.Steps[i].Notes
}

// SaveDrainNotes implements actions.Conductor.
func (c conductor) SaveDrainNotes(n actions.Notes) error {
	return c.run.record(c.run.change(c.findDrainStep(), func(s *actions.StepRecord) { s.Notes = n }))
}

// passOver tells the steps that their lane has stopped before them.
func (x *run) passOver(unreached []int) {
	for _, i := range unreached {
		s := x.plan.Steps[i]
		if s.IfUnreached == nil || x.undo {
			continue
		}
		if x.phaseOf(i) == actions.Ahead { // or the guards would take it for the next wave
			x.setPhase(i, actions.Aside)
		}

		ctx, cancel := x.stepContext(context.Background(), i)
		p := &progress{run: x, index: i}
		if ctx.Err() == nil {
			s.IfUnreached(ctx, p, x.findDoubtAbout(x.laneOf(i)))
		}
		p.close()
		cancel()
		x.recordLater(i)
	}
}

// findDoubtAbout returns nil if a lane has left its target untouched, or has seen it work afterwards.
func (x *run) findDoubtAbout(lane []int) error {
	x.mu.Lock()
	defer x.mu.Unlock()

	for _, p := range x.plan.Places(lane, x.rec.Steps) {
		hasLoss := x.rec.Steps[p.Steps[0]].Notes[actions.NoteLost] != nil
		hasBroken := slices.ContainsFunc(p.Steps, func(i int) bool { return x.brokeTarget[i] })
		switch {
		case !hasActed(p, x.rec.Steps):
		case hasLoss, hasBroken:
			return errors.New("it does not work as before")
		case !p.Passed:
			return errors.New("it is not confirmed to work")
		}
	}
	return nil
}
