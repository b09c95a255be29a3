package actions

import (
	"context"
	"errors"
	"fmt"
)

// detached runs a step whose work continues without Ringside, and reports whether the lane
// may continue. ran is true if an earlier execution started the step.
func (x *run) detached(ctx context.Context, s Step, p *progress, ran bool) bool {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(x.r.leaving, func() { cancel(errLeft) })()
	err := s.Do(ctx, p)
	p.close()
	var nothing *nothingDone
	switch {
	case err == nil:
		return x.result(p.index, Succeeded, nil)
	case errors.Is(context.Cause(ctx), errLeft):
		return x.leave(p.index, "may still be running; resume the run to keep tracking it")
	case errors.As(err, &nothing) && !ran:
		x.change(p.index, func(r *StepRecord) { r.Acted = false })
	}
	return x.result(p.index, Failed, fmt.Errorf("%s: %w", s.Name, err))
}
