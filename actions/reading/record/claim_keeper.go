package record

import (
	"context"
	"log/slog"
	"time"

	"ringside/actions"
	"ringside/backends/base/bound"
	"ringside/backends/base/redact"
	"ringside/backends/docker"
)

// keeperLimit is how long an engine may be silent.
const keeperLimit = 10 * time.Second

// Keeper keeps one claim on one engine.
type Keeper struct {
	engine  *docker.Engine
	claim   Claim
	volumes []string
}

// NewKeeper returns one that has stored nothing yet.
func NewKeeper(e *docker.Engine, run actions.RunRecord, accesses []actions.Access) *Keeper {
	return &Keeper{engine: e, claim: Claim{
		Run:      run.ID,
		Title:    redact.Free(run.PublicTitle()),
		By:       run.Actor.User + " on " + run.Actor.Host,
		Accesses: accesses,
	}}
}

// Renew stores a new copy. The first stays throughout, so that no list of volumes falls between two renewals.
// A failure stops nothing: a full disk must not keep anybody from restarting or saving a database.
func (k *Keeper) Renew(ctx context.Context) (volume string, isStored bool) {
	limited, cancel := bound.Silence(context.WithoutCancel(ctx), keeperLimit)
	defer cancel()

	k.claim.At = time.Now().UTC()
	stored := k.claim.Record()
	err := k.engine.AddRecord(limited, stored)
	if err != nil {
		slog.Warn("could not notify other machines about a run", "run", k.claim.Run, "error", err)
	}

	if len(k.volumes) > 1 && err == nil { // without a connection, they would stay and be forgotten
		RemoveClaims(ctx, k.engine, k.volumes[1:]...)
		k.volumes = k.volumes[:1]
	}
	k.volumes = append(k.volumes, stored.Volume)
	return stored.Volume, err == nil
}

// Withdraw removes every copy.
func (k *Keeper) Withdraw(ctx context.Context) { RemoveClaims(ctx, k.engine, k.volumes...) }

// RemoveClaims removes claims by their volumes, also for a cancelled run.
func RemoveClaims(ctx context.Context, e *docker.Engine, volumes ...string) {
	ctx, cancel := bound.Silence(context.WithoutCancel(ctx), keeperLimit)
	defer cancel()
	for _, name := range volumes {
		_ = e.RemoveVolume(ctx, name) // or the next run finds it void
	}
}
