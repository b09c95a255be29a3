package servicerules

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// downProblem reports a live colour that is not up, and the shortest way to serve its users again.
func downProblem(s *deployed.Service, why string) problem.Problem {
	p := problem.Problem{
		ID:       problem.ServiceDown.Of(s.Name),
		Severity: problem.Critical,
		System:   "services",
		Subject:  s.Target(),
		Text:     fmt.Sprintf("%s is live but unhealthy: %s", s.Live, why),
		Why:      "reported by its containers",
	}

	var looping, paused, failing []fleet.Target
	var isRemoved bool
	var pauser string
	for _, engine := range s.Colour(s.Live).Engines {
		if engine.Behind {
			continue
		}

		isRemoved = isRemoved || (engine.Container == nil && engine.Record != nil)

		for _, c := range engine.Web() {
			switch {
			case c.State == docker.Restarting:
				looping = append(looping, c.Target())
			case c.State == docker.Paused:
				paused = append(paused, c.Target())
				pauser = cmp.Or(pauser, describePauser(s, c))
			case c.State != docker.Running, c.Health == docker.Unhealthy:
				failing = append(failing, c.Target())
			}
		}
	}

	idle := s.Colour(s.Live.Other())
	switch idleIsUp, _ := idle.Up(); {
	case pauser != "":
		p.Text = fmt.Sprintf("%s is live but paused%s", s.Live, pauser)
		p.Advise("if that backup has stopped, run %s", advice.Action("container.unpause", paused...))
	case idleIsUp && idle.Failed == "":
		p.Advise("swap to the idle colour, which is healthy: %s", advice.Action("service.swap", s.Target()))
	case isRemoved:
		p.Advise("deploy it again: %s", deployed.CatchUp(s.Service))
	case looping != nil:
		p.Advise("see why it exits: %s", advice.Command("containers logs", looping[0].String()))
	case paused != nil:
		p.Advise("run %s", advice.Action("container.unpause", paused...))
	case failing != nil:
		p.Advise("read its log, or run %s", advice.Action("container.restart", failing...))
	default:
		p.Do = "wait if it is starting; otherwise deploy a release"
	}
	return p
}

// findUnserved reports a live colour whose containers run, while a proxy has no server to send its users to.
func findUnserved(s *deployed.Service) []problem.Problem {
	var proxies []string
	var side traffic.Side
	for _, proxy := range s.Proxies {
		if live := proxy.View.Side(s.Live); proxy.Err == nil && len(live.Servers) > 0 && !slices.ContainsFunc(live.Servers, deployed.TakesUsers) {
			proxies = append(proxies, proxy.Name)
			side = live
		}
	}

	if proxies == nil {
		return nil
	}

	_, why := side.Ready()
	p := problem.Problem{
		ID:       problem.ServiceUnserved.Of(s.Name),
		Severity: problem.Critical,
		System:   "services",
		Subject:  s.Target(),
		Text:     fmt.Sprintf("users get errors: %s has no ready server in proxy %s", s.Live, strings.Join(proxies, ", ")),
		Why:      cmp.Or(why, "its servers have the weight 0"),
	}

	isDown := func(server traffic.Server) bool { return server.State == traffic.Down }
	switch idleIsReady, _ := s.Ready(s.Live.Other()); {
	case !slices.ContainsFunc(side.Servers, isDown):
		p.Do = "somebody disabled its servers: enable one in the proxy"
	case idleIsReady:
		p.Advise("swap to the idle colour, which is healthy: %s", advice.Action("service.swap", s.Target()))
	case s.Colour(s.Live).Group() != nil:
		p.Advise("see why its health page fails: %s", advice.Command("instances logs", s.Colour(s.Live).Replicas()[0].String()))
	default:
		p.Advise("see why its health page fails: %s", advice.Command("services logs", s.Name))
	}
	return []problem.Problem{p}
}
