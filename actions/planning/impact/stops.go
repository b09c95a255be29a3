package impact

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/ssh/survey"
	"ringside/backends/traffic"
)

// Stop is something that is meant to run, and that somebody has stopped. Nothing tells a wise stop from
// a mistaken one, so it is no problem.
type Stop struct {
	Target fleet.Target // a unit, a container, or the service of a server in a proxy
	Host   string       // "" if unknown
	State  string       // "stopped", "paused", …
	Since  time.Time    // zero if unknown

	Advice  *advice.Advice // the command that starts it, or nil
	Page    string         // how to be paged for it
	Dismiss string         // how to tell its host that the stop is intended
}

// FindStops returns the stops that the latest readings show, newest first.
func (m *DockerMemo) FindStops(w World, now time.Time) (stops []Stop) {
	for i := range w.Fleet.Hosts {
		if h := &w.Fleet.Hosts[i]; h.SSH != nil {
			stops = append(stops, findStoppedUnits(w, h)...)
		}
	}

	for _, e := range w.Fleet.Engines {
		entry, _ := w.State.Entry("docker/" + e.Name)
		facts, isRead := entry.Facts.(*docker.Facts)
		if !isRead || entry.Err != nil {
			continue
		}

		host := sync.OnceValue(func() string { return HostOf(w.Fleet, EngineTarget(e)) })
		for _, c := range m.findSuspects(facts) {
			if isStoppedByHand(c, now) {
				stops = append(stops, describeStoppedContainer(c, host()))
			}
		}
	}

	for i := range w.Services {
		stops = append(stops, findServersTakenOut(&w.Services[i])...)
	}
	slices.SortStableFunc(stops, func(a, b Stop) int { return b.Since.Compare(a.Since) })
	return stops
}

func findStoppedUnits(w World, h *fleet.Host) (stops []Stop) {
	entry, _ := w.State.Entry(survey.Name + "/" + h.Name)
	facts, isRead := entry.Facts.(*survey.Facts)
	if !isRead || entry.Err != nil {
		return nil
	}

	for _, u := range facts.Inactive.Items {
		if u.IsBroken() {
			continue
		}

		stop := Stop{
			Target:  survey.Unit{Name: u.Name}.Target(*h),
			Host:    h.Name,
			State:   "enabled, but not started",
			Advice:  u.Start(*h),
			Page:    listUnderUnits,
			Dismiss: u.Dismissal(),
		}
		if u.HasRun {
			stop.State, stop.Since = "stopped", entry.At.Add(-u.Ago)
		}
		if u.ByItself {
			stop.State = "stopped by itself"
		}
		stops = append(stops, stop)
	}
	return stops
}

const (
	listUnderUnits     = `list it under "units:"`
	listUnderEndpoints = `its site must be under "endpoints:"`
)

// isManaged reports whether Ringside itself starts and stops c. Its service or sandbox reports on it.
func isManaged(c *docker.Container) bool {
	_, isKept := c.Replaced()
	return isKept || c.IsScratch() || cmp.Or(c.Labels[fleet.LabelService], c.Labels[docker.LabelSandbox]) != ""
}

func isStoppedByHand(c *docker.Container, now time.Time) bool {
	isDown := c.State == docker.Paused || (c.State == docker.Exited && isKeptUp(c))
	if !isDown || isManaged(c) || c.IsOneOff() {
		return false
	}

	_, isProblem := container(c, now)
	return !isProblem
}

func describeStoppedContainer(c *docker.Container, host string) Stop {
	stop := Stop{
		Target:  ContainerTarget(c),
		Host:    host,
		State:   "stopped",
		Since:   c.Finished,
		Advice:  advice.Action("container.start", ContainerTarget(c)),
		Page:    listUnderEndpoints,
		Dismiss: advice.Quote([]string{"docker", "update", "--restart", "no", c.Name}),
	}
	if c.State == docker.Paused {
		stop.State, stop.Since = "paused", time.Time{}
		stop.Advice = advice.Action("container.unpause", stop.Target)
		stop.Dismiss = advice.Quote([]string{"docker", "stop", c.Name}) + " && " + stop.Dismiss
	}
	return stop
}

// findServersTakenOut leaves out a proxy without any ready server, since that is a problem.
func findServersTakenOut(s *Service) (stops []Stop) {
	for _, proxy := range s.Proxies {
		if proxy.View == nil || proxy.Err != nil || s.Live == "" {
			continue
		}

		servers := proxy.View.Side(s.Live).Servers
		if !slices.ContainsFunc(servers, takesUsers) {
			continue
		}
		for _, server := range servers {
			if server.State == traffic.Off || server.State == traffic.Down {
				stops = append(stops, Stop{
					Target:  s.Target(),
					State:   "server " + server.Name + " is " + string(server.State) + " in proxy " + proxy.Name,
					Page:    "list that server's own address under \"endpoints:\"",
					Dismiss: "remove it from the proxy's configuration",
				})
			}
		}
	}
	return stops
}
