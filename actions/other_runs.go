package actions

import (
	"cmp"
	"context"
	"maps"
	"slices"
)

// OtherRun is another run in progress, and what it is about to do.
type OtherRun struct {
	ID, Title string
	Effects   []Effect
	// Locks stand in for Effects if the run is private to another account, or of a release that
	// recorded none.
	Locks []Lock

	// These are set if it holds a lock.
	Kind, Holder string
	Steps        []StepRecord // all of them, unless they are private
}

type otherRunsKey struct{}

// OtherRuns returns the runs in progress besides that of the plan. It leaves it to the guards of
// locks and holds to report a ledger that cannot be read.
func OtherRuns(ctx context.Context, env *Env, p *Plan) []OtherRun {
	if env.Ledger == nil {
		return nil
	}
	all := ReadOnce(ctx, otherRunsKey{}, func() []OtherRun {
		return append(readLockingRuns(ctx, env, p.ID), readTurns(ctx, env)...)
	})
	return slices.DeleteFunc(slices.Clone(all), func(r OtherRun) bool { return r.ID == p.ID })
}

func readLockingRuns(ctx context.Context, env *Env, except string) (runs []OtherRun) {
	locks, _ := env.Ledger.Locks(ctx)
	byRun := map[string][]Lock{}
	for _, l := range locks {
		if l.Run != except && !l.Expired {
			byRun[l.Run] = append(byRun[l.Run], l)
		}
	}

	for _, id := range slices.Sorted(maps.Keys(byRun)) {
		lock := byRun[id][0]
		record, err := env.Ledger.Run(ctx, id)
		other := OtherRun{ID: id, Title: lock.Title, Kind: cmp.Or(record.Kind, lock.Kind), Holder: lock.Holder(), Steps: record.Steps}
		if err == nil && record.Consent.Given() {
			other.Effects = record.ImminentEffects()
		} else {
			other.Locks = byRun[id]
		}
		runs = append(runs, other)
	}
	return runs
}

// readTurns finds the hosts whose turn it is in a run that has holds in place of locks.
func readTurns(ctx context.Context, env *Env) (runs []OtherRun) {
	holds, _ := env.Ledger.Holds(ctx)
	for _, h := range holds {
		id := h.TurnIn()
		if id == "" {
			continue
		}

		other := OtherRun{ID: id, Title: h.Why}
		if h.Account == "" || h.Team {
			other.Effects = TakesDown.On(h.Target)
		} else {
			other.Locks = []Lock{{Run: id, Account: h.Account, Keys: h.Keys, Down: h.Keys}}
		}
		runs = append(runs, other)
	}
	return runs
}

// ImminentEffects returns the effects of the run's unfinished steps. Of those that are over when
// their wave is, it returns only the current wave's.
func (r *RunRecord) ImminentEffects() (effects []Effect) {
	if slices.Contains(r.Locked(), Turns) { // its holds say whose turn it is
		return nil
	}

	var current *StepRecord
	for _, i := range r.Order() {
		s := &r.Steps[i]
		finished := s.Status == Succeeded || s.Status == Skipped || s.Status == Sent
		if r.Back {
			finished = s.Status == RolledBack
		}
		if finished {
			continue
		}

		if current == nil && s.Status != Failed {
			current = s
		}
		for _, e := range s.Effects {
			if !e.Awaited || current == nil || s.Stage == current.Stage {
				effects = append(effects, e)
			}
		}
	}
	return effects
}
