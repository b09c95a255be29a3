package inplace

import (
	"context"
	"fmt"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
)

// awaitCommands waits for a "services exec" that has begun since the run got its turn, as during a build. A site
// that is down does not wait, nor does a rollback.
func (r *run) awaitCommands(ctx context.Context, now state) error {
	env := actions.EnvIn(ctx)
	if env.Arbiter == nil || r.plan.isRollback() || now.Change.IsUnfinished() || actions.IsOverridden(ctx) {
		return nil
	}

	var accesses []actions.Access
	for _, t := range r.containerTargets(r.plan.Stops) {
		accesses = append(accesses, actions.Access{Mode: actions.Closing, Target: t})
	}
	for began := time.Now(); ; {
		rivals, err := env.Arbiter.Rivals(ctx, env, r.plan.Run, accesses)
		if rivals == nil {
			return err
		}
		if time.Since(began) > actions.LongestWait {
			return fmt.Errorf("the run waited %s for %s; try again later, or add --override WHY to skip the wait", human.Span(actions.LongestWait), rivals[0])
		}

		actions.ReportWait(ctx, "waiting for "+rivals[0].String())
		if err := retry.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
}
