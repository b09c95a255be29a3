package impact

import (
	"fmt"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// downProblem reports a live colour that is not up, and the shortest way to serve its users again.
func downProblem(s *Service, why string) Problem {
	p := Problem{ID: "service/up/" + s.Name, Severity: Critical, System: "services", Subject: s.Target(),
		Text: fmt.Sprintf("%s is live but unhealthy: %s", s.Live, why), Why: "reported by its containers"}

	var looping, paused, failing []fleet.Target
	var isRemoved bool
	for _, engine := range s.Colour(s.Live).Engines {
		if engine.Behind {
			continue
		}
		isRemoved = isRemoved || engine.Container == nil && engine.Record != nil

		for _, c := range engine.Web() {
			switch {
			case c.State == docker.Restarting:
				looping = append(looping, ContainerTarget(c))
			case c.State == docker.Paused:
				paused = append(paused, ContainerTarget(c))
			case c.State != docker.Running, c.Health == docker.Unhealthy:
				failing = append(failing, ContainerTarget(c))
			}
		}
	}

	idle := s.Colour(s.Live.Other())
	switch idleIsUp, _ := idle.Up(); {
	case idleIsUp && idle.Failed == "":
		p.Advise("swap to the idle colour, which is healthy: %s", advice.Action("service.swap", s.Target()))
	case isRemoved:
		p.Advise("deploy it again: %s", CatchUp(s.Service))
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
