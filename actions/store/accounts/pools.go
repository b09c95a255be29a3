package accounts

import (
	"context"
	"maps"
	"slices"
	"sync"

	"ringside/actions"
	"ringside/actions/reading/identity"
	"ringside/backends/fleet"
)

// poolChanges names the hosts that a run has left out of their load balancers, or has put back.
type poolChanges struct {
	Drained  actions.Keys `json:"drained,omitempty"`
	Depooled actions.Keys `json:"depooled,omitempty"`
	Repooled actions.Keys `json:"repooled,omitempty"`

	// Leaving are those of Drained and Depooled whose step has only begun. It may be waiting for its turn.
	Leaving actions.Keys `json:"leaving,omitempty"`
	// Peers are all hosts that the run was to take out. Without roles, nothing else shows their pool.
	Peers actions.Keys `json:"peers,omitempty"`
}

// findPoolChanges returns what stands if the run ends now, or nil if that is nothing.
func findPoolChanges(env *actions.Env, run actions.RunRecord) *poolChanges {
	run.Alive = true
	isOut := map[fleet.Target]bool{}
	for _, l := range actions.LeftBy(&run) {
		isOut[l.Target] = l.IsOutOfPool()
	}

	run.Alive = false
	var drained, depooled, leaving []fleet.Target
	for _, l := range actions.LeftByRuns([]actions.RunRecord{run}) {
		if l.IsOutOfPool() && !isOut[l.Target] {
			leaving = append(leaving, l.Target)
		}
		if l.Drained {
			drained = append(drained, l.Target)
		}
		if l.Depooled {
			depooled = append(depooled, l.Target)
		}
	}

	var peers []fleet.Target
	if len(drained)+len(depooled) > 0 {
		for _, s := range run.Steps {
			peers = append(peers, actions.TargetsOf(s.Effects, func(e actions.Effect) bool { return e.Verb == actions.Drains })...)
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
		Leaving:  identity.KeysOf(env, leaving...),
		Peers:    identity.KeysOf(env, peers...),
	}
}

func changesPool(s actions.StepRecord) bool {
	return s.Acted && slices.ContainsFunc(s.Effects, func(e actions.Effect) bool { return e.Verb == actions.Drains || e.Verb == actions.PutsBack })
}

// tellPoolChanges posts an end without an outcome, since a run that is killed cannot post its own.
func (l *Ledger) tellPoolChanges(ctx context.Context, id string) {
	run, err := l.Ledger.Run(ctx, id)
	if err == nil {
		err = l.postEnd(ctx, describeEnd(l.env(), run, run.Locked()))
	}
	l.failed(err)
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
	active, _ := l.board.all(ctx)

	known := sync.OnceValue(func() []identifiedHost { return identifyHosts(l.env()) })
	for _, p := range past {
		if p.Pools == nil {
			continue
		}
		if _, err := l.Ledger.Run(ctx, p.Run); err != nil {
			run := p.asPoolRun(known())
			run.Alive = slices.ContainsFunc(active, func(o post) bool { return o.Run == p.Run })
			runs = append(runs, run)
		}
	}
	return runs
}

type identifiedHost struct {
	target fleet.Target
	keys   actions.Keys
}

func identifyHosts(env *actions.Env) (hosts []identifiedHost) {
	if env.Fleet == nil {
		return nil
	}

	for _, h := range env.Fleet.Hosts {
		t := fleet.Target{Kind: fleet.KindHost, Name: h.Name, Site: h.Site, Environment: h.Environment}
		hosts = append(hosts, identifiedHost{t, identity.KeysOf(env, t)})
	}
	return hosts
}

// asPoolRun returns a run with just the steps that actions.LeftByRuns and its guard look for.
func (p post) asPoolRun(known []identifiedHost) actions.RunRecord {
	run := actions.RunRecord{ID: p.Run, Title: p.Text, Actor: p.lock().Actor, Status: actions.Failed, Created: p.Since, IsPoolChange: true}

	leaving := actions.Keys(slices.Sorted(slices.Values(p.Pools.Leaving)))
	addSteps := func(hosts actions.Keys, key string, status actions.Status, effect actions.Effect) {
		hosts = slices.Sorted(slices.Values(hosts))
		for _, h := range known {
			effect.Target = h.target
			if !hosts.Meet(h.keys) {
				continue
			}

			status := status
			if status == actions.Failed && leaving.Meet(h.keys) {
				status = actions.Running
			}

			run.Targets = append(run.Targets, effect.Target)
			run.Steps = append(run.Steps, actions.StepRecord{
				Key:     key,
				Target:  effect.Target,
				Status:  status,
				Acted:   status != actions.Pending,
				Started: p.Since,
				Ended:   p.Since,
				Effects: []actions.Effect{effect},
			})
		}
	}

	addSteps(p.Pools.Drained, actions.StepDrain, actions.Failed, actions.Effect{Verb: actions.Drains})
	addSteps(p.Pools.Depooled, actions.StepDepool, actions.Failed, actions.Effect{Verb: actions.Drains, Manner: actions.ByCommand})
	addSteps(p.Pools.Peers, "", actions.Pending, actions.Effect{Verb: actions.Drains})
	addSteps(p.Pools.Repooled, "", actions.Succeeded, actions.Effect{Verb: actions.PutsBack, Manner: actions.ByCommand})
	return run
}
