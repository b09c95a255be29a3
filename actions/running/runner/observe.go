package runner

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringside/actions"
	"ringside/backends/base/retry"
	"ringside/backends/base/sanitize"
)

// lastLook is the extra time that a timed-out step gets for a final state check, so that the
// ledger records what actually happened. A cancelled step gets less.
const (
	lastLook      = 5 * time.Second
	cancelledLook = 250 * time.Millisecond
)

// look reports whether the step's effect is in place. During a rollback, a partly undone
// effect still counts as in place.
func look(ctx context.Context, s actions.Step, back bool) (there bool, seen error) {
	if back && s.Undone != nil {
		gone, seen := s.Undone(ctx)
		return !gone, seen
	}
	return s.Done(ctx)
}

// saw stores the state observed by a check that did not find the effect.
func (x *run) saw(i int, seen error) {
	var o actions.Observed
	if errors.As(seen, &o); x.rec.Steps[i].Saw == string(o) || seen != nil && o == "" {
		return
	}
	x.change(i, func(r *actions.StepRecord) { r.Saw = sanitize.Line(string(o)) })
}

// settled polls until the effect appears or, in a rollback, disappears: an accepted request
// has not necessarily taken effect. If the request itself failed, a single check determines
// the outcome, since a lost response does not mean that nothing happened. If the effect
// cannot be verified, the error is an Unconfirmed. base is ctx without the step's timeout.
func (x *run) settled(ctx, base context.Context, s actions.Step, p *progress, acted error, back bool) error {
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

	if taken := context.Cause(x.ownershipOf(p.index).ctx); taken != nil { // whatever shows now is the other run's work
		return taken
	}

	limit := lastLook
	if base.Err() != nil {
		limit = cancelledLook
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer cancel()
	there, seen = look(last, s, back)
	x.saw(p.index, seen)
	if blind(seen) && base.Err() == nil { // an earlier reading would pass for the outcome
		x.saw(p.index, nil)
	}
	if acted != nil && unconfirmed(seen) != nil { // only proof cancels an error
		return cause(ctx, base, acted)
	}
	if !blind(seen) && there == !back {
		if acted != nil {
			p.Log("the request returned an error, but took effect: %v", acted)
		}
		return unconfirmed(seen)
	}
	if seen == nil && errors.Is(acted, actions.ErrNothingDone) {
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
	var o actions.Observed
	return err != nil && !errors.As(err, &o) && unconfirmed(err) == nil
}

// unconfirmed returns the Unconfirmed wrapped in seen, or nil.
func unconfirmed(seen error) error {
	var u actions.Unconfirmed
	if errors.As(seen, &u) {
		return u
	}
	return nil
}
