package deploy

import (
	"context"
	"slices"

	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
)

// tenancy is who has what on one engine.
type tenancy struct {
	sharing.Picture
	err error
}

// tenants has the tenancy of each of a service's engines.
type tenants map[string]tenancy

func readTenants(ctx context.Context, w services.World, s fleet.Service) tenants {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()

	read := make([]tenancy, len(s.Engines))
	var wg safe.Group
	for i, name := range s.Engines {
		if e, ok := w.Engine(name); ok {
			on := &read[i]
			wg.Go("read what is shared on "+name, func() { on.Picture, on.err = sharing.Read(ctx, e) })
		}
	}
	wg.Wait()

	all := tenants{}
	for i, name := range s.Engines {
		all[name] = read[i]
	}
	return all
}

func (t tenancy) holdingsOf(service string) record.Holdings {
	return record.Gather(service, t.Containers, t.Records)
}

// ownersOf returns the services that a container is part of.
func (t tenancy) ownersOf(c *docker.Container) []string {
	if service := c.Labels[fleet.LabelService]; service != "" {
		return []string{service}
	}
	return record.Owners(c.Project, t.Containers, t.Records)
}

// writersOf returns the services that write to a volume or a path.
func (t tenancy) writersOf(m docker.Storage) (writers []string) {
	for _, c := range t.Containers {
		if t.WritesTo(c, m) {
			writers = append(writers, t.ownersOf(c)...)
		}
	}
	return distinct(writers)
}

// find returns the container of a long-lived part, or nil.
func (t tenancy) find(project, part string) *docker.Container {
	for _, c := range t.Containers {
		if record.OfProject(c, project) && c.Service == part {
			return c
		}
	}
	return nil
}

func distinct(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }
