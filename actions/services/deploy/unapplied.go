package deploy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// labelDefinition has the fingerprint of a long-lived part that a deploy created.
const labelDefinition = "ringside.definition"

// Unapplied returns what the Compose file says and a deploy does not do, for a service whose releases
// follow that file. Others report what cannot be read.
func Unapplied(ctx context.Context, f *fleet.Fleet, w services.World, s fleet.Service) (list []string) {
	if !s.FromCompose {
		return nil
	}
	file, err := compose.ReadOutline(ctx, s.Compose.File, compose.StandIns(s.Name, anyTag))
	if err != nil {
		return nil
	}

	needed := map[string]bool{}
	for _, part := range slices.Backward(file.Parts) { // dependents first
		if !isDeployed(f, s.Compose.File, part.Name) && !needed[part.Name] {
			list = append(list, part.Name+" is not deployed: it has no entry under roles: in ringside.yaml")
			continue
		}
		for _, name := range part.Needs {
			needed[name] = true
		}

		if role, _ := s.Role(part.Name); role.Kind == fleet.LongLived {
			n := need{Engine: s.Places(role, fleet.Blue)[0], Project: file.Project, Service: part.Name}
			if c := n.findOutdated(ctx, w, s); c != nil {
				list = append(list, fmt.Sprintf("%s keeps its old settings: to apply the Compose file's, remove the container %s, and deploy with --start-missing", part.Name, c.Name))
			}
		}
	}
	return list
}

// findOutdated returns the part's container if a deploy created it from another definition.
func (n need) findOutdated(ctx context.Context, w services.World, s fleet.Service) *docker.Container {
	e, ok := w.Engine(n.Engine)
	if !ok {
		return nil
	}
	list, _ := n.containers(ctx, e)
	for _, c := range list {
		then := c.Labels[labelDefinition]
		if run, _, labelled := strings.Cut(then, ":"); labelled && cmp.Or(n.fingerprint(ctx, s, e, run), then) != then {
			return c
		}
	}
	return nil
}

// fingerprint is the same for every release and checkout. It is "" if the part cannot be read.
func (n need) fingerprint(ctx context.Context, s fleet.Service, e *docker.Engine, run string) string {
	in, err := n.wish(s, e, fleet.Blue, anyTag).read(ctx)
	if err != nil {
		return ""
	}
	in.Files = nil
	return run + ":" + in.Sum(run)
}
