package health

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/bound"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/webserver"
)

// engineLimit is the timeout for reading an engine.
const engineLimit = 10 * time.Second

// listEngine returns all containers, with the details of the chosen ones and their neighbours.
func (c Comparer) listEngine(ctx context.Context, name string, chosen func(*docker.Container) bool, s *snapshot) []*docker.Container {
	e, configured := c.Engines.Engine(name)
	if !configured {
		return nil
	}

	ctx, cancel := bound.Silence(ctx, engineLimit)
	defer cancel()
	all, err := e.ListAround(ctx, "[health]", func(all []*docker.Container) []*docker.Container { return withNeighbours(all, chosen) })
	if err != nil {
		s.addAnswer(kindAccess, "engine "+name, false, "fails: "+fleet.Reason(err))
		s.Unknown = append(s.Unknown, "the containers of "+name+", since it did not answer")
		return nil
	}

	s.addAnswer(kindAccess, "engine "+name, true, "")
	s.markRead(kindContainer)
	return all
}

// readEngines reads the containers that a plan on containers or a service may disturb. The others
// on those engines are other people's business.
func (c Comparer) readEngines(ctx context.Context, f *fleet.Fleet, want *expectation, s *snapshot) {
	if want.place.Kind == fleet.KindEngine {
		c.readAroundContainers(ctx, f, want, s)
	} else {
		c.readAroundService(ctx, f, want, s)
	}
}

// readAroundContainers reads the plan's containers on one engine, and their neighbours.
func (c Comparer) readAroundContainers(ctx context.Context, f *fleet.Fleet, want *expectation, s *snapshot) {
	if want.FindsSupervised {
		engine, _ := f.WithEnginesPlaced().Engine(want.place.Name)
		s.front = engine.Host
	}

	wasWatched := func(c *docker.Container) bool { return want.before.Components[kindContainer+" "+c.Name].Name != "" }
	all := c.listEngine(ctx, want.place.Name, func(c *docker.Container) bool { return want.isTarget(c) || wasWatched(c) }, s)
	for _, container := range withNeighbours(all, want.isTarget) {
		s.add(containerComponent(container))
		if want.FindsSupervised {
			container = c.withServerCommand(ctx, container)
		}
		s.containers = append(s.containers, container)
	}
	for _, container := range all { // those whose tie to a target has gone with it
		if wasWatched(container) {
			s.add(containerComponent(container))
		}
	}
}

// readAroundService reads only the neighbours of a service's containers, and lets them stop. Its gate and
// watch judge its own containers and engines, and it may replace others.
func (c Comparer) readAroundService(ctx context.Context, f *fleet.Fleet, want *expectation, s *snapshot) {
	service, _ := f.Service(want.place.Name)
	isOwn := func(c *docker.Container) bool { return c.Labels[fleet.LabelService] == service.Name }
	for _, engine := range service.Engines {
		all := c.listEngine(ctx, engine, isOwn, s)
		neighbours := slices.DeleteFunc(withNeighbours(all, isOwn), isOwn)
		for _, container := range neighbours {
			part := containerComponent(container)
			part.Name = engine + "/" + part.Name
			if part.Lifetime == always || part.Lifetime == untilBoot {
				part.Lifetime = onDemand
			}
			s.add(part)
		}
		delete(s.Components, kindAccess+" engine "+engine)
	}
}

// withServerCommand returns a container with the command of the web server that its script or supervisor runs.
func (c Comparer) withServerCommand(ctx context.Context, container *docker.Container) *docker.Container {
	isReachable := len(publishedPorts(container)) > 0 || slices.Contains(container.Networks, "host")
	if !isReachable || container.State != docker.Running {
		return container
	}

	ctx, cancel := bound.Silence(ctx, engineLimit)
	defer cancel()
	e, _ := c.Engines.Engine(container.Engine)
	processes, err := e.Top(ctx, container.ID)
	if err != nil {
		return container
	}

	for _, row := range processes.Rows {
		if len(row) == 0 {
			continue
		}
		command := strings.TrimPrefix(row[len(row)-1], "nginx: master process ")
		if program, _, _ := strings.Cut(command, " "); webserver.ProgramIn(program, "") != "" {
			server := *container
			server.Command = command
			return &server
		}
	}
	return container
}

func (want *expectation) isTarget(c *docker.Container) bool {
	return slices.ContainsFunc(want.effects, func(e actions.Effect) bool { return e.Target.Kind == fleet.KindContainer && e.Target.Name == c.Name })
}

// withNeighbours returns the chosen containers, and those that share a project, a network of their
// own or a namespace with them.
func withNeighbours(all []*docker.Container, chosen func(*docker.Container) bool) []*docker.Container {
	tiesOf := func(c *docker.Container) (ties []string) {
		if c.Project != "" {
			ties = append(ties, "project "+c.Project)
		}
		for _, network := range c.Networks {
			if network != "bridge" && network != "host" && network != "none" {
				ties = append(ties, "network "+network)
			}
		}
		return slices.Concat(ties, c.Links, []string{c.Name, c.ID, cmp.Or(c.Joins.Network, c.ID)})
	}

	tied := map[string]bool{}
	for _, c := range all {
		if chosen(c) {
			for _, tie := range tiesOf(c) {
				tied[tie] = true
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(c *docker.Container) bool {
		return !slices.ContainsFunc(tiesOf(c), func(tie string) bool { return tied[tie] })
	})
}

// Exit codes of a process that a signal ended.
const (
	bySignal  = 128
	bySIGTERM = 143
)

func containerComponent(c *docker.Container) component {
	part := component{
		Kind:     kindContainer,
		Name:     c.Name,
		Engine:   c.Engine,
		ID:       c.ID,
		Lifetime: guessLifetime(c),
		Restarts: c.Restarts,
		Failures: c.Failures(),
		Recycles: c.Restarts > 0 && c.Failures() == 0,
		Life:     strconv.FormatInt(c.Started.UnixMilli(), 36),
		Alias:    sanitize.Line(cmp.Or(c.Labels[fleet.LabelService], c.Labels[docker.LabelSandbox])),
		Needs:    []string{kindUnit + " docker", kindAccess + " engine " + c.Engine},
	}

	endedCleanly := c.ExitCode == 0 || c.ExitCode == bySIGTERM
	switch {
	case c.State == docker.Running && c.Health == docker.Starting:
		part.setState(starting, "is not healthy yet")
	case c.State == docker.Running && c.Health == docker.Unhealthy:
		part.setState(missing, "is unhealthy")
	case c.State == docker.Running:
		part.State = works
	case c.State == docker.Restarting:
		part.setState(missing, "keeps restarting")
	case c.State == docker.Paused:
		part.setState(failed, "is paused")
	case c.OOM:
		part.setState(failed, "was killed for lack of memory")
	case endedCleanly:
		part.setState(stopped, fmt.Sprint("has exited with code ", c.ExitCode))
	default:
		part.setState(failed, fmt.Sprint("has exited with code ", c.ExitCode))
	}

	part.AtBoot = part.Lifetime == always
	part.StaysDown = c.State == docker.Exited && cmp.Or(c.Policy, "no") == "no"
	part.GaveUp = c.State == docker.Exited && c.ExitCode < bySignal && c.Labels["com.docker.compose.project"] == ""
	return part
}

// guessLifetime guesses whether a container is meant to keep running, which only a restart policy tells.
func guessLifetime(c *docker.Container) lifetime {
	age := time.Since(c.Started)
	switch {
	case c.Labels["com.docker.compose.oneoff"] == "True", c.Fleeting && len(c.Ports) == 0:
		return oneShot
	case c.IsInCrashLoop(time.Now()):
		return crashLooping
	case c.Policy == "always", c.Policy == "unless-stopped":
		return always
	case age > 24*time.Hour, len(c.Ports) > 0 && !c.Fleeting:
		return untilBoot
	}
	return perhapsJob
}
