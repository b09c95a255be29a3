package power

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions/impact"
	"ringside/actions/present"
	"ringside/backends/base/bound"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

// picture is a reading, with what a power action concludes from it.
type picture struct{ present.Picture }

// readSystem logs in to the job's host.
func (j *job) readSystem(ctx context.Context, limit time.Duration) *watch.State {
	ctx, cancel := bound.Silence(ctx, limit)
	defer cancel()
	return present.ReadWithNewLogins(ctx, j.clients.Shell, &watch.State{}, j.seen.Name)
}

// systemOf returns a host's last known facts, and why they are not current.
func systemOf(state *watch.State, host string) (*survey.Facts, error) {
	e, _ := state.Entry(survey.Name + "/" + host)
	facts, _ := e.Facts.(*survey.Facts)
	return facts, e.Err
}

func (p picture) lifeOf(host string) impact.Life {
	return impact.LifeOf(p.Fleet, p.State, p.Clusters, host)
}

// load is one thing that a host carries.
type load struct {
	name    string // "unit nginx"
	trouble string // "" if it works
	vital   bool   // the configuration or the rings expect it there, or it is about to work
}

// loadsOn lists what a host carries, by the last known facts. Causes come before their consequences.
func (p picture) loadsOn(host string) []load {
	return slices.Concat(p.systemLoads(host), p.engineLoads(host), p.serviceLoads(host), p.swiftLoads(host))
}

func unless(works bool, trouble string) string {
	if works {
		return ""
	}
	return trouble
}

func (p picture) systemLoads(host string) (loads []load) {
	facts, err := systemOf(p.State, host)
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

	if !slices.ContainsFunc(p.Fleet.Engines, func(e fleet.Engine) bool { return e.Host == host }) {
		for _, c := range facts.Containers.Items {
			loads = addContainer(loads, &docker.Container{Name: c.Name, State: docker.State(c.State), Health: docker.Health(c.Health), Policy: c.Policy})
		}
	}
	return loads
}

func (p picture) engineLoads(host string) (loads []load) {
	for _, engine := range p.Fleet.Engines {
		if engine.Host != host {
			continue
		}

		reading := present.Engine(p.Fleet, p.State, engine.Name)
		loads = append(loads, load{"engine " + engine.Name, unless(reading.Status == present.Read, "does not answer"), true})
		if reading.Facts != nil {
			for _, c := range reading.Facts.Containers {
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
func (p picture) splitEngines(engines []string, host string) (here, elsewhere []string) {
	for _, name := range engines {
		if e, _ := p.Fleet.Engine(name); e.Host == host {
			here = append(here, name)
		} else {
			elsewhere = append(elsewhere, name)
		}
	}
	return here, elsewhere
}

func (p picture) serviceLoads(host string) (loads []load) {
	for _, s := range p.Services {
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

func (p picture) swiftLoads(host string) (loads []load) {
	for _, c := range p.Clusters {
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
