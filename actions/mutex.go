package actions

import (
	"context"
	"fmt"
	"time"
)

// Mutex locks a plan's targets against consoles on other machines while the plan runs. The
// ledger's locks cover only one machine.
type Mutex interface {
	// Lock acquires the mutex for a run. It succeeds if the run already holds it, and
	// returns a *HeldError if another run does.
	Lock(ctx context.Context, run RunRecord) error
	// Unlock releases the mutex. It succeeds if the mutex is already released.
	Unlock(ctx context.Context, run RunRecord) error
}

// mutexTimeout is the timeout for acquiring or releasing a Mutex.
const mutexTimeout = 20 * time.Second

// lock looks for runs that have started at the same moment, and acquires the plan's mutex. If either
// fails, the run ends before its first step.
func (x *run) lock(ctx context.Context) error {
	if !x.undo {
		x.refused = x.r.reg.recheck(ctx, x.r.env, x.plan, func(g Guard) bool { return g.Races })
	}
	if x.refused != nil || x.plan.Mutex == nil {
		return x.refused
	}
	ctx, cancel := context.WithTimeout(ctx, mutexTimeout)
	defer cancel()
	x.refused = x.plan.Mutex.Lock(ctx, x.picture())
	return x.refused
}

// unlock releases the mutex. An interrupted run keeps it, so that no other run can intervene
// before it is resumed.
func (x *run) unlock(end *ending) {
	if x.plan.Mutex == nil || x.refused != nil || end.status == Interrupted {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), mutexTimeout)
	defer cancel()
	if err := x.plan.Mutex.Unlock(ctx, x.picture()); err != nil {
		end.note(fmt.Sprintf("could not unlock its targets: %v", err))
	}
}
