// Package sharing is the one picture of what an engine's containers share: data, networks, routes,
// names in each other's settings, and Compose's dependencies.
package sharing

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/docker/routes"
)

// Picture is all containers of an engine, whoever made them. Aliases and settings are known only of
// those that were inspected.
type Picture struct {
	Containers []*docker.Container
	Records    []docker.Record
	docker.VolumePlaces
}

// Of returns the picture in a reading. It knows volumes only by their names.
func Of(f *docker.Facts) Picture { return Picture{Containers: f.Containers, Records: f.Records} }

// Read takes one round trip, and inspects nothing.
func Read(ctx context.Context, e *docker.Engine) (Picture, error) {
	return read(ctx, e, func() ([]*docker.Container, error) { return e.Brief(ctx) })
}

// Inspect is like Read, but inspects every container.
func Inspect(ctx context.Context, e *docker.Engine) (Picture, error) {
	return read(ctx, e, func() ([]*docker.Container, error) {
		listed, err := e.ListAround(ctx, "[sharing]", slices.Clone)
		if err != nil {
			return nil, err
		}

		for i, c := range listed {
			if c.Known {
				continue
			}
			if listed[i], err = e.Get(ctx, c.ID); err != nil && !docker.IsNotFound(err) {
				return nil, err
			}
		}
		return slices.DeleteFunc(listed, func(c *docker.Container) bool { return c == nil }), nil
	})
}

func read(ctx context.Context, e *docker.Engine, list func() ([]*docker.Container, error)) (p Picture, err error) {
	var unlocated error
	var wg safe.Group
	wg.Go("list the volumes of "+e.Name(), func() { p.VolumePlaces, p.Records, unlocated = e.LocateVolumes(ctx) })
	p.Containers, err = list()
	wg.Wait()
	return p, cmp.Or(err, unlocated)
}

// Where returns the containers that pass a test.
func (p Picture) Where(test func(*docker.Container) bool) (found []*docker.Container) {
	for _, c := range p.Containers {
		if test(c) {
			found = append(found, c)
		}
	}
	return found
}

// Named returns a container, or nil.
func (p Picture) Named(name string) *docker.Container {
	if i := slices.IndexFunc(p.Containers, func(c *docker.Container) bool { return c.Name == name }); i >= 0 {
		return p.Containers[i]
	}
	return nil
}

// Claims is what a container uses that a second one must not: it would damage the data, or take
// some of the requests.
type Claims struct {
	Writes []docker.Outlet
	Routes []routes.Route
}

// ClaimsOf returns those of an existing container.
func (p Picture) ClaimsOf(c *docker.Container) Claims {
	return Claims{p.WrittenThrough(c.Storage...), RoutesOf(c)}
}

// ClaimsOfNew returns what a container that is yet to be created would claim.
func (p Picture) ClaimsOfNew(s docker.Spec) Claims {
	writes := p.DataBehind(s.Outlets())
	for _, from := range s.Host.VolumesFrom {
		name, mode, _ := strings.Cut(from, ":")
		for _, c := range p.Containers {
			if mode != "ro" && c.Is(name) {
				writes = append(writes, p.WrittenThrough(c.Storage...)...)
			}
		}
	}
	return Claims{writes, routes.Of(s.Routing())}
}

// Against returns the claims that collide with the other ones.
func (c Claims) Against(other Claims) Claims {
	return Claims{
		slices.DeleteFunc(slices.Clone(c.Writes), func(o docker.Outlet) bool { return !slices.ContainsFunc(other.Writes, o.Overlaps) }),
		slices.DeleteFunc(slices.Clone(c.Routes), func(r routes.Route) bool { return !slices.ContainsFunc(other.Routes, r.Overlaps) }),
	}
}

// WritesTo reports whether c writes to the very volume or directory that m does, under whatever name.
func (p Picture) WritesTo(c *docker.Container, m docker.Storage) bool {
	written := p.WrittenThrough(c.Storage...)
	return slices.ContainsFunc(p.WrittenThrough(m), func(o docker.Outlet) bool { return slices.Contains(written, o) })
}

// WrittenByBoth returns the mounts of c that the other container writes to as well.
func (p Picture) WrittenByBoth(c, other *docker.Container) []docker.Storage {
	return slices.DeleteFunc(slices.Clone(c.Storage), func(m docker.Storage) bool { return !p.WritesTo(other, m) })
}
