package runner

import (
	"context"
	"errors"
	"fmt"

	"ringside/actions"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet/advice"
)

// detached runs a step whose work continues without Ringside, and reports whether the lane
// may continue.
func (x *run) detached(ctx context.Context, s actions.Step, p *progress, earlier actions.StepRecord) bool {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(x.r.leaving, func() { cancel(errLeft) })()
	err := s.Do(ctx, p)
	p.close()

	switch {
	case err == nil:
		return x.result(p.index, actions.Succeeded, nil)
	case unconfirmed(err) != nil:
		return x.result(p.index, actions.Sent, unconfirmed(err))
	case errors.Is(context.Cause(ctx), errLeft):
		return x.leave(p.index, "may still be running; resume the run to keep tracking it")
	case errors.As(err, new(Pause)):
		return x.pauseWithin(p.index, err)
	case errors.Is(err, actions.ErrPaused), errors.Is(err, actions.ErrSpared) && x.failed():
		x.withdraw(p.index, earlier)
		return false
	case errors.Is(err, actions.ErrNothingDone) && !earlier.Ran():
		x.change(p.index, func(r *actions.StepRecord) { r.Acted = false })
	}
	return x.failOrRepeat(ctx, p.index, actions.Failed, fmt.Errorf("%s: %w", s.Name, err))
}

// Pause is the error of a Detached step that has acted, and cannot continue until somebody has looked.
// The run is left to be resumed or dismissed.
type Pause struct{ Why error }

func (p Pause) Error() string { return p.Why.Error() }

func (p Pause) Unwrap() error { return p.Why }

func (x *run) pauseWithin(i int, why error) bool {
	x.mu.Lock()
	if x.pausedFor == nil {
		x.pausedFor, x.pausedAt = []string{sanitize.Line(why.Error())}, i
	}
	x.mu.Unlock()

	x.change(i, func(r *actions.StepRecord) { r.Advice = advice.Of(why) })
	return x.leave(i, string(actions.StepPaused))
}
