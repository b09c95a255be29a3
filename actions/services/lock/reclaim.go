package lock

import (
	"context"
	"errors"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/record"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// Reclaim implements actions.LapsingMutex.
func (l Lock) Reclaim(ctx context.Context, run actions.RunRecord, since time.Time) (release func(), _ error) {
	return Reclaim(ctx, run, since, l)
}

// Reclaim renews a run's claim at once on each engine that answers, and checks that the locks are still its own.
func Reclaim(ctx context.Context, run actions.RunRecord, since time.Time, locks ...Lock) (release func(), err error) {
	var keepers []*record.Keeper
	for _, l := range locks {
		for _, on := range l.read(ctx, livestate.AnswerLimit) {
			if on.err != nil || err != nil {
				continue
			}
			if err = l.retake(ctx, on, run, since); err == nil {
				keeper := record.NewKeeper(on.engine, run, nil)
				keeper.Renew(ctx)
				keepers = append(keepers, keeper)
			}
		}
	}

	return func() {
		for _, keeper := range keepers {
			keeper.Withdraw(ctx)
		}
	}, err
}

// retake returns a TakenOver if another run has the lock on one engine, or has come and gone. It puts back a
// lock container that was only pruned.
func (l Lock) retake(ctx context.Context, on engineLock, run actions.RunRecord, since time.Time) error {
	if on.container != nil {
		if on.container.Labels[fleet.LabelRun] == run.ID || l.mayReplace(on.container, run) {
			return nil
		}
		by := record.LockOf(l.Service, on.container)
		return actions.TakenOverBy(actions.RunRecord{ID: by.Run, Title: by.Title, Actor: by.Actor})
	}

	records, err := on.engine.Records(ctx)
	if err != nil {
		return err
	}
	if by := findSuccessor(record.Gather(l.Service.Name, nil, records).History, run.ID, since); by != "" {
		return actions.TakenOver("run " + sanitize.Line(by) + " took over")
	}

	err = l.take(ctx, on.engine, run)
	if held, isHeld := errors.AsType[*actions.HeldError](err); isHeld {
		return actions.TakenOver("run " + sanitize.Line(held.Lock.Run) + " took over")
	}
	return err
}

// findSuccessor returns a run that has begun since a time and has worked on the service, or "".
func findSuccessor(h record.History, run string, since time.Time) string {
	if h.Takeover.From == run && h.Takeover.By > actions.NewID(since) {
		return h.Takeover.By
	}

	latest := max(h.Change.Run, h.Restore.Run)
	for _, r := range h.Releases {
		latest = max(latest, r.Run, r.SwappedBy)
	}
	for _, o := range h.Outcomes {
		latest = max(latest, o.Run)
	}
	if latest > max(run, actions.NewID(since)) {
		return latest
	}
	return ""
}
