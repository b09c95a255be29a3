package containers

import (
	"context"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// This file keeps two recreates of one container apart.

// halfRecreated returns a finding if an earlier recreate of the container was interrupted. That run may
// have stopped it and turned off its restart policy, and a new one would take both for its settings.
func (r recreation) halfRecreated(ctx context.Context, env *actions.Env, e *docker.Engine) []actions.Finding {
	if found := findUnfinishedUpdate(ctx, env, r.Old); found != nil {
		return found
	}
	if _, err := e.Get(ctx, r.staged()); err == nil { // the run may be another account's
		found := blockHalfRecreated(r.Old, "a recreate has not finished, and left "+r.staged()+resumeOrRollBack)
		found = found.Advise(" on the machine that started it. If that is gone, start the container, check its restart policy, and run ", advice.Command("containers remove", r.Old.Scope+"/"+r.staged()))
		return []actions.Finding{found}
	} else if !docker.IsNotFound(err) {
		return []actions.Finding{actions.NotChecked("state/rival-unread", r.Old.String(), "whether an earlier recreate has finished: "+fleet.Reason(err))}
	}
	return nil
}

const findingHalfRecreated = "state/half-recreated"

func blockHalfRecreated(t fleet.Target, why string) actions.Finding {
	return actions.NewFinding(findingHalfRecreated, actions.Block, t.String(), "would lose its running state or restart policy: "+why)
}

const resumeOrRollBack = "; resume that run or roll it back"

func findUnfinishedUpdate(ctx context.Context, env *actions.Env, t fleet.Target) []actions.Finding {
	run, _ := findUnfinishedRun(ctx, env, t)
	if run == nil {
		return nil
	}

	why := "run " + run.ID + " did not finish recreating it"
	if run.HasOtherVersion() {
		return []actions.Finding{blockHalfRecreated(t, why).Advise("; roll it back: ", advice.Command("runs rollback", run.ID))}
	}
	return []actions.Finding{blockHalfRecreated(t, why+resumeOrRollBack)}
}

// findUnfinishedRun returns the ID of an unfinished run that has changed one of the targets, and that target.
// It also goes by the names that the run may have given to its new container.
func findUnfinishedRun(ctx context.Context, env *actions.Env, targets ...fleet.Target) (_ *actions.RunRecord, changed fleet.Target) {
	if env.Ledger == nil {
		return nil, changed
	}

	for _, kind := range []string{RecreateID, rollbackID} {
		runs, _ := env.Ledger.Runs(ctx, actions.RunQuery{Unfinished: true, Kind: kind}) // the guards report ledger errors
		for _, run := range runs {
			for _, s := range run.Steps {
				inEffect := s.Acted && s.Status != actions.RolledBack && s.Key != "pull"
				names := []string{s.Target.String(), stagedName(s.Target.String(), s.Target.ID)}
				isItsTarget := func(t fleet.Target) bool { return s.Target.ID == t.ID || slices.Contains(names, t.String()) }
				if inEffect && slices.ContainsFunc(targets, isItsTarget) {
					return &run, s.Target
				}
			}
		}
	}
	return nil, changed
}

// unclaimed requires that no other container has taken the old one's name.
func (x recreating) unclaimed() actions.Precondition {
	return actions.Precondition{Text: "no other container has taken its name", Holds: func(ctx context.Context) error {
		c, err := x.e.Get(ctx, x.Old.Name)
		switch {
		case docker.IsNotFound(err):
			return nil
		case err == nil && c.Name == x.Old.Name && !standsFor(c, x.Old.ID) && c.Labels[labelRecreated] != x.Token:
			return fmt.Errorf("%s was replaced by container %.12s", c.Name, c.ID)
		}
		return err
	}}
}

// unrivalled requires that no twin writes to the volumes of the container that find returns. A twin
// may have started while the run was interrupted, and an automatic rollback goes on after a step
// that it could not undo. next says what to do once the twin is stopped.
func (x recreating) unrivalled(find finder, next string) actions.Precondition {
	return actions.Precondition{Text: "no other copy runs on its volumes", Holds: func(ctx context.Context) error {
		c, err := find(ctx)
		if c == nil || c.Mounts == 0 {
			return err
		}
		list, err := x.e.Brief(ctx)
		if err != nil {
			return err
		}
		twin, err := secondWriter(ctx, x.e, c, list, lives)
		if twin != nil {
			return fmt.Errorf("%s is running; stop it, and %s", twin.Name, next)
		}
		return err
	}}
}
