package registries

import (
	"context"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/running/schedule"
	"ringside/backends/fleet"
	"ringside/backends/registry"
)

// Jobs returns a job for each sync that has a schedule or an interval.
func Jobs(syncs []*registry.Sync) (out []schedule.Job) {
	for _, s := range syncs {
		duties, err := schedule.Syncs([]*registry.Sync{s}, 0)
		if err != nil {
			continue // it has neither; the configuration's checks have seen to the rest
		}
		out = append(out, schedule.Job{Name: "sync/" + s.Spec().Name, Reason: "its schedule", Duty: duties[0],
			Plan: func(ctx context.Context, env *actions.Env, reg *actions.Registry, _ []deployed.Service) (*actions.Plan, error) {
				rule := &actions.Unattended{
					Accepted: map[string][]string{"": s.Spec().Accept},
					Passes:   func(id string) bool { return id != findingNewer },
				}
				return schedule.PlanAndRemember(ctx, env, reg, actions.Order{Action: "sync.run", Targets: []fleet.Target{env.Fleet.SyncTarget(s.Spec())}}, rule)
			}})
	}
	return out
}
