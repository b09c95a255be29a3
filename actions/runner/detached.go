package runner

import (
	"context"
	"errors"
	"fmt"

	"ringside/actions"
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
	case errors.Is(err, actions.ErrPaused):
		x.withdraw(p.index, earlier)
		return false
	case errors.Is(err, actions.ErrNothingDone) && !earlier.Ran():
		x.change(p.index, func(r *actions.StepRecord) { r.Acted = false })
	}
	return x.result(p.index, actions.Failed, fmt.Errorf("%s: %w", s.Name, err))
}
