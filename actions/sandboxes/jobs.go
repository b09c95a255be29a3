package sandboxes

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/running/schedule"
	"ringside/backends/fleet"
	"ringside/backends/sandbox"
)

// Jobs returns the reaping of a fleet that has templates: one job for each engine or cloud, so that
// a silent one delays no other.
func Jobs(set *sandbox.Set) (out []schedule.Job) {
	if len(fleet.Templates.Of(set.Fleet)) == 0 {
		return nil
	}
	for i, place := range set.Providers {
		out = append(out, schedule.Job{Name: "reap/" + place.Target().Name, Reason: "required by their leases", Duty: schedule.Every(2 * time.Minute),
			Plan: func(ctx context.Context, env *actions.Env, reg *actions.Registry, _ []deployed.Service) (*actions.Plan, error) {
				survey := set.Survey(ctx, set.Providers[i:i+1])
				if survey.Silent != nil {
					return nil, errors.Join(survey.Silent...)
				}
				var targets []fleet.Target
				for _, s := range survey.Sandboxes {
					targets = append(targets, s.Target())
				}
				if targets == nil {
					return nil, actions.ErrNothingToDo
				}
				for _, f := range survey.Facts {
					if f.Skewed() != "" {
						return nil, fmt.Errorf("nothing is reaped: %s", f.Skewed())
					}
				}
				plan, err := reg.Build(ctx, env, ReapID, targets, nil)
				if errors.Is(err, actions.ErrNoWay) { // all that are due are on hold or in use
					err = actions.ErrNothingToDo
				}
				return plan, err
			}})
	}
	return out
}
