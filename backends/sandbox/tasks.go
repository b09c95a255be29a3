package sandbox

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/docker/sharing"
)

// A task that has completed and a server that was stopped both exit with code 0. This file tells them apart.
// If in doubt, a part stays stopped: a seed that runs again overwrites data.

// nameExecution identifies a container from one start to the next.
func nameExecution(c *docker.Container) string { return fmt.Sprint(c.Name, "@", c.Started.UnixMilli()) }

// recordInterrupted notes in the lease which containers are about to be stopped. A full disk must not keep
// a sandbox running, so it ignores errors.
func (h Handle) recordInterrupted(ctx context.Context, s *Sandbox) {
	e, isEngine := h.Provider.(engine)
	if !isEngine || s.Lost != "" || !s.Running() {
		return
	}
	containers, err := e.inspectParts(ctx, s)
	if err != nil {
		return
	}

	_, _ = h.Update(ctx, func(s *Sandbox, _ *Facts) error {
		earlier := s.Interrupted
		s.Interrupted = nil
		for _, c := range containers {
			if name := nameExecution(&c.Container); up(&c.Container) || slices.Contains(earlier, name) {
				s.Interrupted = append(s.Interrupted, name)
			}
		}
		return nil
	})
}

func (e engine) inspectParts(ctx context.Context, s *Sandbox) (found []*docker.Detail, _ error) {
	for _, p := range s.Parts {
		if p.Kind != Container || !p.ran {
			continue
		}
		c, err := e.Inspect(ctx, p.ID)
		if err != nil {
			return nil, err
		}
		found = append(found, c)
	}
	return found, nil
}

// ListCompleted returns the names of the containers that a wake does not start again.
func (s *Set) ListCompleted(ctx context.Context, of *Sandbox) ([]string, error) {
	e, isEngine := s.Engine(of.RunsOn.Name)
	if !isEngine {
		return nil, nil
	}

	ctx, cancel := context.WithTimeout(ctx, ReadLimit)
	defer cancel()
	return engine{e}.listCompleted(ctx, of)
}

func (e engine) listCompleted(ctx context.Context, s *Sandbox) (names []string, _ error) {
	all, err := e.inspectParts(ctx, s)
	for _, c := range all {
		if s.hasCompleted(c, all) {
			names = append(names, c.Name)
		}
	}
	return names, err
}

func (s *Sandbox) hasCompleted(c *docker.Detail, all []*docker.Detail) bool {
	switch {
	case c.State != docker.Exited || c.ExitCode != 0:
		return false
	case s.awaits(c.Service, completed):
		return true
	case s.isServer(c, all), slices.Contains(s.Interrupted, nameExecution(&c.Container)):
		return false
	}

	// A reboot leaves no record, but it ends a worker at the same time as the servers.
	margin := min(time.Minute, c.Finished.Sub(c.Started)/10)
	return !slices.ContainsFunc(all, func(other *docker.Detail) bool {
		isRecorded := slices.Contains(s.Interrupted, nameExecution(&other.Container))
		endedTogether := !up(&other.Container) && other.Finished.Sub(c.Finished).Abs() < margin
		return !isRecorded && endedTogether && s.isServer(other, all)
	})
}

// isServer reports whether the template says that a container keeps running.
func (s *Sandbox) isServer(c *docker.Detail, all []*docker.Detail) bool {
	restarts := c.Policy == always || c.Policy == "unless-stopped"
	return restarts || runsDatabase(c) || hasOwnPorts(c, all) || s.awaits(c.Service, "service_healthy")
}

// runsDatabase leaves out a script, which may start a server only to seed it.
func runsDatabase(c *docker.Detail) bool {
	command := strings.Join(slices.Concat(c.Entrypoint, c.Cmd), " ")
	return sharing.RunsServer(&docker.Container{Image: c.Image, Command: command}) && !strings.ContainsAny(command, "&;")
}

// hasOwnPorts is false if another service with the same ports has outlived the container. A task that
// extends the application inherits its ports.
func hasOwnPorts(c *docker.Detail, all []*docker.Detail) bool {
	ports := listPublished(c)
	return len(ports) > 0 && !slices.ContainsFunc(all, func(other *docker.Detail) bool {
		hasOutlived := up(&other.Container) || other.Finished.After(c.Finished)
		return other.Service != c.Service && hasOutlived && slices.Equal(listPublished(other), ports)
	})
}

func listPublished(c *docker.Detail) []string {
	var settings struct {
		HostConfig struct{ PortBindings map[string]any }
	}
	_ = json.Unmarshal(c.Raw, &settings) // a stopped container has no Ports
	return slices.Sorted(maps.Keys(settings.HostConfig.PortBindings))
}

// awaits reports whether any part waits for a service to meet a condition.
func (s *Sandbox) awaits(service, condition string) bool {
	return slices.ContainsFunc(s.Parts, func(p Part) bool {
		return slices.ContainsFunc(p.needs, func(d compose.Dependency) bool { return d.Service == service && d.Condition == condition })
	})
}
