package accounts

import (
	"context"
	"maps"
	"slices"

	"ringside/actions"
	"ringside/actions/identity"
	"ringside/backends/fleet"
)

// poolChanges names the hosts that a finished run has left out of their load balancers, or has put back.
type poolChanges struct {
	Drained  actions.Keys `json:"drained,omitempty"`
	Depooled actions.Keys `json:"depooled,omitempty"`
	Repooled actions.Keys `json:"repooled,omitempty"`
}

// findPoolChanges returns nil if the run has made none.
func findPoolChanges(env *actions.Env, run *actions.RunRecord) *poolChanges {
	var drained, depooled []fleet.Target
	for _, l := range actions.LeftByRuns([]actions.RunRecord{*run}) {
		if l.Drained {
			drained = append(drained, l.Target)
		}
		if l.Depooled {
			depooled = append(depooled, l.Target)
		}
	}

	repooled := slices.Collect(maps.Keys(run.Repooled()))
	if len(drained)+len(depooled)+len(repooled) == 0 {
		return nil
	}
	return &poolChanges{
		Drained:  identity.KeysOf(env, drained...),
		Depooled: identity.KeysOf(env, depooled...),
		Repooled: identity.KeysOf(env, repooled...),
	}
}

// postEnd replaces the post of a finished run. One with changes of pools gets a name that sorts last,
// so that ordinary runs never push it out.
func (l *Ledger) postEnd(ctx context.Context, p post) error {
	name, outdated := ended+p.Run, ended+"z"+p.Run
	if p.Pools != nil {
		name, outdated = outdated, name
	}

	if err := l.board.put(ctx, name, p); err != nil {
		return err
	}
	return l.board.remove(ctx, outdated)
}

// readPoolChanges returns the runs of other ledgers that have changed pools, in this fleet's names.
func (l *Ledger) readPoolChanges(ctx context.Context) (runs []actions.RunRecord) {
	past, _ := l.board.past(ctx) // read errors are reported by Locks
	for _, p := range past {
		if p.Pools == nil {
			continue
		}
		if _, err := l.Ledger.Run(ctx, p.Run); err != nil {
			runs = append(runs, p.asPoolRun(l.env()))
		}
	}
	return runs
}

// asPoolRun returns a run with just the steps that actions.LeftByRuns looks for.
func (p post) asPoolRun(env *actions.Env) actions.RunRecord {
	run := actions.RunRecord{ID: p.Run, Title: p.Text, Actor: p.lock().Actor, Status: actions.Failed, Created: p.Since}
	if env.Fleet == nil {
		return run
	}

	addSteps := func(hosts actions.Keys, key string, status actions.Status, effect actions.Effect) {
		hosts = slices.Sorted(slices.Values(hosts))
		for _, h := range env.Fleet.Hosts {
			effect.Target = fleet.Target{Kind: fleet.KindHost, Name: h.Name, Site: h.Site, Environment: h.Environment}
			if hosts == nil || !hosts.Meet(identity.KeysOf(env, effect.Target)) {
				continue
			}

			run.Targets = append(run.Targets, effect.Target)
			run.Steps = append(run.Steps, actions.StepRecord{
				Key:     key,
				Target:  effect.Target,
				Status:  status,
				Acted:   true,
				Started: p.Since,
				Ended:   p.Since,
				Effects: []actions.Effect{effect},
			})
		}
	}

	addSteps(p.Pools.Drained, actions.StepDrain, actions.Failed, actions.Effect{Verb: actions.Drains})
	addSteps(p.Pools.Depooled, actions.StepDepool, actions.Failed, actions.Effect{Verb: actions.Drains, Manner: actions.ByCommand})
	addSteps(p.Pools.Repooled, "", actions.Succeeded, actions.Effect{Verb: actions.PutsBack, Manner: actions.ByCommand})
	return run
}
