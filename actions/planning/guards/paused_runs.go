package guards

import (
	"context"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/planning/unreverted"
	"ringside/backends/fleet"
)

// namePausedRuns tells a new plan of the paused runs on its targets, since resuming one is often what
// the user wants. checkLeftByRuns judges the harm.
func namePausedRuns(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	const mostNamed = 3
	if env.Ledger == nil || p.Continues() || p.Urgent {
		return actions.DoesNotApply
	}

	touched := map[string]bool{}
	for _, t := range p.Targets {
		touched[t.Key()] = true
	}

	var found []actions.Finding
	runs, _ := readLastingRuns(ctx, env, p) // the guards of locks and holds report a broken ledger
	for _, run := range runs {
		shared := slices.DeleteFunc(slices.Clone(run.Targets), func(t fleet.Target) bool { return !touched[t.Key()] })
		if len(found) == mostNamed || len(shared) == 0 || !unreverted.IsPaused(run) {
			continue
		}
		if isAdvised(p, run.Continuation()) || wasRedone(ctx, env, run, shared[0]) {
			continue
		}

		note := actions.NewFinding("left/paused", actions.Note, shared[0].String(), fmt.Sprintf("run %s (%s) has not finished", run.ID, run.Title))
		note.Leads = true
		if needsOtherMachine(env, run) {
			note.Text += "; only " + run.Elsewhere + " can continue it"
		} else {
			note = note.AdviseContinuing("; to continue it: ", &run)
		}
		found = append(found, note)
	}
	return actions.FoundIfAny(found)
}

// needsOtherMachine reports whether a run depends on files that this machine does not have.
func needsOtherMachine(env *actions.Env, run actions.RunRecord) bool {
	if run.Elsewhere == "" {
		return false
	}
	action, _ := env.Actions.Get(run.Kind)
	return action.Local || unreverted.IsBuiltElsewhere(run)
}

func isAdvised(p *actions.Plan, command *actions.Advice) bool {
	return slices.ContainsFunc(p.Findings, func(f actions.Finding) bool { return f.Advice != nil && f.Advice.String() == command.String() })
}

// wasRedone reports whether a later run has done a run's work on one of its targets.
func wasRedone(ctx context.Context, env *actions.Env, run actions.RunRecord, t fleet.Target) bool {
	later, _ := env.Ledger.Runs(ctx, actions.RunQuery{Target: t.Key(), Since: run.Created, Limit: 50})
	run.Targets = []fleet.Target{t}
	return unreverted.IsSuperseded(run, later)
}
