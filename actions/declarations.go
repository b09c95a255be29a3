package actions

import (
	"context"

	"ringside/backends/fleet"
)

// Declarations is how machines without a team tell each other of holds and planned downtime: through
// the engines concerned.
type Declarations interface {
	// FetchHolds lets the ledger list the holds on the engines of some targets. It asks each engine once.
	FetchHolds(ctx context.Context, env *Env, targets []fleet.Target) error
	// DeclareDowntime is called before a run takes targets down. It keeps their engines up to date
	// until EndDowntime, and calls warn for one that cannot be written.
	DeclareDowntime(env *Env, run string, targets []fleet.Target, warn func(error))
	EndDowntime(run string)
}

// UndeclaredError means that this machine has recorded something, but that an engine did not take it.
type UndeclaredError struct {
	Consequence string // for other machines
	Err         error
}

func (e *UndeclaredError) Error() string { return e.Consequence + ": " + fleet.Reason(e.Err) }
