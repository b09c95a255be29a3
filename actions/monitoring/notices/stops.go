package notices

import (
	"slices"
	"sync"
	"time"

	"ringside/actions/monitoring/rules/containerrules"
	"ringside/actions/reading/deployed"
	"ringside/backends/base/shellquote"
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
func FindStops(m *containerrules.Memo, w deployed.Picture, now time.Time) (stops []Stop) {
	for i := range w.Fleet.Hosts {
		if h := &w.Fleet.Hosts[i]; h.SSH != nil {
			stops = append(stops, findStoppedUnits(w, h)...)
		}
	}

	for _, e := range w.Fleet.Engines {
		facts, entry := docker.Latest(w.State, e.Name)
		if facts == nil || entry.Err != nil {
			continue
		}

		host := sync.OnceValue(func() string { return w.Fleet.HostOf(e.Target()) })
		for _, c := range m.FindUnsteady(facts) {
			if isStoppedByHand(c, now) {
				stops = append(stops, DescribeStoppedContainer(c, host()))
			}
		}
	}

	for i := range w.Services {
		stops = append(stops, findServersTakenOut(&w.Services[i])...)
	}
	slices.SortStableFunc(stops, func(a, b Stop) int { return b.Since.Compare(a.Since) })
	return stops
}

func findStoppedUnits(w deployed.Picture, h *fleet.Host) (stops []Stop) {
	facts, entry := survey.Latest(w.State, h.Name)
	if facts == nil || entry.Err != nil {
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
			stop.State = "stopped"
			stop.Since = entry.At.Add(-u.Ago)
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
	listUnderEndpoints = `make sure that its site is under "endpoints:"`
)

func isStoppedByHand(c *docker.Container, now time.Time) bool {
	isDown := c.State == docker.Paused || (c.State == docker.Exited && c.IsKeptUp())
	if !isDown || containerrules.IsManaged(c) || c.IsOneOff() {
		return false
	}

	_, isProblem := containerrules.ProblemOf(c, now)
	return !isProblem
}

// DescribeStoppedContainer returns the stop of a container that has exited or is paused.
func DescribeStoppedContainer(c *docker.Container, host string) Stop {
	stop := Stop{
		Target:  c.Target(),
		Host:    host,
		State:   "stopped",
		Since:   c.Finished,
		Advice:  advice.Action("container.start", c.Target()),
		Page:    listUnderEndpoints,
		Dismiss: shellquote.Join("docker", "update", "--restart", "no", c.Name),
	}

	if c.State == docker.Paused {
		stop.State = "paused"
		stop.Since = time.Time{}
		stop.Advice = advice.Action("container.unpause", stop.Target)
		stop.Dismiss = shellquote.Join("docker", "stop", c.Name) + " && " + stop.Dismiss
	}
	return stop
}

// findServersTakenOut leaves out a proxy without any ready server, since that is a problem.
func findServersTakenOut(s *deployed.Service) (stops []Stop) {
	for _, proxy := range s.Proxies {
		if proxy.View == nil || proxy.Err != nil || s.Live == "" {
			continue
		}

		servers := proxy.View.Side(s.Live).Servers
		if !slices.ContainsFunc(servers, deployed.TakesUsers) {
			continue
		}

		for _, server := range servers {
			isOut := server.State == traffic.Off || server.State == traffic.Down
			if isOut && server.Restart == nil { // that of a restart is a problem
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
