package updates

import (
	"context"
	"slices"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/imagename"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/registry"
)

// listLimit is short, so that a silent engine hardly delays the reading of a sync.
const listLimit = 2 * time.Second

// FindCurrent returns registry.Facts.Current. It checks only the containers whose digest differs from
// their tag's. One that cannot be checked goes on counting as different.
func (k *Checker) FindCurrent(ctx context.Context, synced *registry.Facts) map[string]string {
	defer k.Close()
	differing := make([][]*docker.Container, len(k.fleet.Engines))
	safe.Each("find the users of moved tags", k.fleet.Engines, safe.AllAtOnce, func(i int, spec fleet.Engine) {
		if e, known := k.engines.Engine(spec.Name); known {
			differing[i] = k.findDiffering(ctx, e, synced)
		}
	})

	current := map[string]string{}
	for _, r := range k.Check(ctx, slices.Concat(differing...)) {
		if r.Status == Current {
			current[r.Container.ID] = r.Digest
		}
	}
	return current
}

func (k *Checker) findDiffering(ctx context.Context, e *docker.Engine, synced *registry.Facts) (differing []*docker.Container) {
	ctx, cancel := bound.Silence(ctx, listLimit)
	defer cancel()
	all, _ := e.ListAround(ctx, "[untagged]", func(all []*docker.Container) []*docker.Container { // its own source reports the error
		return slices.DeleteFunc(all, func(c *docker.Container) bool { return c.Tag != "" || c.State != docker.Running })
	})

	for _, c := range all {
		isMoved := func(digest string) bool {
			runs := registry.Join([]*registry.Facts{synced}, k.fleet.Registries, []registry.Running{{Image: c.Image, Tag: c.Tag, Digest: digest}})
			return len(runs) > 0 && runs[0].State == registry.RunsMoved
		}
		if c.State == docker.Running && isMoved(c.ImageID) && slices.ContainsFunc(k.digestsOf(ctx, e, c.ImageID), isMoved) {
			differing = append(differing, c)
		}
	}
	return differing
}

// digestsOf asks once for each image.
func (k *Checker) digestsOf(ctx context.Context, e *docker.Engine, id string) (digests []string) {
	if known, ok := k.digests.Load(id); ok {
		return known.([]string)
	}
	_, names, err := e.Image(ctx, id)
	for _, name := range names {
		digests = append(digests, imagename.Parse(name).Digest)
	}
	if err == nil {
		k.digests.Store(id, digests)
	}
	return digests
}
