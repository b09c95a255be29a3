package containers

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/containers/remains"
	"ringside/actions/guards"
	"ringside/actions/identity"
	"ringside/actions/impact"
	"ringside/actions/present"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// Guards returns the checks for container plans.
func Guards(engines Engines) []actions.Guard {
	return []actions.Guard{
		{Name: "dependents", Check: dependents},
		{Name: "hold", Check: successors, Asked: actions.BeforeLocks | actions.AfterLocks},
		{Name: "lock", Check: beingRecreated, Asked: actions.BeforeLocks | actions.AfterLocks},
		remains.Guard(engines),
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
		if facts := present.Engine(env.Fleet, env.State(), t.Scope).Facts; facts != nil { // the other guards report an unread engine
			for _, c := range facts.Containers {
				byName := c.Name == t.Name || c.Name == stagedName(t.Name, t.ID)
				byLabel := standsFor(c, t.ID) || strings.HasPrefix(c.Labels[labelReplaces], fmt.Sprintf("%.12s", t.ID))
				if c.ID != t.ID && (byName || byLabel) {
					made = append(made, impact.ContainerTarget(c))
				}
			}
		}
	}
	found := guards.Held(ctx, env, made)
	if env.Ledger != nil {
		locks, _ := env.Ledger.Locks(ctx) // the lock guard reports an error
		for _, t := range made {
			if i := slices.IndexFunc(locks, func(l actions.Lock) bool { return l.Run != p.ID && identity.LockApplies(env, l, t) }); i >= 0 {
				found = append(found, actions.NewFinding("lock/successor", actions.Block, t.String(), fmt.Sprintf("locked by %q: %s; wait for that run", locks[i].Title, locks[i].Holder())))
			}
		}
	}
	if found != nil {
		return actions.Found(found...)
	}
	return actions.DoesNotApply
}

// beingRecreated blocks a plan on a container that a running recreate has made. That run's lock is on
// the old container, after which the two are named.
func beingRecreated(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	var out []actions.Finding
	for _, t := range p.Targets {
		if t.Kind != fleet.KindContainer || env.Ledger == nil {
			continue
		}
		facts := present.Engine(env.Fleet, env.State(), t.Scope).Facts
		if facts == nil {
			continue // the other guards report an unread engine
		}
		for _, old := range facts.Containers {
			if old.Name != docker.KeptName(t.Name, old.ID) && t.Name != stagedName(old.Name, old.ID) {
				continue
			}
			locks, _ := env.Ledger.Locks(ctx) // the lock guard reports an error
			if i := slices.IndexFunc(locks, func(l actions.Lock) bool {
				return l.Run != p.ID && identity.LockApplies(env, l, impact.ContainerTarget(old))
			}); i >= 0 {
				out = append(out, actions.NewFinding("lock/recreating", actions.Block, t.String(), "is still being recreated by "+locks[i].Holder()+"; wait for that run"))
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
}

// dependents reports running services in the same Compose project that depend on a target
// and are not part of the plan, and the containers that link to a target or share its namespaces.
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
	out, at := impact.EnginesUnseen(env, "dependents", impact.EnginesOf(targets))
	for _, facts := range watch.Latest[*docker.Facts](env.State()) {
		for _, c := range facts.Containers { // what a recreate has made is part of its plan
			if slices.ContainsFunc(replaced, func(t fleet.Target) bool { return t.Scope == c.Engine && t.Name == c.Name }) {
				planned[c.ID], manners[c.ID] = true, actions.ByReplacement
			}
		}

		told := map[string]bool{}
		for _, c := range facts.Containers {
			how := interruption{manner: manners[c.ID], undo: p.Undo}
			if planned[c.ID] {
				out = slices.Concat(out, guests(how, facts, c, planned), linkers(how, facts, c, planned))
			}
			if !planned[c.ID] || c.Project == "" || c.Service == "" || told[c.Project+"/"+c.Service] {
				continue
			}
			told[c.Project+"/"+c.Service] = true
			users, others := around(facts, c, planned)
			if len(users) == 0 {
				continue
			}
			f := actions.Finding{Guard: "dependents", Level: actions.Warn, Subject: facts.Engine + "/" + c.Name}
			f.About, f.Affects = []string{facts.Engine + "/" + c.Project + "/" + c.Service}, users
			who := fmt.Sprintf("%s is needed by %s in project %s", c.Service, strings.Join(users, ", "), c.Project)
			if f.Text = fmt.Sprintf("%s, which stays up while this container %s: include it, or expect errors", who, impact.MannerText(how.manner)); others > 0 {
				f.Level, f.Text = actions.Note, fmt.Sprintf("%s; still running after this: %d", who, others)
			}
			out = append(out, f)
		}
	}
	return actions.Found(out...).Or("dependents/none", "no other container depends on them", at)
}

// around returns the running services in c's project that depend on c's service, and the
// number of other running containers of that service. It ignores containers that are part
// of the plan.
func around(facts *docker.Facts, c *docker.Container, planned map[string]bool) (users []string, others int) {
	for _, o := range facts.Containers {
		if planned[o.ID] || o.Project != c.Project || o.State != docker.Running {
			continue
		}
		when, depends := o.DependsOn()[c.Service]
		switch {
		case o.Service == c.Service:
			others++
		case depends && when != docker.WhenCompleted && !slices.Contains(users, o.Service):
			users = append(users, o.Service)
		}
	}
	slices.Sort(users)
	return users, others
}
