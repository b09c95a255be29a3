package deploy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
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
			list = append(list, n.describeUnapplied(ctx, w, s, part)...)
		}
	}
	return list
}

// describeUnapplied says which of a long-lived part's containers stay behind its definition or source.
func (n need) describeUnapplied(ctx context.Context, w services.World, s fleet.Service, part compose.Part) (lines []string) {
	e, ok := w.Engine(n.Engine)
	if !ok {
		return nil
	}

	list, _ := n.containers(ctx, e)
	for _, c := range list {
		then := c.Labels[labelDefinition]
		run, _, labelled := strings.Cut(then, ":")
		switch {
		case labelled && cmp.Or(n.fingerprint(ctx, s, e, run), then) != then:
			lines = append(lines, part.Name+" keeps its old settings: to apply the Compose file's, "+adviseReplacing(ctx, e, c))
		case part.Built:
			lines = append(lines, part.Name+" is not built again: if its source has changed, "+adviseReplacing(ctx, e, c))
		}
	}
	return lines
}

// adviseReplacing says how to replace a long-lived container, whose unnamed volumes would be left behind.
func adviseReplacing(ctx context.Context, e *docker.Engine, c *docker.Container) string {
	how := fmt.Sprintf("remove the container %s, and deploy with --start-missing", c.Name)

	volumes, err := services.UnnamedVolumes(ctx, e, c.ID)
	switch {
	case err != nil:
		return "first check that its data is in named volumes; then " + how
	case len(volumes) > 0:
		paths := strings.Join(slices.Sorted(maps.Keys(volumes)), ", ")
		return fmt.Sprintf("first move the data in %s to a named volume, or it starts empty; then %s", paths, how)
	}
	return how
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
