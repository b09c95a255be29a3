package lock

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/identity"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/store/ledger"
	"ringside/backends/base/retry"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Check adds a finding for each other run that has locked the service. It returns the
// lock containers that the plan may take over: those of dead runs, those that have expired and,
// with an override, all others.
func Check(ctx context.Context, t *services.Findings, env *actions.Env, w services.World, s fleet.Service) (takeover []string) {
	return Lock{World: w, Service: s}.Check(ctx, t, env)
}

// Check is like the function of that name, but heeds Back, Deploys and Rival.
func (l Lock) Check(ctx context.Context, t *services.Findings, env *actions.Env) (takeover []string) {
	s := l.Service
	if s.Machines != nil && env.Team == nil && !l.Back {
		t.Add("machines/unlocked", actions.Note, s.Name, "without a team:, only runs on this computer are kept apart; make sure that nobody else changes it now")
	}

	seen := map[string]bool{}
	for _, on := range l.read(ctx, livestate.AnswerLimit) {
		if on.container == nil {
			continue // no lock container, or an engine error that is reported elsewhere
		}
		takeover = append(takeover, on.container.ID)
		lock := record.LockOf(s, on.container)
		if seen[lock.Run] || l.isRival(lock.Run) {
			continue
		}
		seen[lock.Run] = true
		if l.Back && lock.Yields(ctx, env) {
			if !inLedger(ctx, env, lock.Run) { // otherwise the lock guard reports it
				addLocked(t, s, lock, actions.Warn, actions.GivesWay)
			}
			continue
		}

		level, remedy := judgeHolder(ctx, env, s, on.container)
		if level == actions.Note && !l.Back && hasOnlyLostItsLease(ctx, env, s, on.container) {
			level = actions.Block
			remedy = askTheHolder
		}
		if mayLapse := remedy == askTheHolder && record.IsRenewed(on.container); mayLapse && l.seesLapse(ctx, on) {
			level = actions.Note
			remedy = "that run no longer responds; taking over its lock"
		} else if mayLapse {
			remedy += "; if that run has died, its lock expires within two minutes"
		}
		endsWhatItLeft := l.Deploys || l.Back
		if endsWhatItLeft && level == actions.Warn && record.IsRenewed(on.container) { // its process is gone
			level = actions.Note
		}
		if level == actions.Block {
			queueOf(ctx).noteRival()
		}
		addLocked(t, s, lock, level, remedy)
	}
	return takeover
}

// addLocked adds the finding about one lock.
func addLocked(t *services.Findings, s fleet.Service, lock actions.Lock, level actions.Level, advice string) {
	*t = append(*t, actions.Finding{Guard: "service lock", Key: "held", Level: level, Subject: s.Name, Run: lock.Run,
		Text: fmt.Sprintf("locked by %q: %s; %s", lock.Title, lock.Holder(), advice)})
}

// inLedger reports whether the ledger lists a lock held by the run.
func inLedger(ctx context.Context, env *actions.Env, run string) bool {
	if env.Ledger == nil {
		return false
	}
	held, _ := env.Ledger.Locks(ctx)
	return slices.ContainsFunc(held, func(l actions.Lock) bool { return l.Run == run })
}

// askTheHolder is the advice for a lock whose run this machine cannot look up.
const askTheHolder = "ask them, or override to take over the lock"

// judgeHolder returns the finding level and advice for a lock container. The ledger knows whether local
// runs and the team's are alive, and another account's process can be looked up.
func judgeHolder(ctx context.Context, env *actions.Env, s fleet.Service, c *docker.Container) (actions.Level, string) {
	l := record.LockOf(s, c)
	if env.Ledger != nil {
		run, err := env.Ledger.Run(ctx, l.Run)
		isKnown := l.Actor.Host == env.Actor.Host || env.Team != nil || run.Actor.SharesMachine(env.Actor)
		if err == nil && run.ID == l.Run && isKnown {
			if run.Alive && !run.Status.Final() {
				return actions.Block, "wait, stop that process, or override"
			}
			return actions.Note, "that run has ended; taking over its lock"
		}
	}

	if l.Actor.SharesMachine(env.Actor) && ledger.HasEnded(l.Actor) {
		return actions.Warn, "its process has ended, and left that run unfinished; taking over its lock"
	}
	return actions.Block, askTheHolder
}

// FindHolder describes who has locked a service, on this machine or another. It returns "" if no
// one has. Locks of runs known to be dead are ignored.
func FindHolder(ctx context.Context, env *actions.Env, w services.World, s fleet.Service) (holder string, err error) {
	if env.Ledger != nil {
		held, err := env.Ledger.Locks(ctx)
		var alone *actions.AloneError
		if err != nil && !errors.As(err, &alone) {
			return "", err
		}
		for _, l := range held {
			if !l.Expired && identity.LockApplies(env, l, s.Target()) {
				return l.Holder(), nil
			}
		}
	}

	var t services.Findings
	Check(ctx, &t, env, w, s)
	for _, f := range t {
		if f.Level == actions.Block {
			return f.Text, nil
		}
	}
	return "", nil
}

// seesLapse reports whether the run of a lock has stopped renewing its claim. A clock may have
// jumped, so a plan that is in no hurry also waits for the next renewal.
func (l Lock) seesLapse(ctx context.Context, on engineLock) bool {
	before, err := on.engine.Records(ctx)
	if err != nil || !record.HasLapsed(on.container, before, readClock(ctx, on.engine)) {
		return false
	}
	if l.Back || actions.WantsOnlyBlocks(ctx) {
		return true
	}

	_ = retry.Sleep(ctx, record.ClaimRenewal*3/2) // the next call fails too
	after, err := on.engine.Records(ctx)
	added := slices.DeleteFunc(after, func(r docker.Record) bool { return slices.Contains(before, r) })
	return err == nil && len(record.ClaimsOf(on.container.Labels[fleet.LabelRun], added)) == 0
}
