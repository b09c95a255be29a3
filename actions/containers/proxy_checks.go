package containers

import (
	"context"
	"errors"
	"slices"
	"sync"

	"ringside/actions"
	"ringside/actions/containers/proxies"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

const (
	findingUnloadable = "proxy/unloadable"
	findingBehind     = "dependents/behind"
)

// addExaminations has each proxy examined at most once, and only if a plan asks.
func addExaminations(ctx context.Context, reaches map[string]reach, around []proxies.Proxy, containers []*docker.Container) {
	for _, p := range around {
		examine := sync.OnceValue(func() proxies.Examination { return p.Examine(ctx) })
		for _, c := range containers {
			if r := reaches[c.ID]; c.State == docker.Running && (p.ID == c.ID || proxies.CanName(p.Container, c)) {
				r.proxies = append(r.proxies, examine)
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
			found = append(found, actions.NewFinding(findingUnloadable, actions.Warn, subject, "would not start again, since it cannot load its configuration: "+x.Refusal))
		case x.Refusal != "":
			found = append(found, actions.NewFinding(findingUnloadable, actions.Warn, subject,
				"may get a new address that "+x.Name+" cannot follow, since that cannot load its configuration: "+x.Refusal))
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
			found = append(found, reach{proxies: []func() proxies.Examination{examine}}.judgeProxies(c, nil)...)
		}
	}
	return found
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
