package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/running/verdict"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet/advice"
)

const nothingToUndo = "nothing to undo"

// step runs or undoes one step and reports whether the lane may continue.
func (x *run) step(i int) bool {
	s := x.plan.Steps[i]
	if why := x.rec.Steps[i].Notes[actions.NoteTakenOver]; len(why) > 0 {
		return x.result(i, actions.Skipped, errors.New(why[0]))
	}

	// A step that paces itself asks for admission at its turn.
	expected := x.phaseOf(i) == actions.Ahead
	if expected && !x.plan.Waiting && !x.admitStep(i) {
		return false
	}

	ctx, cancel := x.stepContext(x.ctx, i)
	defer cancel()

	if s.Looks {
		defer context.AfterFunc(x.r.overdue, cancel)()
	}

	began := x.r.env.Now()
	earlier := x.rec.Steps[i] // only this lane modifies the step
	ran := earlier.Ran()
	if (s.Once || s.Detached && earlier.Status == actions.Succeeded) && ran && !x.undo {
		if goOn, halfDone := x.once(ctx, i, earlier); !halfDone {
			return goOn
		}
	}
	x.change(i, func(r *actions.StepRecord) {
		r.Status, r.Error, r.Started, r.Ended, r.Undoing = actions.Running, "", began, time.Time{}, x.undo
		r.Done, r.Total, r.Unit, r.Saw = 0, 0, "", ""
		r.Notes = verdict.KeepOutages(actions.Notes(nil).WithComparisonOf(r.Notes).WithDrainsOf(r.Notes), r.Notes)
		if n := len(r.Output); n > 0 && r.Output[n-1] == nothingToUndo { // it would pass for this attempt's progress
			r.Output = r.Output[: n-1 : n-1]
		}
		if x.undo && len(r.Output) < maxLines/2 { // longer output may lose its first lines
			r.ForwardLines = len(r.Output)
		}
	})
	there, err := look(ctx, s, x.undo)
	x.saw(i, err)
	switch {
	case blind(err):
		return x.failOrRepeat(ctx, i, actions.Failed, fmt.Errorf("%s: nothing was changed: cannot read the current state: %w", s.Name, err))
	case there == !x.undo:
		return x.already(i, ran)
	case x.undo && s.Undo == nil:
		return x.stays(i, earlier)
	}

	if !expected && !x.plan.Waiting && !x.admitStep(i) {
		x.withdraw(i, earlier)
		return false
	}
	if err := prove(ctx, s, x.undo); err != nil {
		status := actions.Failed
		if errors.Is(err, actions.ErrLeftOut) {
			status = actions.Skipped
		}
		return x.failOrRepeat(ctx, i, status, fmt.Errorf("%s: %w", s.Name, err))
	}

	return x.act(ctx, i, earlier)
}

// act records that step i acts, calls its Do or Undo, and waits for the effect. It reports whether
// the lane may continue.
func (x *run) act(ctx context.Context, i int, earlier actions.StepRecord) bool {
	s, ran := x.plan.Steps[i], earlier.Ran()
	was := x.change(i, func(r *actions.StepRecord) {
		r.Acted = ran || !s.Looks
		takesDown := slices.ContainsFunc(r.Effects, func(e actions.Effect) bool { return e.Verb == actions.TakesDown || e.Boots() })
		if takesDown && !x.plan.TakesTurns() { // those steps note the deadline of each wait
			r.Notes = r.Notes.WithDeadline(r.Started.Add(cmp.Or(s.Timeout, actions.DefaultStepTimeout)))
		}
	})
	if err := x.record(was); err != nil {
		x.change(i, func(r *actions.StepRecord) {
			r.Status, r.Acted, r.Error = actions.Pending, ran, fmt.Sprintf("%s: not run, because it cannot be recorded: %v", s.Name, err)
		})
		x.recordLater(i) // the journal may have taken what the team's database refused
		return false
	}
	x.mu.Lock()
	x.acts++
	x.mu.Unlock()
	if !x.plan.Waiting && !s.Looks {
		x.setPhase(i, actions.Behind)
	}

	x.declareDowntime(i, was.Effects)
	p := &progress{run: x, index: i, written: was.Started}
	if s.Detached && !x.undo {
		return x.detached(ctx, s, p, earlier)
	}
	act := s.Do
	if x.undo {
		act = s.Undo
	}
	err := act(ctx, p)
	if s.Looks && err != nil && x.r.overdue.Err() != nil {
		p.close()
		return x.leave(i, "not finished: Ringside was stopped")
	}
	if errors.Is(err, actions.ErrLeftOut) {
		p.close()
		return x.failOrRepeat(ctx, i, actions.Skipped, fmt.Errorf("%s: %w", s.Name, err))
	}

	nothing := errors.Is(err, actions.ErrNothingDone)
	err = x.settled(ctx, x.ctx, s, p, err, x.undo)
	p.close()
	if errors.Is(err, errLeft) {
		return x.leave(i, "requested, and may still take effect: Ringside was stopped while waiting")
	}
	if err != nil && nothing && !ran {
		x.change(i, func(r *actions.StepRecord) { r.Acted = false })
	}
	var sent actions.Unconfirmed
	switch {
	case errors.As(err, &sent):
		return x.result(i, actions.Sent, sent)
	case err != nil:
		return x.failOrRepeat(ctx, i, actions.Failed, fmt.Errorf("%s: %w", s.Name, err))
	case x.undo:
		return x.result(i, actions.RolledBack, nil)
	}
	return x.result(i, actions.Succeeded, nil)
}

// errLeft means that Ringside was stopped while a step was waiting for its effect.
var errLeft = errors.New("interrupted while waiting")

// leave abandons a step that has sent its request, as if the process had been killed at that
// point. Resuming the run checks the outcome.
func (x *run) leave(i int, why string) bool {
	s := x.change(i, func(r *actions.StepRecord) { r.Error = r.Name + ": " + why })
	x.mu.Lock()
	x.waits = true
	x.mu.Unlock()
	x.halt(actions.Interrupted)
	_ = x.record(s) // the run ends here anyway
	return false
}

// stays passes over a step that a rollback cannot undo. One that had not finished must not become
// done by that, or a resume would skip it.
func (x *run) stays(i int, earlier actions.StepRecord) bool {
	x.setPhase(i, actions.Aside)
	x.mu.Lock()
	x.stuck = append(x.stuck, x.plan.Steps[i].Name)
	x.handled++
	x.mu.Unlock()
	return x.record(x.change(i, func(r *actions.StepRecord) {
		r.Status, r.Ended, r.Saw, r.Error = actions.Succeeded, x.r.env.Now(), "", sanitize.Line("cannot be undone: "+r.Final)
		if earlier.Status != actions.Succeeded && earlier.Status != actions.Sent {
			r.Status, r.Undoing, r.Error = actions.Failed, false, "not finished, and "+r.Error
		}
	})) == nil
}

// once handles a step that must not be repeated but was started by an earlier execution. If
// that execution saw it finish, there is nothing to do. A step that is half done is left to the caller.
func (x *run) once(ctx context.Context, i int, earlier actions.StepRecord) (goOn, halfDone bool) {
	if earlier.Status == actions.Succeeded || earlier.Status == actions.Sent {
		x.mu.Lock()
		x.handled++
		x.mu.Unlock()
		return true, false
	}

	var unchecked error
	if begun := x.plan.Steps[i].Begun; begun != nil {
		switch there, err := begun(ctx); {
		case errors.Is(err, actions.ErrHalfDone):
			return false, true
		case err == nil && there:
			x.change(i, func(r *actions.StepRecord) { r.Error = "" })
			return x.already(i, true), false
		case !errors.As(err, new(actions.Observed)):
			unchecked = err
		}
	}

	x.mu.Lock()
	x.unsure++
	x.mu.Unlock()
	why := fmt.Errorf("%s: not repeated: an earlier attempt may have worked; check %s before retrying", earlier.Name, earlier.Target)
	if unchecked != nil {
		why = fmt.Errorf("%w. Ringside could not check: %v", why, unchecked)
	}
	switch {
	case earlier.Notes[actions.NoteUnsure] != nil: // already reported by an earlier resume
		why = errors.New(earlier.Error)
	case earlier.Error != "":
		why = fmt.Errorf("%w. Last error: %s", why, earlier.Error)
	}
	x.change(i, func(r *actions.StepRecord) { r.Notes = actions.Notes{actions.NoteUnsure: {}}.WithComparisonOf(r.Notes) })
	return x.result(i, actions.Failed, why), false
}

// already completes a step that has nothing to do. If an earlier execution ran the step,
// the effect is attributed to the step, so that a rollback undoes it.
func (x *run) already(i int, ran bool) bool {
	status, line := actions.Skipped, "already done"
	switch {
	case x.undo:
		status, line = actions.RolledBack, nothingToUndo
	case ran:
		status, line = actions.Succeeded, "done by an earlier attempt"
	}
	x.change(i, func(r *actions.StepRecord) { r.Output = appendLine(r.Output, line) })
	return x.result(i, status, nil)
}

// result records a step's outcome and reports whether its lane may continue. If the write
// fails, the run ends, but the in-memory record keeps the outcome.
func (x *run) result(i int, status actions.Status, why error) bool {
	x.noteEnding(why)
	x.noteBreakage(i, why)
	x.noteLeftHost(i, status, why)
	if output := x.takeOutput(i, why); status == actions.Failed && why != nil {
		x.noteFailure(i, why, output)
	}
	s := x.change(i, func(r *actions.StepRecord) {
		r.Status, r.Ended = status, x.r.env.Now()
		if status != actions.Failed {
			r.Saw = ""
		}
		if why != nil {
			r.Error = redact.Free(sanitize.Line(why.Error()))
			r.Advice = advice.Of(why)
		}
	})
	phase := actions.Aside
	if s.Acted {
		phase = actions.Behind
	}
	x.setPhase(i, phase)

	x.mu.Lock()
	x.handled++
	if status == actions.Failed {
		x.failures++
	}
	if errors.Is(why, actions.ErrAlone) {
		x.unsure++
	}
	enough := x.failures-x.unsure >= max(1, x.plan.StopAt) && !x.outlivesFailures()
	x.mu.Unlock()
	if enough || errors.Is(why, actions.ErrHalt) {
		x.halt(actions.Failed)
	}
	if status == actions.Failed && !x.undo && x.plan.Steps[i].Together != "" {
		x.recordLater(i)
		return false
	}
	return x.record(s) == nil && status != actions.Failed
}
