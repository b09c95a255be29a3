package actions

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringside/backends/base/retry"
	"ringside/backends/base/sanitize"
)

// lastLook is the extra time that a timed-out step gets for a final state check, so that the
// ledger records what actually happened. A cancelled step gets less.
const (
	lastLook      = 5 * time.Second
	cancelledLook = 250 * time.Millisecond
)

const nothingToUndo = "nothing to undo"

// step runs or undoes one step and reports whether the lane may continue.
func (x *run) step(i int) bool {
	s := x.plan.Steps[i]
	limit := s.Timeout
	if limit <= 0 {
		limit = DefaultStepTimeout
	}
	ctx, cancel := context.WithTimeout(x.ctx, limit)
	defer cancel()

	if s.Looks {
		defer context.AfterFunc(x.r.overdue, cancel)()
	}

	began := x.r.env.Now()
	earlier := x.rec.Steps[i] // only this lane modifies the step
	ran := earlier.ran()
	if (s.Once || s.Detached && earlier.Status == Succeeded) && ran && !x.undo {
		return x.once(ctx, i, earlier)
	}
	x.change(i, func(r *StepRecord) {
		r.Status, r.Error, r.Started, r.Ended, r.Undoing = Running, "", began, time.Time{}, x.undo
		r.Done, r.Total, r.Unit, r.Saw, r.Notes = 0, 0, "", "", nil
		if n := len(r.Output); n > 0 && r.Output[n-1] == nothingToUndo { // it would pass for this attempt's progress
			r.Output = r.Output[: n-1 : n-1]
		}
	})
	there, err := look(ctx, s, x.undo)
	x.saw(i, err)
	switch {
	case blind(err):
		return x.result(i, Failed, fmt.Errorf("%s: nothing was changed: cannot read the current state: %w", s.Name, err))
	case there == !x.undo:
		return x.already(i, ran)
	case x.undo && s.Undo == nil:
		return x.stays(i, earlier)
	}

	if err := s.prove(ctx, x.undo); err != nil {
		status := Failed
		if errors.As(err, new(*leftOut)) {
			status = Skipped
		}
		return x.result(i, status, fmt.Errorf("%s: %w", s.Name, err))
	}

	was := x.change(i, func(r *StepRecord) { r.Acted = ran || !s.Looks })
	if err := x.record(was); err != nil {
		x.change(i, func(r *StepRecord) {
			r.Status, r.Acted, r.Error = Pending, ran, fmt.Sprintf("%s: not run, because it cannot be recorded: %v", s.Name, err)
		})
		x.recordLater(i) // the journal may have taken what the team's database refused
		return false
	}
	x.mu.Lock()
	x.acts++
	x.mu.Unlock()
	p := &progress{run: x, index: i, written: began}
	if s.Detached && !x.undo {
		return x.detached(ctx, s, p, ran)
	}
	act := s.Do
	if x.undo {
		act = s.Undo
	}
	err = act(ctx, p)
	if s.Looks && err != nil && x.r.overdue.Err() != nil {
		p.close()
		return x.leave(i, "not finished: Ringside was stopped")
	}
	var left *leftOut
	if errors.As(err, &left) {
		p.close()
		return x.result(i, Skipped, fmt.Errorf("%s: %w", s.Name, left))
	}
	var refused *nothingDone
	nothing := errors.As(err, &refused)
	err = x.settled(ctx, x.ctx, s, p, err, x.undo)
	p.close()
	if errors.Is(err, errLeft) {
		return x.leave(i, "requested, and may still take effect: Ringside was stopped while waiting")
	}
	if err != nil && nothing && !ran {
		x.change(i, func(r *StepRecord) { r.Acted = false })
	}
	var sent Unconfirmed
	switch {
	case errors.As(err, &sent):
		return x.result(i, Sent, sent)
	case err != nil:
		return x.result(i, Failed, fmt.Errorf("%s: %w", s.Name, err))
	case x.undo:
		return x.result(i, RolledBack, nil)
	}
	return x.result(i, Succeeded, nil)
}

// errLeft means that Ringside was stopped while a step was waiting for its effect.
var errLeft = errors.New("interrupted while waiting")

// leave abandons a step that has sent its request, as if the process had been killed at that
// point. Resuming the run checks the outcome.
func (x *run) leave(i int, why string) bool {
	s := x.change(i, func(r *StepRecord) { r.Error = r.Name + ": " + why })
	x.mu.Lock()
	x.waits = true
	x.mu.Unlock()
	x.halt(Interrupted)
	_ = x.record(s) // the run ends here anyway
	return false
}

// stays passes over a step that a rollback cannot undo. One that had not finished must not become
// done by that, or a resume would skip it.
func (x *run) stays(i int, earlier StepRecord) bool {
	x.mu.Lock()
	x.stuck = append(x.stuck, x.plan.Steps[i].Name)
	x.handled++
	x.mu.Unlock()
	return x.record(x.change(i, func(r *StepRecord) {
		r.Status, r.Ended, r.Saw, r.Error = Succeeded, x.r.env.Now(), "", sanitize.Line("cannot be undone: "+r.Final)
		if earlier.Status != Succeeded && earlier.Status != Sent {
			r.Status, r.Undoing, r.Error = Failed, false, "not finished, and "+r.Error
		}
	})) == nil
}

// once handles a step that must not be repeated but was started by an earlier execution. If
// that execution saw it finish, there is nothing to do.
func (x *run) once(ctx context.Context, i int, earlier StepRecord) bool {
	if earlier.Status == Succeeded || earlier.Status == Sent {
		x.mu.Lock()
		x.handled++
		x.mu.Unlock()
		return true
	}
	if begun := x.plan.Steps[i].Begun; begun != nil {
		if there, err := begun(ctx); err == nil && there {
			x.change(i, func(r *StepRecord) { r.Error = "" })
			return x.already(i, true)
		}
	}
	x.mu.Lock()
	x.unsure++
	x.mu.Unlock()
	why := fmt.Errorf("%s: not repeated: an earlier attempt may have worked; check %s before retrying", earlier.Name, earlier.Target)
	switch {
	case earlier.Notes[noteUnsure] != nil: // already reported by an earlier resume
		why = errors.New(earlier.Error)
	case earlier.Error != "":
		why = fmt.Errorf("%w. Last error: %s", why, earlier.Error)
	}
	x.change(i, func(r *StepRecord) { r.Notes = Notes{noteUnsure: {}} })
	return x.result(i, Failed, why)
}

// look reports whether the step's effect is in place. During a rollback, a partly undone
// effect still counts as in place.
func look(ctx context.Context, s Step, back bool) (there bool, seen error) {
	if back && s.Undone != nil {
		gone, seen := s.Undone(ctx)
		return !gone, seen
	}
	return s.Done(ctx)
}

// saw stores the state observed by a check that did not find the effect.
func (x *run) saw(i int, seen error) {
	var o Observed
	if errors.As(seen, &o); x.rec.Steps[i].Saw == string(o) || seen != nil && o == "" {
		return
	}
	x.change(i, func(r *StepRecord) { r.Saw = sanitize.Line(string(o)) })
}

// already completes a step that has nothing to do. If an earlier execution ran the step,
// the effect is attributed to the step, so that a rollback undoes it.
func (x *run) already(i int, ran bool) bool {
	status, line := Skipped, "already done"
	switch {
	case x.undo:
		status, line = RolledBack, nothingToUndo
	case ran:
		status, line = Succeeded, "done by an earlier attempt"
	}
	x.change(i, func(r *StepRecord) { r.Output = appendLine(r.Output, line) })
	return x.result(i, status, nil)
}

// settled polls until the effect appears or, in a rollback, disappears: an accepted request
// has not necessarily taken effect. If the request itself failed, a single check determines
// the outcome, since a lost response does not mean that nothing happened. If the effect
// cannot be verified, the error is an Unconfirmed. base is ctx without the step's timeout.
func (x *run) settled(ctx, base context.Context, s Step, p *progress, acted error, back bool) error {
	var there bool
	var seen error
	pace := s.Pace
	if pace <= 0 {
		pace = time.Second
	}
	pause := retry.Backoff{Min: max(50*time.Millisecond, pace/10), Max: pace}
	waiting, leave := context.WithCancel(ctx)
	defer leave()
	if s.Together == "" && (!s.Once || s.Begun != nil) { // other steps cannot be resumed
		defer context.AfterFunc(x.r.leaving, leave)()
	}
	for began := time.Now(); acted == nil && (s.ShowsWithin == 0 || time.Since(began) < s.ShowsWithin); {
		there, seen = look(ctx, s, back)
		x.saw(p.index, seen)
		if !blind(seen) && there == !back {
			return unconfirmed(seen)
		}
		if !pause.Wait(waiting) {
			if ctx.Err() == nil {
				return errLeft
			}
			break
		}
	}
	limit := lastLook
	if base.Err() != nil {
		limit = cancelledLook
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer cancel()
	there, seen = look(last, s, back)
	x.saw(p.index, seen)
	if !blind(seen) && there == !back {
		if acted != nil {
			p.Log("the request returned an error, but took effect: %v", acted)
		}
		return unconfirmed(seen)
	}
	var nothing *nothingDone
	if seen == nil && errors.As(acted, &nothing) {
		return cause(ctx, base, acted) // nothing changed, and the error explains why
	}
	return fmt.Errorf("%w; %s", cause(ctx, base, acted), observed(there, seen))
}

// cause returns the most relevant reason for a step's failure.
func cause(ctx, base context.Context, acted error) error {
	switch {
	case base.Err() != nil:
		return errors.New("cancelled while running")
	case acted != nil && ctx.Err() != nil:
		return fmt.Errorf("timed out: %w", acted)
	case acted != nil:
		return acted
	}
	return errors.New("accepted, but not finished in time")
}

// observed describes the result of the last check.
func observed(there bool, seen error) string {
	switch {
	case blind(seen):
		return fmt.Sprintf("cannot read the current state: %v", seen)
	case seen != nil:
		return "now: " + seen.Error()
	case there:
		return "now: not undone yet"
	}
	return "now: not done yet"
}

// blind reports whether err is a failure to read the state, rather than an observation.
func blind(err error) bool {
	var o Observed
	return err != nil && !errors.As(err, &o) && unconfirmed(err) == nil
}

// unconfirmed returns the Unconfirmed wrapped in seen, or nil.
func unconfirmed(seen error) error {
	var u Unconfirmed
	if errors.As(seen, &u) {
		return u
	}
	return nil
}

// result records a step's outcome and reports whether its lane may continue. If the write
// fails, the run ends, but the in-memory record keeps the outcome.
func (x *run) result(i int, status Status, why error) bool {
	s := x.change(i, func(r *StepRecord) {
		r.Status, r.Ended = status, x.r.env.Now()
		if status != Failed {
			r.Saw = ""
		}
		if why != nil {
			r.Error = sanitize.Line(why.Error())
		}
	})
	x.mu.Lock()
	x.handled++
	if status == Failed {
		x.failures++
	}
	var only *alone
	if errors.As(why, &only) {
		x.unsure++
	}
	enough := x.failures-x.unsure >= max(1, x.plan.StopAt)
	x.mu.Unlock()
	if halt := (*halting)(nil); enough || errors.As(why, &halt) {
		x.halt(Failed)
	}
	if status == Failed && !x.undo && x.plan.Steps[i].Together != "" {
		x.recordLater(i)
		return false
	}
	return x.record(s) == nil && status != Failed
}
