package guards

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/identity"
	"ringside/backends/fleet"
)

// checkLaterRuns warns about changes made to a run's targets after it started, by other runs from
// any account on the machine. Resuming or rolling back the run would overwrite someone's
// later decision.
func checkLaterRuns(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	if env.Ledger == nil || p.Origin == nil {
		return actions.DoesNotApply
	}
	return actions.FoundIfAny(findLaterChanges(ctx, env, *p.Origin, p.Undo))
}

func findLaterChanges(ctx context.Context, env *actions.Env, run actions.RunRecord, undo bool) (out []actions.Finding) {
	later, err := env.Ledger.Runs(ctx, actions.RunQuery{Since: run.Created})
	if err != nil {
		return nil // the guards report ledger errors
	}
	open := map[string]fleet.Target{}
	for _, s := range run.Steps {
		hasBegun := s.Status != actions.Pending && s.Status != actions.NotStarted
		if s.Target != actions.Turns && (hasBegun || !undo) { // all runs that take turns share that target
			open[s.Target.Key()] = s.Target
		}
	}
	tell := func(r *actions.RunRecord, t fleet.Target) {
		delete(open, t.Key())
		why := ""
		if r.Reason != "" {
			why = ": " + r.Reason
		}
		out = append(out, actions.Finding{Guard: "since", Level: actions.Warn, Subject: t.String(), Affects: []string{r.ID},
			Text: fmt.Sprintf("changed after this run started: %q by %s at %s%s", r.Title, r.Actor.User, r.Created.Local().Format(time.DateTime), why)})
	}

	var own actions.Action
	if env.Actions != nil && !undo {
		own, _ = env.Actions.Get(run.Kind)
	}

	var all actions.Keys      // the targets' keys, computed lazily
	for _, r := range later { // newest first; only the latest change to a target matters
		if r.ID == run.ID || slices.Contains(own.ResumesAfter, r.Kind) || (undo && onlyStartsWhatIsLeft(r, run)) {
			continue
		}
		for _, t := range r.Changed() {
			if t, ok := open[t.Key()]; ok {
				tell(&r, t)
			}
		}
		if r.Keys != nil && all == nil {
			identity.Resolve(ctx, env, run.Targets...)
			all = identity.KeysOf(env, run.Targets...)
		}
		if !r.Keys.Meet(all) {
			continue
		}
		for _, t := range open {
			if r.Keys.Meet(identity.KeysOf(env, t)) {
				tell(&r, t)
			}
		}
	}
	return out
}

// onlyStartsWhatIsLeft reports whether a later run has done nothing but start what an earlier one has left down.
// That is no decision which a rollback could overwrite.
func onlyStartsWhatIsLeft(later, earlier actions.RunRecord) bool {
	var effects []actions.Effect
	for _, s := range later.Steps {
		effects = append(effects, s.Effects...)
	}
	onlyNamesHost := func(e actions.Effect) bool { return e.Is(actions.Changes, fleet.KindHost) && e.Identity != "" }
	effects = slices.DeleteFunc(effects, onlyNamesHost)
	if len(effects) == 0 || slices.ContainsFunc(effects, func(e actions.Effect) bool { return e.Verb != actions.Starts }) {
		return false
	}

	left := actions.LeftBy(&earlier)
	wasNotLeft := func(e actions.Effect) bool {
		return !slices.ContainsFunc(left, func(l actions.Left) bool { return l.Down && l.Target.Key() == e.Target.Key() })
	}
	return !slices.ContainsFunc(effects, wasNotLeft)
}
