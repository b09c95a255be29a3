package containers

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"ringside/actions"
	"ringside/actions/containers/proxies"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
	"ringside/backends/webserver"
)

const (
	findingUnloadable = "proxy/unloadable"
	findingBehind     = "dependents/behind"
)

// addExaminations has each proxy examined at most once, and only if a plan asks.
func addExaminations(ctx context.Context, env *actions.Env, reaches map[string]reach, around []proxies.Proxy, containers []*docker.Container) {
	for _, p := range around {
		examine := sync.OnceValue(func() proxies.Examination { return p.Examine(ctx) })
		for _, c := range containers {
			if r := reaches[c.ID]; c.State == docker.Running && (p.ID == c.ID || proxies.CanName(p.Container, c)) {
				relevant := examine
				if p.ID == c.ID {
					relevant = sync.OnceValue(func() proxies.Examination { return examine().AtNextStart(ctx, env.ReadOnly) })
				}
				r.proxies = append(r.proxies, relevant)
				reaches[c.ID] = r
			}
		}
	}
}

// CheckProxies warns if a running container that is to be stopped and started is a proxy that cannot load
// its configuration, or is behind one.
func CheckProxies(ctx context.Context, env *actions.Env, engines Engines, restarted []*docker.Container) (found []actions.Finding, _ error) {
	reaches, err := readReach(ctx, env, engines, restarted)
	for _, c := range restarted {
		found = append(found, reaches[c.ID].judgeProxies(c, restarted)...)
	}
	return found, err
}

// judgeProxies is CheckProxies for one container. started has those that the same plan starts.
func (r reach) judgeProxies(c *docker.Container, started []*docker.Container) (found []actions.Finding) {
	subject := c.Engine + "/" + c.Name
	for _, examine := range r.proxies {
		x := examine()
		isCured := slices.ContainsFunc(started, func(o *docker.Container) bool { return o.State != docker.Running && x.FailsFor(o) })

		switch {
		case !x.MustLoadFor(c), isCured:
		case x.Untested != nil:
			f := actions.NewFinding("proxy/untested", actions.Note, subject, "whether "+x.Name+" can load its configuration is unknown: "+fleet.Reason(x.Untested))
			f.NoMeans = true
			found = append(found, f)
		case x.Refusal != "" && x.ID == c.ID:
			found = append(found, wouldNotStart(x))
		case x.Refusal != "":
			found = append(found, actions.NewFinding(findingUnloadable, actions.Warn, subject,
				"may get a new address, which "+x.Name+" would not use, because it cannot load its configuration: "+x.Refusal))
		}
	}
	return found
}

// judgeStop names the sites that go down with c, and says if it is a proxy that would not come back.
func (r reach) judgeStop(c *docker.Container) (found []actions.Finding) {
	for _, examine := range r.proxies {
		x := examine()
		if sites := x.DescribeSitesOf(c); sites != "" {
			found = append(found, leadingNote(findingBehind, c.Engine+"/"+c.Name, "serves "+sites+", which may be down until this container runs again"))
		}
		if x.ID == c.ID && x.Refusal != "" {
			found = append(found, wouldNotStart(x))
		}
	}
	return found
}

// proxiesGuard tests the proxies that restart with their host or its Docker. It looks only at containers whose
// image or command names one, and an engine that does not answer is left to the other guards.
func proxiesGuard(engines Engines) actions.Guard {
	return actions.Guard{Name: "proxy", Asked: actions.AtPlanning, Check: func(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
		restarts := map[string]bool{}
		for _, e := range p.EffectsAhead() {
			switch t := e.Target; {
			case !e.Restarts(), p.Undo:
			case t.Kind == fleet.KindHost:
				restarts[t.Name] = true
			case t.Kind == fleet.KindUnit && survey.IsEngineUnit(strings.TrimSuffix(t.Name, ".service")):
				restarts[t.Scope] = true
			}
		}
		if len(restarts) == 0 || env.Fleet == nil {
			return actions.DoesNotApply
		}

		specs := env.Fleet.WithEnginesPlaced().Engines
		found := make([][]actions.Finding, len(specs))
		safe.Each("test an engine's proxies", specs, actions.DefaultParallel, func(i int, spec fleet.Engine) {
			e, known := engines.Engine(spec.Name)
			facts, entry := docker.Latest(env.State(), spec.Name)
			if known && restarts[spec.Host] && facts != nil && entry.Err == nil {
				found[i] = judgeReturningProxies(ctx, env, e, sharing.Of(facts))
			}
		})
		return actions.FoundIfAny(slices.Concat(found...))
	}}
}

func judgeReturningProxies(ctx context.Context, env *actions.Env, e *docker.Engine, all sharing.Picture) (found []actions.Finding) {
	servers := all.Where(func(c *docker.Container) bool {
		return c.Policy != docker.NoRestart && webserver.ProgramIn(c.Command, c.Image) != ""
	})
	for _, p := range proxies.Around(ctx, e, sharing.Picture{Containers: servers}, servers) {
		x := p.Examine(ctx).AtNextStart(ctx, env.ReadOnly)
		isCured := slices.ContainsFunc(all.Containers, func(c *docker.Container) bool { return c.StartsAtBoot() && x.FailsFor(c) })
		if x.Refusal != "" && !isCured {
			found = append(found, wouldNotStart(x))
		}
	}
	return found
}

func wouldNotStart(x proxies.Examination) actions.Finding {
	return actions.NewFinding(findingUnloadable, actions.Warn, x.Engine+"/"+x.Name, "would not start again, since it cannot load its configuration: "+x.Refusal)
}

// proxiesStillLoad repeats the plan's test just before a group is touched, which may be hours later.
func (g *groupGate) proxiesStillLoad() actions.Precondition {
	return actions.Precondition{Text: "its proxies can load their configuration", Holds: func(ctx context.Context) error {
		var running []*docker.Container
		for _, m := range g.members {
			c, err := g.e.Get(ctx, m.target().Name)
			if err != nil {
				return err
			}
			if c.State == docker.Running {
				running = append(running, c)
			}
		}

		now := *g.env
		now.State = func() *watch.State { return &watch.State{} }
		found, err := CheckProxies(ctx, &now, g.engines, running)
		if i := slices.IndexFunc(found, func(f actions.Finding) bool { return f.ID() == findingUnloadable }); i >= 0 {
			return errors.New(found[i].Line())
		}
		return err
	}}
}
