package deploy

import (
	"context"
	"slices"

	"ringside/actions/services"
	"ringside/actions/services/record"
	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// tenancy is who has what on one engine.
type tenancy struct {
	containers []*docker.Container
	mounted    map[string][]docker.Storage // by container ID
	records    []docker.Record
	err        error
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
			wg.Go("list the mounts of "+name, func() { on.containers, on.mounted, on.err = e.ListStorage(ctx) })
			wg.Go("read the records of "+name, func() { on.records, _ = e.Records(ctx) }) // the containers carry a copy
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
	return record.Gather(service, t.containers, t.records)
}

// ownersOf returns the services that a container is part of.
func (t tenancy) ownersOf(c *docker.Container) []string {
	if service := c.Labels[fleet.LabelService]; service != "" {
		return []string{service}
	}
	return record.Owners(c.Project, t.containers, t.records)
}

// writersOf returns the services that write to a volume or a path.
func (t tenancy) writersOf(source string) (writers []string) {
	for _, c := range t.containers {
		if slices.ContainsFunc(t.mounted[c.ID], func(m docker.Storage) bool { return m.Written && m.Source() == source }) {
			writers = append(writers, t.ownersOf(c)...)
		}
	}
	return distinct(writers)
}

// find returns the container of a long-lived part, or nil.
func (t tenancy) find(project, part string) *docker.Container {
	for _, c := range t.containers {
		if record.OfProject(c, project) && c.Service == part {
			return c
		}
	}
	return nil
}

func distinct(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }
