package lock

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// KeepAlive implements actions.LapsingMutex.
func (l Lock) KeepAlive(ctx context.Context, run actions.RunRecord) error {
	return KeepAlive(ctx, run, l)
}

// KeepAlive renews a run's claim beside each of its lock containers, until ctx ends or one of them is lost.
func KeepAlive(ctx context.Context, run actions.RunRecord, locks ...Lock) error {
	ctx, lose := context.WithCancelCause(ctx)
	defer lose(nil)

	var renewing safe.Group
	for _, l := range locks {
		for _, name := range l.engines() {
			if e, ok := l.World.Engine(name); ok {
				renewing.Go("renew the lock of "+l.Service.Name, func() { lose(l.renewOn(ctx, e, run)) })
			}
		}
	}
	renewing.Wait()

	if taken, isLost := errors.AsType[actions.TakenOver](context.Cause(ctx)); isLost {
		return taken
	}
	return nil
}

// renewOn goes by the wall clock, since timers stand still while a laptop sleeps.
func (l Lock) renewOn(ctx context.Context, e *docker.Engine, run actions.RunRecord) error {
	keeper := record.NewKeeper(e, run, nil)
	began := time.Now().Round(0)
	tried := began
	renewed := began

	for retry.Sleep(ctx, yieldPace) == nil {
		if time.Since(tried) < record.ClaimRenewal {
			continue
		}
		tried = time.Now().Round(0)

		y := takeoverWatch{lock: l, run: run.ID, since: actions.NewID(began)}
		if mayHaveLapsed := time.Since(renewed) > record.ClaimLife; mayHaveLapsed && y.checkTaken(ctx, claimLimit) {
			return *y.taken.Load() // the other run has removed the claims
		}
		if _, isStored := keeper.Renew(ctx); isStored {
			renewed = tried
		}
	}
	keeper.Withdraw(ctx)
	return nil
}

// dismiss removes the claims of a run whose lock this one has taken. If they had lapsed, it leaves word, since
// that run may only be asleep.
func (l Lock) dismiss(ctx context.Context, e *docker.Engine, lock *docker.Container, by string) (hadLapsed bool) {
	records, err := e.Records(ctx)
	if err != nil {
		return false
	}
	loser := lock.Labels[fleet.LabelRun]
	removeLockClaims(ctx, e, records, loser)

	if !record.HasLapsed(lock, records, readClock(ctx, e)) {
		return false
	}
	_ = services.Amend(ctx, e, l.Service.Name, func(h *record.History) { h.Takeover = record.Takeover{From: loser, By: by} }) // the new lock says so too
	return true
}

// removeLockClaims leaves the claims on data to the arbiter.
func removeLockClaims(ctx context.Context, e *docker.Engine, records []docker.Record, runs ...string) {
	for _, claim := range record.Claims(records) {
		isForgotten := time.Since(claim.At) > 24*time.Hour
		if len(claim.Accesses) == 0 && (isForgotten || slices.Contains(runs, claim.Run)) {
			record.RemoveClaims(ctx, e, claim.Volume)
		}
	}
}

// ChangedSincePlan is the error of a Lock's CheckLive.
func ChangedSincePlan(s fleet.Service, run string) error {
	return actions.Stale(fmt.Errorf("run %s has changed %s since this plan was made; make a new plan", sanitize.Line(run), s.Name))
}
