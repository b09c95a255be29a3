package actions

import (
	"context"
	"fmt"
	"time"

	"ringside/backends/fleet"
)

// since warns about changes made to a run's targets after it started, by other runs from
// any account on the machine. Resuming or rolling back the run would overwrite someone's
// later decision.
func since(ctx context.Context, env *Env, run RunRecord, undo bool) (out []Finding) {
	if env.Ledger == nil {
		return nil
	}
	later, err := env.Ledger.Runs(ctx, RunQuery{Since: run.Created})
	if err != nil {
		return nil // the guards report ledger errors
	}
	open := map[string]fleet.Target{}
	for _, s := range run.Steps {
		if !undo || s.Status != Pending && s.Status != NotStarted {
			open[s.Target.Key()] = s.Target
		}
	}
	tell := func(r *RunRecord, t fleet.Target) {
		delete(open, t.Key())
		why := ""
		if r.Reason != "" {
			why = ": " + r.Reason
		}
		out = append(out, Finding{Guard: "since", Level: Warn, Subject: t.String(),
			Text: fmt.Sprintf("changed after this run started: %q by %s at %s%s", r.Title, r.Actor.User, r.Created.Local().Format(time.DateTime), why)})
	}
	var all Keys              // the targets' keys, computed lazily
	for _, r := range later { // newest first; only the latest change to a target matters
		if r.ID == run.ID {
			continue
		}
		for _, t := range r.Changed() {
			if t, ok := open[t.Key()]; ok {
				tell(&r, t)
			}
		}
		if r.Keys != nil && all == nil {
			Resolve(ctx, env, run.Targets...)
			all = KeysOf(env, run.Targets...)
		}
		if !r.Keys.Meet(all) {
			continue
		}
		for _, t := range open {
			if r.Keys.Meet(KeysOf(env, t)) {
				tell(&r, t)
			}
		}
	}
	return out
}
