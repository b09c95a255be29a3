package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/base/safe"
)

// mutexTimeout is the timeout for acquiring or releasing a Mutex.
const mutexTimeout = 20 * time.Second

// lock acquires the plan's mutex.
func (x *run) lock(ctx context.Context) error {
	if x.plan.Mutex == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(x.track(ctx), mutexTimeout)
	defer cancel()
	if err := x.plan.Mutex.Lock(ctx, x.picture()); err != nil {
		return err
	}

	if m, lapses := x.plan.Mutex.(actions.LapsingMutex); lapses {
		x.keepAlive(m)
	}
	return nil
}

func (x *run) keepAlive(m actions.LapsingMutex) {
	held, stop := context.WithCancel(context.Background())
	var renewing safe.Group
	renewing.Go("renew the lock of run "+x.id, func() { x.noteEnding(m.KeepAlive(held, x.picture())) })

	x.stopRenewing = func() {
		stop()
		renewing.Wait()
	}
}

// unlock releases the mutex. An interrupted run keeps it, so that no other run can intervene
// before it is resumed. One that has paused has left nothing half done.
func (x *run) unlock(end *ending) {
	if x.stopRenewing != nil {
		x.stopRenewing()
	}
	for _, release := range x.reclaims {
		release()
	}

	neverActed := x.begun() == 0 && !x.plan.Continues()
	keeps := end.status == actions.Interrupted && !x.isPaused() && !neverActed
	if x.plan.Mutex == nil || x.refused != nil || keeps {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), mutexTimeout)
	defer cancel()
	if err := x.plan.Mutex.Unlock(ctx, x.picture()); err != nil {
		end.note(fmt.Sprintf("could not unlock its targets: %v", err))
	}
}

// noteCommitment is called for each step that has acted. A step that may migrate data commits by its effects.
func (x *run) noteCommitment(s actions.Step) {
	migrates := slices.ContainsFunc(s.Effects, func(e actions.Effect) bool { return e.Manner == actions.ToMigrate })
	if x.plan.Mutex != nil && (s.Commits || migrates) {
		x.scribe.isCommitted.Store(true)
	}
}

// outlivesLease reports whether a committed run has lost only its lease, and still has the mutex. A
// colleague's backup takes an expired lease, and would not reopen the site.
func (x *run) outlivesLease(writeErr error) bool {
	mutex, canTell := x.plan.Mutex.(actions.LapsingMutex)
	if !canTell || !x.scribe.isCommitted.Load() || !errors.As(writeErr, new(actions.LeaseLost)) {
		return false
	}

	ctx, cancel := context.WithTimeout(context.Background(), mutexTimeout)
	defer cancel()
	return mutex.IsHeldBy(ctx, x.id)
}
