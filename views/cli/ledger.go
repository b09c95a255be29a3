package cli

import (
	"context"
	"time"

	"ringside/actions"
	"ringside/actions/alerts"
	"ringside/actions/store/timeline"
	"ringside/backends/fleet"
	"ringside/views/screen"
)

// Acks returns the ledger's acknowledgements. Read-only commands work without them.
func (a *App) Acks(ctx context.Context) []actions.Ack {
	ctx, cancel := a.WithReadLimit(ctx, ReadLimit)
	defer cancel()
	list, err := a.Ledger().Acks(ctx)
	if err != nil {
		a.Log.Warn("cannot read the ledger", "error", err)
	}
	return list
}

// ledgerLimit is the timeout for a read-only command's ledger queries, including opening
// the ledger.
const ledgerLimit = 5 * time.Second

// RecentRuns returns the most recent runs. They are optional for a read-only command, so errors
// are only logged.
func (a *App) RecentRuns(ctx context.Context) []actions.RunRecord {
	ctx, cancel := a.WithReadLimit(ctx, ledgerLimit)
	defer cancel()
	list, err := screen.ReadRuns(ctx, a.Ledger())
	if err != nil {
		a.Log.Warn("cannot read the ledger", "error", err)
	}
	return list
}

// Holds returns the holds in the ledger. As in lately, errors are only logged.
func (a *App) Holds(ctx context.Context) []actions.Hold {
	ctx, cancel := a.WithReadLimit(ctx, ledgerLimit)
	defer cancel()
	list, err := a.Ledger().Holds(ctx)
	if err != nil {
		a.Log.Warn("cannot read the ledger", "error", err)
	}
	return list
}

// MissedSwitches returns the proxies that the ledger records as having missed a switch.
func (a *App) MissedSwitches(ctx context.Context) []actions.MissedSwitch {
	ctx, cancel := a.WithReadLimit(ctx, ledgerLimit)
	defer cancel()
	list, err := a.Ledger().MissedSwitches(ctx)
	if err != nil {
		a.Log.Warn("cannot read the ledger", "error", err)
	}
	return list
}

// OnHold maps each host that is on hold to the reason for the hold.
func (a *App) OnHold(ctx context.Context, f *fleet.Fleet) map[string]string {
	return alerts.SilencedByHolds(f, a.Holds(ctx), time.Now())
}

// Timeline returns the team's timeline, or else this account's.
func (a *App) Timeline() timeline.Store {
	if a.Ledger(); a.TeamLedger != nil {
		return a.TeamLedger
	}
	return a.opening
}
