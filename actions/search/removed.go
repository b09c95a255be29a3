package search

import (
	"context"
	"maps"
	"slices"
	"time"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/logs"
)

// noteRemovals names the chosen containers that ran within a range and are gone. The times of the range are by
// this machine's clock, and ahead is that of the engine.
func (s engineSource) noteRemovals(removals []docker.Removal, present []*docker.Container, q logs.Query, ahead time.Duration, found *logs.Results) {
	for _, r := range removals {
		c := r.Container
		if !s.isChosen(c) || c.Created.After(q.Until.Add(ahead)) {
			continue
		}

		name := s.nameContainers([]*docker.Container{c})[c.ID]
		successor := slices.IndexFunc(present, func(x *docker.Container) bool { return x.Name == c.Name })
		isOfAService := (c.Project != "" && !c.IsOneOff()) || isOfARelease(c)
		switch {
		case successor >= 0 && present[successor].Labels[logs.LabelReplaces] != "": // its own search says so
		case successor >= 0 || isOfAService:
			found.NoteGap(name, "an earlier container was removed at %s, and its log with it", logs.DescribeTime(r.At.Add(-ahead)))
		default: // a job, such as one of "docker run --rm"
			found.RemarkOn(name, "the logs of removed containers are gone:")
		}
	}
}

func isOfARelease(c *docker.Container) bool {
	return c.Labels[fleet.LabelColour] != "" || c.Labels[fleet.LabelRoleColour] != ""
}

// noteNew is for an engine that has forgotten its removals. A new container is no proof of a loss, since it
// may be the first. since is by the engine's clock.
func (s engineSource) noteNew(ctx context.Context, present []*docker.Container, removals []docker.Removal, names map[string]string, since time.Time, found *logs.Results) {
	for _, c := range present {
		wasRemoved := slices.ContainsFunc(removals, func(r docker.Removal) bool { return r.Container.Name == c.Name })
		isSaidElsewhere := wasRemoved || isOfARelease(c) || c.Labels[logs.LabelReplaces] != ""
		if !c.Created.After(since) || isSaidElsewhere {
			continue
		}
		if volume := s.findInheritedVolume(ctx, c); volume != "" {
			found.NoteGap(names[c.ID], "it is newer than the start of the range and than its volume %s; the log of the container before it is gone", volume)
		} else {
			found.RemarkOn(names[c.ID], "these containers are newer than the start of the range, and the log of any earlier one is gone:")
		}
	}
	for _, service := range listNewServices(present, since) {
		found.Remarkf("all web containers of %s on %s are newer than the start of the range; the log of a release that was removed is gone", service, s.engine)
	}
}

// findInheritedVolume returns a volume that an earlier container of the same project has left, or "".
func (s engineSource) findInheritedVolume(ctx context.Context, c *docker.Container) string {
	if c.Project == "" || c.IsOneOff() {
		return ""
	}
	e, _ := s.Docker.Engine(s.engine)
	for _, mount := range c.Storage {
		if mount.Volume == "" || mount.Unnamed {
			continue
		}
		volumes, _ := e.VolumeUsers(ctx, mount.Volume) // without an answer, there is no evidence
		if len(volumes) == 1 && isInherited(volumes[0], c.Project) {
			return mount.Volume
		}
	}
	return ""
}

// isInherited reports whether Compose made a volume for a project well before every container that mounts it now.
func isInherited(v *docker.VolumeUsage, project string) bool {
	const creationSlack = 10 * time.Second // Compose creates volumes just before their containers

	if v.Created.IsZero() || v.Project() != project {
		return false
	}
	return !slices.ContainsFunc(v.Mounters, func(c *docker.Container) bool { return c.Created.Sub(v.Created) < creationSlack })
}

// listNewServices returns the services that have no release from before some time.
func listNewServices(all []*docker.Container, since time.Time) (services []string) {
	hasOlder := map[string]bool{}
	for _, c := range all {
		isColour := c.Labels[fleet.LabelColour] != "" && c.Labels[logs.LabelReplaces] == ""
		if service := c.Labels[fleet.LabelService]; isColour && service != "" {
			hasOlder[service] = hasOlder[service] || !c.Created.After(since)
		}
	}
	for _, service := range slices.Sorted(maps.Keys(hasOlder)) {
		if !hasOlder[service] {
			services = append(services, service)
		}
	}
	return services
}
