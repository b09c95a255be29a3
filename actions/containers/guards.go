package containers

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/containers/remains"
	"ringside/actions/impact"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// Guards returns the checks for container plans.
func Guards(engines Engines) []actions.Guard {
	return []actions.Guard{{Name: "dependents", Check: dependents}, {Name: "services", Check: colours, Strict: []string{"services"}}, {Name: "hold", Check: successors}, {Name: "lock", Check: beingRecreated},
		remains.Guard(engines)}
}

// colours reports the services whose users would be affected by losing the targets.
func colours(_ context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	effect, ok := effectOf(p)
	if !ok || env.Fleet == nil || len(env.Fleet.Services) == 0 {
		return actions.DoesNotApply
	}
	planned := map[string]bool{}
	for _, t := range p.Targets {
		planned[t.ID] = true
	}
	unseen, at := impact.EnginesUnseen(env, "services", enginesOf(p))
	a := actions.Found(append(unseen, impact.GuardAnswer(impact.LiveLoss(impact.Services(env.Fleet, env.State()), planned, effect), nil).Findings...)...)
	for i, f := range a.Findings {
		if p.Kind == "container.restart" && f.Level == actions.Block {
			a.Findings[i].Level = actions.Warn // the outage is temporary
		}
	}
	return a.Or("services/none", "no service runs in these containers", at)
}

// successors checks the holds and locks on the containers that a recorded recreate has made. They have other
// IDs than its targets, and the run stops and removes them on its way back.
func successors(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	if p.Kind != "container.recreate" || len(p.Recorded) == 0 {
		return actions.DoesNotApply
	}
	var made []fleet.Target
	for _, t := range p.Targets {
		entry, _ := env.State().Entry("docker/" + t.Scope)
		if facts, ok := entry.Facts.(*docker.Facts); ok { // the other guards report an unread engine
			for _, c := range facts.Containers {
				if c.ID != t.ID && (c.Name == t.Name || c.Name == stagedName(t.Name, t.ID) || strings.HasPrefix(c.Labels[labelReplaces], fmt.Sprintf("%.12s", t.ID))) {
					made = append(made, impact.ContainerTarget(c))
				}
			}
		}
	}
	found := actions.Held(ctx, env, made)
	if env.Ledger != nil {
		locks, _ := env.Ledger.Locks(ctx) // the lock guard reports an error
		for _, t := range made {
			if i := slices.IndexFunc(locks, func(l actions.Lock) bool { return l.Concerns(env, t) }); i >= 0 {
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
		entry, _ := env.State().Entry("docker/" + t.Scope)
		facts, ok := entry.Facts.(*docker.Facts)
		if !ok {
			continue // the other guards report an unread engine
		}
		for _, old := range facts.Containers {
			if old.Name != docker.KeptName(t.Name, old.ID) && t.Name != stagedName(old.Name, old.ID) {
				continue
			}
			locks, _ := env.Ledger.Locks(ctx) // the lock guard reports an error
			if i := slices.IndexFunc(locks, func(l actions.Lock) bool { return l.Concerns(env, impact.ContainerTarget(old)) }); i >= 0 {
				out = append(out, actions.NewFinding("lock/recreating", actions.Block, t.String(), "is still being recreated by "+locks[i].Holder()+"; wait for that run"))
			}
		}
	}
	if out == nil {
		return actions.DoesNotApply
	}
	return actions.Found(out...)
}

// enginesOf returns the engines of a plan's containers.
func enginesOf(p *actions.Plan) (names []string) {
	for _, t := range p.Targets {
		if !slices.Contains(names, t.Scope) {
			names = append(names, t.Scope)
		}
	}
	return names
}

// takesAway describes how each kind of plan affects a container that others depend on.
var takesAway = map[string]string{
	"container.stop":     "goes down",
	"container.kill":     "goes down",
	"container.remove":   "goes down",
	"container.pause":    "is paused",
	"container.restart":  "restarts",
	"container.recreate": "restarts",
}

// effectOf is like takesAway, but includes the rollbacks that take a container away again.
func effectOf(p *actions.Plan) (string, bool) {
	kind := p.Kind
	if p.Undo {
		kind = cmp.Or(map[string]string{"container.start": "container.stop", "container.unpause": "container.pause"}[kind], kind)
	}
	effect, ok := takesAway[kind]
	return effect, ok
}

// dependents reports running services in the same Compose project that depend on a target
// and are not part of the plan, and the containers that link to a target or share its namespaces.
func dependents(_ context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	effect, ok := effectOf(p)
	if !ok {
		return actions.DoesNotApply
	}
	planned := map[string]bool{}
	for _, t := range p.Targets {
		planned[t.ID] = true
	}
	out, at := impact.EnginesUnseen(env, "dependents", enginesOf(p))
	for _, facts := range watch.Latest[*docker.Facts](env.State()) {
		told := map[string]bool{}
		for _, c := range facts.Containers {
			// The rollback of a recreate also takes away the container that has the name now.
			if planned[c.ID] || p.Undo && p.Kind == "container.recreate" && p.Targets[0].Scope == facts.Engine && p.Targets[0].Name == c.Name {
				out = slices.Concat(out, guests(p, facts, c, planned), linkers(p, facts, c, planned))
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
			who := fmt.Sprintf("%s is needed by %s in project %s", c.Service, strings.Join(users, ", "), c.Project)
			if f.Text = fmt.Sprintf("%s, which stays up while this container %s: include it, or expect errors", who, effect); others > 0 {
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
		switch {
		case planned[o.ID] || o.Project != c.Project || o.State != docker.Running:
		case o.Service == c.Service:
			others++
		case slices.Contains(needs(o.Labels["com.docker.compose.depends_on"]), c.Service) && !slices.Contains(users, o.Service):
			users = append(users, o.Service)
		}
	}
	slices.Sort(users)
	return users, others
}

// needs parses Compose's depends_on label:
// "db:service_started:false,cache:service_healthy:true".
func needs(label string) (services []string) {
	for part := range strings.SplitSeq(label, ",") {
		if name, _, _ := strings.Cut(strings.TrimSpace(part), ":"); name != "" {
			services = append(services, name)
		}
	}
	return services
}
