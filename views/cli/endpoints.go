package cli

import (
	"context"

	"ringside/backends/endpoint"
	"ringside/backends/fleet"
)

// JoinTeam opens the team's ledger, if there is a team. A command that probes endpoints calls it first.
func (a *App) JoinTeam() {
	if a.Fleet != nil && a.Fleet.Team != nil {
		a.Stores.Ledger()
	}
}

// Endpoints returns a fleet's endpoints. Once the team's ledger is open, they know what has worked for the team.
func (a *App) Endpoints(f *fleet.Fleet) []endpoint.Target {
	targets := a.Set.Endpoints(f)
	shared := a.Stores.TeamLedger
	if shared == nil {
		return targets
	}

	for i := range targets {
		targets[i].HasWorkedForOthers = func(ctx context.Context, key string) bool {
			found, _, _ := shared.Observations(ctx, 0, key) // a database that fails is a problem of its own
			return len(found) > 0
		}
	}
	return targets
}
