package containers

import (
	"context"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
)

// judgeStarts warns of each container that a start or restart would run, although it is not meant to
// run now: a job, or a part of a release that is not live.
func judgeStarts(starting []*docker.Container, standings deployed.Standings) (found []actions.Finding) {
	for _, c := range starting {
		subject := c.Target().String()
		standing := standings[c.ID]
		switch {
		case sharing.IsJob(c) && standing.IsOutOfService():
			found = append(found, actions.NewFinding("state/job", actions.Warn, subject, "is a job of a release that is not live; this runs its command, which may change the live data"))
		case sharing.IsJob(c):
			found = append(found, actions.NewFinding("state/job", actions.Warn, subject, describeJobStart(c)))
		case standing.IsOutOfService():
			found = append(found, actions.NewFinding("state/not-live", actions.Warn, subject, describeIdleStart(c)))
		case standing == deployed.StandsUnknown:
			found = append(found, actions.NotChecked("state/live-unknown", subject, "cannot tell whether its release is live"))
		}
	}
	return found
}

func describeJobStart(c *docker.Container) string {
	switch {
	case c.State == docker.Created:
		return "is a job that has never run; this runs its command"
	case lives(c):
		return "is a job; this interrupts it, and runs its command again"
	}
	return "is a job that has " + describe(c) + "; this runs its command again"
}

func describeIdleStart(c *docker.Container) string {
	text := "belongs to " + c.Labels[fleet.LabelService] + " " + deployed.ReleaseOf(c).Name() + ", which is not live"
	switch fleet.RoleKind(c.Labels[fleet.LabelRoleKind]) {
	case fleet.Singleton:
		return text + "; this singleton would work beside the live release's"
	case fleet.Worker:
		return text + "; this worker would take work from the live release"
	}
	return text + "; it gets no users, but its code runs on the live data"
}

// readStandings reads the services that the containers belong to.
func readStandings(ctx context.Context, env *actions.Env, engines Engines, containers []*docker.Container) deployed.Standings {
	world, hasProxies := engines.(services.World)
	if !hasProxies {
		return nil
	}

	var states []deployed.Service
	isRead := map[string]bool{}
	for _, c := range containers {
		name := c.Labels[fleet.LabelService]
		if s, err := services.Find(env, fleet.Target{Name: name}); err == nil && !isRead[name] {
			isRead[name] = true
			states = append(states, services.Look(ctx, world, s))
		}
	}
	return deployed.StandingsOf(states...)
}
