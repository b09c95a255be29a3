package lock

import (
	"context"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/store/ledger"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// IsHeldBy implements actions.LapsingMutex. One engine must show the run's lock, and none another run's.
func (l Lock) IsHeldBy(ctx context.Context, run string) (isHeld bool) {
	for _, m := range l.read(ctx, claimLimit) {
		if m.container == nil {
			continue
		}
		if m.container.Labels[fleet.LabelRun] != run {
			return false
		}
		isHeld = true
	}
	return isHeld
}

// hasOnlyLostItsLease reports whether a team takes a lock's run for dead only because its lease has expired.
// It may be at work without the database, so its claim decides.
func hasOnlyLostItsLease(ctx context.Context, env *actions.Env, s fleet.Service, c *docker.Container) bool {
	if env.Team == nil || !record.IsRenewed(c) {
		return false
	}
	run, err := env.Ledger.Run(ctx, record.LockOf(s, c).Run)
	if err != nil || !run.Ended.IsZero() {
		return false
	}
	return !run.Actor.SharesMachine(env.Actor) || !ledger.HasEnded(run.Actor)
}
