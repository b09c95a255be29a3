package lock

import (
	"context"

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
