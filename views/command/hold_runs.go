package command

import (
	"context"
	"slices"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/identity"
	"ringside/views/cli"
)

// warnOfRunsInProgress names the runs that are at work on what was just put on hold.
func warnOfRunsInProgress(ctx context.Context, a *cli.App, env *actions.Env, holds []actions.Hold) {
	ctx, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit)
	defer cancel()

	locks, _ := env.Ledger.Locks(ctx) // the holds stand either way
	seen := map[string]bool{}
	for _, lock := range locks {
		if seen[lock.Run] || lock.Expired {
			continue
		}
		seen[lock.Run] = true

		run, _ := env.Ledger.Run(ctx, lock.Run) // that of another account is known only by its lock
		for _, h := range holds {
			hasStepThere := slices.ContainsFunc(run.Steps, func(s actions.StepRecord) bool {
				return identity.HoldApplies(env, h, s.Target) || slices.ContainsFunc(s.Effects, func(e actions.Effect) bool { return identity.HoldApplies(env, h, e.Target) })
			})
			if hasStepThere || identity.LockApplies(env, lock, h.Target) {
				a.Complain("%s is part of run %s (%s) by %s; that run finishes its current work there, but starts nothing new", h.Target, lock.Run, lock.Title, lock.Actor.User)
				break
			}
		}
	}
}
