package runnertest

import (
	"context"
	"errors"

	"ringside/actions"
	"ringside/backends/fleet"
)

// ReleaseAll ends every hold on a target.
func ReleaseAll(ctx context.Context, l actions.Ledger, target fleet.Target) error {
	holds, err := l.Holds(ctx)
	for _, h := range holds {
		if h.Target.Key() == target.Key() {
			err = errors.Join(err, l.Release(ctx, h, "mika"))
		}
	}
	return err
}
