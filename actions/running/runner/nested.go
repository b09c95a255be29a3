package runner

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"ringside/actions"
	"ringside/backends/base/retry"
)

// nestedInterval is the pause between two readings of a nested step's effect.
const nestedInterval = 200 * time.Millisecond

// RunNested runs steps in sequence, from within the Do of an outer step. Each keeps its timeout, its
// Done and its preconditions. Only the outer step is recorded, guarded and undone, so it must declare
// their effects.
//
// The first error ends the sequence, and is wrapped once, with the name of its step. Its marks, such
// as LeftOut, then apply to the outer step.
func RunNested(ctx context.Context, progress actions.Progress, steps []actions.Step) error {
	for _, step := range steps {
		if err := runNestedStep(ctx, progress, step); err != nil {
			return fmt.Errorf("%s: %w", step.Name, err)
		}
	}
	return nil
}

func runNestedStep(ctx context.Context, progress actions.Progress, step actions.Step) error {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(step.Timeout, actions.DefaultStepTimeout))
	defer cancel()

	if isDone, _ := step.Done(ctx); isDone { // if the state is unreadable, Do finds out why
		return nil
	}
	if err := prove(ctx, step, false); err != nil {
		return err
	}
	if err := step.Do(ctx, progress); err != nil {
		return err
	}
	if step.Detached { // the result of its Do is final
		return nil
	}

	for {
		isDone, observed := step.Done(ctx)
		if isDone {
			return nil
		}
		if retry.Sleep(ctx, nestedInterval) != nil {
			return cmp.Or(observed, ctx.Err())
		}
	}
}
