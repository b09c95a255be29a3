package containers

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/containers/carryover"
	"ringside/actions/planning/guards"
	"ringside/actions/planning/impact"
	"ringside/actions/planning/livestate"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// Guards returns the checks for container plans.
func Guards(engines Engines) []actions.Guard {
	return []actions.Guard{
		{Name: "dependents", Check: dependents},
		{Name: "hold", Check: successors, Asked: actions.BeforeLocks | actions.AfterLocks},
		{Name: "lock", Check: beingRecreated, Asked: actions.BeforeLocks | actions.AfterLocks},
		podmanGuard(engines),
		storesGuard(engines),
		proxiesGuard(engines),
		carryover.Guard(engines),
	}
}

// successors checks the holds and locks on the containers that a recorded recreate has made. They have other
// IDs than its targets, and the run stops and removes them on its way back.
func successors(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	replaced := actions.TargetsOf(p.EffectsAhead(), replacesContainer)
	if replaced == nil || !p.Continues() {
		return actions.DoesNotApply
	}

	var made []fleet.Target
	for _, t := range replaced {
		if facts := livestate.Engine(env.Fleet, env.State(), t.Scope).Facts; facts != nil { // the other guards report an unread engine
			for _, c := range facts.Containers {
				byName := c.Name == t.Name || c.Name == stagedName(t.Name, t.ID)
				byLabel := standsFor(c, t.ID) || strings.HasPrefix(c.Labels[labelReplaces], fmt.Sprintf("%.12s", t.ID))
				if c.ID != t.ID && (byName || byLabel) {
					made = append(made, c.Target())
				}
			}
		}
	}
	found := guards.Held(ctx, env, made)
	for _, t := range made {
		if l, isLocked := guards.LockOn(ctx, env, p, t); isLocked {
			found = append(found, actions.NewFinding("lock/successor", actions.Block, t.String(), fmt.Sprintf("locked by %q: %s; wait for that run", l.Title, l.Holder())))
		}
	}
	return actions.FoundIfAny(found)
}

// beingRecreated blocks a plan on a container that a running recreate has made. That run's lock is on
// the old container, after which the two are named.
func beingRecreated(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	var out []actions.Finding
	for _, t := range p.Targets {
		if t.Kind != fleet.KindContainer || env.Ledger == nil {
			continue
		}
		facts := livestate.Engine(env.Fleet, env.State(), t.Scope).Facts
		if facts == nil {
			continue // the other guards report an unread engine
		}
		for _, old := range facts.Containers {
			if old.Name != docker.KeptName(t.Name, old.ID) && t.Name != stagedName(old.Name, old.ID) {
				continue
			}
			if l, isLocked := guards.LockOn(ctx, env, p, old.Target()); isLocked {
				out = append(out, actions.NewFinding("lock/recreating", actions.Block, t.String(), "is still being recreated by "+l.Holder()+"; wait for that run"))
			}
		}
	}
	if out == nil {
		return actions.DoesNotApply
	}
	return actions.Found(out...)
}

// interruption is how a plan takes its containers down.
type interruption struct {
	manner actions.Manner
	undo   bool
	alone  bool // the plan replaces a part of a service, and can include nothing else

	isUpdate bool // it includes all dependents that must stop
}

// dependents reports the containers and sites that need a target, and are not part of the plan.
func dependents(_ context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	ahead := interruptions(p.EffectsAhead())
	if len(ahead) == 0 {
		return actions.DoesNotApply
	}
	planned, manners := map[string]bool{}, map[string]actions.Manner{}
	for _, e := range slices.Concat(interruptions(p.EffectsBehind()), ahead) {
		planned[e.Target.ID] = true
		manners[e.Target.ID] = e.Manner
	}

	targets := actions.TargetsOf(ahead, actions.Effect.Interrupts)
	replaced := actions.TargetsOf(slices.Concat(p.EffectsBehind(), ahead), replacesContainer)
	isForService := slices.ContainsFunc(p.EffectsAhead(), func(e actions.Effect) bool { return e.Is(actions.Changes, fleet.KindService) })
	out, at := impact.EnginesUnseen(env, "dependents", impact.EnginesOf(targets))
	evidence := "no dependency, variable, route or service there refers to them; files were not read"
	for _, facts := range watch.Latest[*docker.Facts](env.State()) {
		for _, c := range facts.Containers { // what a recreate has made is part of its plan
			if slices.ContainsFunc(replaced, func(t fleet.Target) bool { return t.Scope == c.Engine && t.Name == c.Name }) {
				planned[c.ID], manners[c.ID] = true, actions.ByReplacement
			}
		}

		on := neighbourhood{Picture: sharing.Of(facts), fleet: cmp.Or(env.Fleet, &fleet.Fleet{}), planned: planned}
		told := map[string]bool{} // once for all replicas
		for _, c := range on.Where(func(c *docker.Container) bool { return planned[c.ID] }) {
			how := interruption{manner: manners[c.ID], undo: p.Undo, alone: isForService, isUpdate: p.Kind == RecreateID || p.Kind == rollbackID}
			out = slices.Concat(out, guests(how, facts, c, planned), linkers(how, facts, c, planned))
			if !told[serviceOf(c)] {
				out = append(out, on.judge(how, c)...)
			}
			told[serviceOf(c)] = true
		}
		if len(told) > 0 && slices.ContainsFunc(facts.Containers, func(c *docker.Container) bool { return lives(c) && !c.Known }) {
			evidence = "no dependency, route or service there refers to them; variables and files were not read"
		}
	}
	if actions.HasFinding(p.Findings, findingBehind) {
		return actions.FoundIfAny(out)
	}
	return actions.Found(out...).Or("dependents/none", evidence, at)
}
