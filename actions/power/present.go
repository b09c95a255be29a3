package power

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

// present is one reading of hosts, and of what runs on them.
type present struct {
	fleet    *fleet.Fleet
	state    *watch.State
	clusters []*swift.Overview
	services []impact.Service
}

func newPresent(env *actions.Env, state *watch.State) present {
	f := env.Fleet.WithEnginesPlaced()
	return present{f, state, impact.Clusters(f, state, env.Now()), impact.Services(f, state)}
}

// readPresent reads whatever is not in known.
func readPresent(ctx context.Context, env *actions.Env, targets []fleet.Target, known *watch.State) present {
	if env.Read != nil {
		known = known.With(env.Read(ctx, targets, known))
	}
	return newPresent(env, known)
}

// readSystems logs in to those of the hosts that have an SSH address. Whatever is in earlier stays as
// their last known facts.
func readSystems(ctx context.Context, c Controllers, earlier *watch.State, hosts ...string) *watch.State {
	store := watch.NewStore()
	var wg safe.Group
	for _, host := range hosts {
		shell, ok := c.Shell(host)
		if !ok {
			continue
		}

		r := fleet.Reading{Source: survey.Name + "/" + host, At: time.Now()}
		if e, _ := earlier.Entry(r.Source); e.Facts != nil {
			store.Put(fleet.Reading{Source: r.Source, At: e.At, Facts: e.Facts})
		}
		wg.Go("read "+host, func() {
			facts, err := shell.Facts(ctx, survey.Detail{Containers: true, NewLogin: true})
			if r.Err = err; err == nil {
				r.Facts = facts
			}
			store.Put(r)
		})
	}
	wg.Wait()
	return store.State()
}

// readSystem logs in to the job's host.
func (j *job) readSystem(ctx context.Context, limit time.Duration) *watch.State {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return readSystems(ctx, j.clients, &watch.State{}, j.seen.Name)
}

// systemOf returns a host's last known facts, and why they are not current.
func systemOf(state *watch.State, host string) (*survey.Facts, error) {
	e, _ := state.Entry(survey.Name + "/" + host)
	facts, _ := e.Facts.(*survey.Facts)
	return facts, e.Err
}

func (p present) lifeOf(host string) impact.Life {
	return impact.LifeOf(p.fleet, p.state, p.clusters, host)
}

// load is one thing that a host carries.
type load struct {
	name    string // "unit nginx"
	trouble string // "" if it works
	vital   bool   // the configuration or the rings expect it there, or it is about to work
}

// loadsOn lists what a host carries, by the last known facts. Causes come before their consequences.
func (p present) loadsOn(host string) []load {
	return slices.Concat(p.systemLoads(host), p.engineLoads(host), p.serviceLoads(host), p.swiftLoads(host))
}

func unless(works bool, trouble string) string {
	if works {
		return ""
	}
	return trouble
}

func (p present) systemLoads(host string) (loads []load) {
	facts, err := systemOf(p.state, host)
	if facts != nil || impact.IsSSHSilent(err) || impact.IsLoginRefused(err) {
		loads = append(loads, load{"SSH", unless(!impact.IsSSHSilent(err), "does not answer"), true})
	}
	if facts == nil {
		return loads
	}

	for _, u := range facts.Units {
		loads = append(loads, load{"unit " + u.Name, unless(u.Life() != 0, "is "+u.Status()), true})
	}
	for _, s := range facts.Services.Items {
		starting := s.Queued || s.Active == "activating"
		isDaemon := s.Listed == "" && s.AtBoot && s.Nature == survey.Daemon
		hasFailed := s.Active == "failed" && !s.FailedBefore
		if isDaemon && (s.Up() || starting || hasFailed) {
			loads = append(loads, load{"unit " + s.Name, unless(s.Up(), "is "+s.Active), starting})
		}
	}

	if !slices.ContainsFunc(p.fleet.Engines, func(e fleet.Engine) bool { return e.Host == host }) {
		for _, c := range facts.Containers.Items {
			loads = addContainer(loads, &docker.Container{Name: c.Name, State: docker.State(c.State), Health: docker.Health(c.Health), Policy: c.Policy})
		}
	}
	return loads
}

func (p present) engineLoads(host string) (loads []load) {
	for _, engine := range p.fleet.Engines {
		if engine.Host != host {
			continue
		}

		e, _ := p.state.Entry("docker/" + engine.Name)
		facts, _ := e.Facts.(*docker.Facts)
		loads = append(loads, load{"engine " + engine.Name, unless(facts != nil && e.Err == nil, "does not answer"), true})
		if facts != nil {
			for _, c := range facts.Containers {
				loads = addContainer(loads, c)
			}
		}
	}
	return loads
}

// addContainer adds a container if its engine starts it after a boot.
func addContainer(loads []load, c *docker.Container) []load {
	name := "container " + c.Name
	stoppedByHand := c.Policy == "unless-stopped" && c.State == docker.Exited

	switch {
	case c.Policy != "always" && c.Policy != "unless-stopped", stoppedByHand:
		return loads
	case c.State != docker.Running:
		return append(loads, load{name, "is " + string(c.State), false})
	}
	healthy := c.Health != docker.Starting && c.Health != docker.Unhealthy
	return append(loads, load{name, unless(healthy, "is "+string(c.Health)), c.Health == docker.Starting})
}

// splitEngines sorts engines into those on a host and the others.
func (p present) splitEngines(engines []string, host string) (here, elsewhere []string) {
	for _, name := range engines {
		if e, _ := p.fleet.Engine(name); e.Host == host {
			here = append(here, name)
		} else {
			elsewhere = append(elsewhere, name)
		}
	}
	return here, elsewhere
}

func (p present) serviceLoads(host string) (loads []load) {
	for _, s := range p.services {
		for i, proxy := range s.Proxies {
			if s.Traffic[i].SSH == host {
				loads = append(loads, load{"proxy " + proxy.Name, unless(proxy.View != nil, "does not answer"), true})
			}
		}
		if s.Live == "" {
			continue
		}

		live := s.Colour(s.Live)
		for _, e := range live.Engines {
			if here, _ := p.splitEngines([]string{e.Engine}, host); here != nil && e.Container != nil {
				loads = append(loads, load{"service " + s.Name, unless(slices.Contains(live.Serving(), e.Engine), "has no healthy live copy there"), true})
			}
		}
	}
	return loads
}

func (p present) swiftLoads(host string) (loads []load) {
	for _, c := range p.clusters {
		for _, n := range c.NodesOf(host) {
			loads = append(loads, load{"Swift", unless(n.State == swift.Up, "does not answer"), true})
			if n.State != swift.Up {
				continue
			}
			for _, server := range n.Dead() {
				loads = append(loads, load{"Swift's " + server.String(), "does not answer", true})
			}
			for _, d := range n.Devices {
				loads = append(loads, load{"disk " + d.Label(), unless(d.State == swift.DeviceOK, fmt.Sprint("is ", d.State)), false})
			}
		}
	}
	return loads
}
