package runner

import (
	"context"
	"errors"
	"slices"

	"ringside/actions"
	"ringside/backends/fleet"
)

// conductor implements actions.Conductor for one step.
type conductor struct {
	run   *run
	index int
}

// Turn implements actions.Conductor.
func (c conductor) Turn(targets []fleet.Target) ([]actions.StepRecord, error) {
	x := c.run
	lanes := make([][]int, len(targets))
	for i, s := range x.plan.Steps {
		if at := slices.Index(targets, s.Target); at >= 0 {
			lanes[at] = append(lanes[at], i)
		}
	}

	if x.record(x.picture().Steps[0]) == nil { // its notes say whose turn it is
		x.lookAgainBefore(slices.Concat(lanes...))
		x.placeBetweenWaves()
		x.admitWave(lanes)
		x.noteBefore(slices.Concat(lanes...))
		x.stage(lanes)
		x.pauseForLosses()
	}
	return x.picture().Steps, c.whyHeldUp()
}

// Admit implements actions.Conductor.
func (c conductor) Admit() error {
	if !c.run.admitStep(c.index) {
		return c.whyHeldUp()
	}
	c.run.setPhase(c.index, actions.Behind)
	return nil
}

func (c conductor) whyHeldUp() error {
	switch {
	case c.run.isPaused():
		return actions.ErrPaused
	case c.run.stopped():
		return errors.New("the run has stopped")
	}
	return nil
}

// Owned implements actions.Conductor.
func (c conductor) Owned() context.Context {
	return actions.WithConductor(c.run.ownershipOf(c.index).ctx, c)
}

// StillOwned implements actions.Conductor.
func (c conductor) StillOwned() error {
	c.run.noticeTakeovers()
	return context.Cause(c.Owned())
}

func (c conductor) IsOverridden() bool { return c.run.overridden }

func (c conductor) IsAccepted(id string) bool {
	return slices.ContainsFunc(c.run.consent.Accepted, func(a actions.Acceptance) bool { return a.ID == id })
}

func (c conductor) Env() *actions.Env { return c.run.r.env }
