package guards

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/identity"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
)

// checkLocks says which other runs have locked a target, and which of them give way.
func checkLocks(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	if env.Ledger == nil {
		return actions.DoesNotApply
	}

	var found []actions.Finding
	locks, err := env.Ledger.Locks(ctx)
	var alone *actions.AloneError
	switch {
	case errors.As(err, &alone):
		found = append(found, actions.NewFinding("lock/alone", actions.Note, "", alone.Error()))
	case err != nil:
		return answerUnreadLedger(p, actions.NotChecked("lock/unread", "", fmt.Sprintf("cannot read locks: %v", err)), err)
	}

	targets := p.Targets
	if p.TakesTurns() {
		targets = []fleet.Target{actions.Turns}
	}
	if len(locks) > 0 {
		identity.Resolve(ctx, env, targets...)
	}

	for _, l := range locks {
		for _, t := range targets {
			if identity.LockApplies(env, l, t) {
				found = append(found, describeLock(ctx, env, p, l, t))
			}
		}
	}
	return actions.Found(found...).Or("lock/none", "no other run has locked a target", env.Now())
}

// LockOn returns another run's lock on an object that a plan's effects cannot name in advance.
func LockOn(ctx context.Context, env *actions.Env, p *actions.Plan, t fleet.Target) (_ actions.Lock, isLocked bool) {
	if env.Ledger == nil {
		return actions.Lock{}, false
	}

	locks, _ := env.Ledger.Locks(ctx) // checkLocks reports an error
	for _, l := range locks {
		if l.Run != p.ID && identity.LockApplies(env, l, t) {
			return l, true
		}
	}
	return actions.Lock{}, false
}

// checkOverriders stops a run once a later one has overridden its lock. Only a run in the same ledger,
// or in the team's, can take the lock away; that of another account on the machine works beside it.
func checkOverriders(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	if env.Ledger == nil || !p.Underway() || p.TakesTurns() || hasBuildAhead(p) {
		return actions.DoesNotApply
	}

	locks, _ := env.Ledger.Locks(ctx) // a broken ledger stops the run at its next step
	own := slices.IndexFunc(locks, func(l actions.Lock) bool { return l.Run == p.ID })
	if own < 0 {
		return actions.DoesNotApply
	}

	var found []actions.Finding
	targets := p.TargetsAhead()
	for _, l := range locks {
		if l.Run == p.ID || l.Team || !l.Since.After(locks[own].Since) {
			continue
		}
		for _, t := range targets {
			if identity.LockApplies(env, l, t) {
				found = append(found, describeLock(ctx, env, p, l, t))
			}
		}
	}
	return actions.FoundIfAny(found)
}

// hasBuildAhead reports whether a run is still building. A rollback may go first until it is done.
func hasBuildAhead(p *actions.Plan) bool {
	for i, s := range p.Steps {
		if s.Target.Kind == fleet.KindBuild && p.PhaseOf(i) == actions.Ahead {
			return true
		}
	}
	return false
}

func describeLock(ctx context.Context, env *actions.Env, p *actions.Plan, l actions.Lock, t fleet.Target) actions.Finding {
	goesBack := p.Urgent || p.Undo
	locksService := slices.ContainsFunc(p.Targets, func(t fleet.Target) bool { return t.Kind == fleet.KindService && identity.LockApplies(env, l, t) })

	guard, level, hint := "lock", actions.Warn, "wait, or skip this target"
	switch {
	case l.Expired && (goesBack || locksService): // for a service, the claim on its engine decides
		return expiredLease(env, l, t, actions.Note)
	case l.Expired:
		return expiredLease(env, l, t, actions.Warn)
	case goesBack && locksService && l.Yields(ctx, env):
		guard, hint = actions.YieldGuard, actions.GivesWay
	case takesOver(ctx, env, p, l):
		guard, hint = actions.TakeoverGuard, "this plan takes over the lock, and that run stops"
	case l.Account != "": // we can neither stop another account's run nor verify its details
		level, hint = actions.Block, "wait, ask its owner, or override"
	}

	return actions.Finding{Guard: guard, Key: "held", Level: level, Subject: t.String(), Run: l.Run,
		Text: fmt.Sprintf("locked by %q: %s; %s", l.Title, l.Holder(), hint)}
}

// kindOfRun is the key under which the action of a run is read once.
type kindOfRun string

// takesOver reports whether the holder of a lock gives way to the plan. The run of a release that
// recorded no consent would not notice, so it keeps its lock.
func takesOver(ctx context.Context, env *actions.Env, p *actions.Plan, l actions.Lock) bool {
	if env.Actions == nil || p.Continues() {
		return false
	}
	action, _ := env.Actions.Get(p.Kind)
	if action.TakesOver == nil {
		return false
	}

	kind := actions.ReadOnce(ctx, kindOfRun(l.Run), func() string {
		if run, err := env.Ledger.Run(ctx, l.Run); err == nil && run.Consent.Given() {
			return run.Kind
		}
		return l.Kind
	})
	return slices.Contains(action.TakesOver, kind)
}

// expiredLease returns the finding for a lock whose run has stopped renewing it.
func expiredLease(env *actions.Env, l actions.Lock, t fleet.Target, level actions.Level) actions.Finding {
	return actions.Finding{Guard: actions.LeaseGuard, Key: "expired", Level: level, Subject: t.String(), Run: l.Run,
		Text: fmt.Sprintf("takes over the lock of %q, which has not responded for more than %s: %s. If that process is only paused or disconnected, it may still finish its current steps",
			l.Title, human.Span(env.Fleet.Team.Lease), l.Holder())}
}
