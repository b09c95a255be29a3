package sandbox

import (
	"context"
	"slices"
	"strings"

	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/docker/routes"
)

// Rival is a container outside a sandbox that claims some of the same data or routes.
type Rival struct {
	docker.Claims        // the sandbox's own, as far as they collide
	Name          string // of the container
	Sandbox       string // that it belongs to, if any
	Running       bool
	InProject     bool // so it is likely to run again
}

// MayHaveRivals is false if a sandbox made from r keeps to itself.
func (r Recipe) MayHaveRivals() bool {
	if r.project == nil {
		return false
	}
	for _, m := range r.project.Members {
		if len(m.Outlets())+len(m.Host.VolumesFrom)+len(routes.Of(m.Routing())) > 0 {
			return true
		}
	}
	return false
}

// Reroute changes the routes of the containers that will be made from r.
func (r Recipe) Reroute(renaming routes.Renaming) {
	if r.project == nil || renaming.Taken == nil {
		return
	}
	for _, m := range r.project.Members {
		renaming.Apply(m.Routing())
	}
}

// Rivals compares a sandbox with every other container on its engine. The recipe, which may be
// empty, stands in for the containers that do not exist yet.
func (h Handle) Rivals(ctx context.Context, name string, r Recipe) ([]Rival, error) {
	e, onEngine := h.Provider.(engine)
	if !onEngine {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, ReadLimit)
	defer cancel()
	all, err := e.Claimants(ctx)
	if err != nil {
		return nil, err
	}

	var parts, others []*docker.Claimant
	for _, c := range all.All {
		if belongs(c.Name, c.Labels) != h.ID {
			others = append(others, c)
		} else if c.Labels[labelSerial] == "" {
			parts = append(parts, c)
		}
	}
	if err := e.inspectAll(ctx, parts); err != nil {
		return nil, err
	}

	own := r.claimsWith(parts, all)
	own.Routes = slices.DeleteFunc(own.Routes, func(r routes.Route) bool { // a path of its own, on a host that is meant to be shared
		return r.Kind == routes.Host && slices.Contains(strings.Split(r.Within, "/"), name) && !hasRoute(others, r)
	})
	err = e.inspectAll(ctx, slices.DeleteFunc(slices.Clone(others), func(c *docker.Claimant) bool {
		return !slices.ContainsFunc(own.Routes, func(r routes.Route) bool { return r.Kind == routes.Host || slices.Contains(c.Networks, r.Within) })
	}))
	return rivalsAmong(others, own), err
}

func hasRoute(containers []*docker.Claimant, route routes.Route) bool {
	return slices.ContainsFunc(containers, func(c *docker.Claimant) bool { return slices.Contains(c.Routes, route) })
}

// claimsWith returns the claims of the containers that a start would bring up.
func (r Recipe) claimsWith(parts []*docker.Claimant, all *docker.Claimants) (own docker.Claims) {
	add := func(c docker.Claims) {
		own.Writes = append(own.Writes, c.Writes...)
		own.Routes = append(own.Routes, c.Routes...)
	}

	for _, c := range parts {
		if !up(c.Container) {
			add(c.Claims)
		}
	}
	if r.project != nil {
		for _, m := range r.project.Members {
			if !slices.ContainsFunc(parts, func(c *docker.Claimant) bool { return c.Name == m.Name }) {
				add(all.ClaimsOf(m.Spec))
			}
		}
	}
	return own
}

func (e engine) inspectAll(ctx context.Context, containers []*docker.Claimant) error {
	const atOnce = 8
	return safe.UntilError(ctx, "inspect a container", len(containers), atOnce, func(ctx context.Context, i int) error {
		return containers[i].Inspect(ctx, e.Engine)
	})
}

func rivalsAmong(others []*docker.Claimant, own docker.Claims) (rivals []Rival) {
	for _, c := range others {
		r := Rival{Name: c.Name, Running: up(c.Container), InProject: c.Project != ""}
		r.Sandbox, _ = Of(c.Container)
		r.Writes = slices.DeleteFunc(slices.Clone(own.Writes), func(o docker.Outlet) bool { return !slices.ContainsFunc(c.Writes, o.Overlaps) })
		r.Routes = slices.DeleteFunc(slices.Clone(own.Routes), func(route routes.Route) bool { return !slices.ContainsFunc(c.Routes, route.Overlaps) })
		if len(r.Writes)+len(r.Routes) > 0 {
			rivals = append(rivals, r)
		}
	}

	slices.SortFunc(rivals, func(a, b Rival) int { return strings.Compare(a.Name, b.Name) })
	return rivals
}
