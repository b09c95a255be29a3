package runner

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
)

// runTurn is the turn of a run whose steps depend on each other. It covers all their accesses from the
// start, so that the run never waits with a service half stopped. A plan with Waves has a turn for each
// step instead.
type runTurn struct {
	run      *run
	asked    bool
	onlyUses bool
	release  func()
}

// prepareFor begins or ends the turn before the first of the remaining stages. A build comes before it.
// A use ends with its last step; any other turn lasts until the run is judged, or rolled back.
func (t *runTurn) prepareFor(stages [][][]int) {
	x := t.run
	if x.plan.Waves || len(stages) == 0 || (t.asked && !t.onlyUses) {
		return
	}

	steps := slices.Concat(slices.Concat(stages...)...)
	accesses := x.accessesOf(steps...)
	switch {
	case t.asked && accesses == nil:
		t.end()
	case !t.asked && x.plan.Steps[steps[0]].Target.Kind != fleet.KindBuild:
		t.asked = true
		t.onlyUses = !slices.ContainsFunc(accesses, func(a actions.Access) bool { return a.Mode == actions.Stopping || a.Mode == actions.Overwriting })
		t.release = x.awaitTurn(steps[0], accesses)
	}
}

func (t *runTurn) end() {
	if t.release != nil {
		t.release()
	}
	t.release = nil
	t.onlyUses = false
}

// stepInTurn is like step, but in a plan with Waves it first waits for the step's turn.
func (x *run) stepInTurn(i int) bool {
	if !x.plan.Waves || x.mustGoOn(i) {
		return x.step(i)
	}

	release := x.awaitTurn(i, x.accessesOf(i))
	if release == nil {
		return false
	}
	defer release()
	return x.step(i)
}

func (x *run) accessesOf(steps ...int) []actions.Access {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.r.reg.AccessesAhead(x.plan.AtPhases(x.phases, x.rec.Steps).Only(steps...))
}

// awaitTurn shows on step i what it waits for. It returns nil if the run must not go on.
func (x *run) awaitTurn(i int, accesses []actions.Access) (release func()) {
	if accesses == nil || x.r.env.Arbiter == nil {
		return func() {}
	}

	ctx, cancel := context.WithTimeout(x.starting, actions.LongestWait)
	defer cancel()

	var waitsFor string
	release, err := x.r.env.Arbiter.Acquire(ctx, x.r.env, actions.AccessRequest{
		Run:      actions.RunRecord{ID: x.id, Title: x.plan.Title, Actor: x.r.env.Actor},
		Accesses: accesses,
		NoWait:   x.overridden,
		Unread:   func(why error) error { return x.judgeUnreadRivals(i, why) },
		Waiting: func(rival actions.Rival) {
			if waitsFor != rival.String() {
				waitsFor = rival.String()
				x.showWait(i, waitsFor)
			}
		},
	})
	if waitsFor != "" {
		x.endWait(i, waitsFor)
	}

	switch {
	case err == nil:
		return release
	case x.stopped():
	case ctx.Err() != nil:
		x.missTurn(i, fmt.Errorf("the run waited %s for %s; try again later, or add --override WHY to skip the wait", human.Span(actions.LongestWait), waitsFor))
	default:
		x.missTurn(i, err)
	}
	return nil
}

func (x *run) showWait(i int, rival string) {
	_ = x.record(x.change(i, func(s *actions.StepRecord) { // a failure stops the run
		s.Notes = s.Notes.With(actions.NoteWaitsFor, rival)
		s.Saw = "waiting for " + rival
	}))
}

// endWait also has the guards asked again, since their last answer is old by now.
func (x *run) endWait(i int, rival string) {
	_ = x.record(x.change(i, func(s *actions.StepRecord) {
		s.Notes = s.Notes.Without(actions.NoteWaitsFor)
		s.Saw = ""
		s.Output = appendLine(s.Output, "waited for "+rival)
		x.actsAdmitted = -1
	}))
}

// judgeUnreadRivals stops only a plan that destroys data. Any other may be the cure for that engine.
func (x *run) judgeUnreadRivals(i int, why error) error {
	doubt := fmt.Errorf("cannot tell whether a backup or a migration is running: %w", why)
	if x.plan.Destroys() && !x.undo {
		return doubt
	}

	(&progress{run: x, index: i, unrecorded: true}).Log("warning: %v", doubt)
	return nil
}

func (x *run) missTurn(i int, why error) {
	x.change(i, func(s *actions.StepRecord) {
		s.Notes = s.Notes.With(actions.NoteMissedTurn, strconv.Itoa(len(x.rec.Earlier)))
		x.missedTurn = why
	})
	x.recordLater(i)
	x.pauseBefore(i, why.Error())
	if !x.plan.Waves { // other lanes may have to put their hosts back
		x.halt(actions.Interrupted)
	}
}
