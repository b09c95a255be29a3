package sandbox

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"ringside/backends/docker"
	"ringside/backends/docker/routes"
	"ringside/backends/docker/sharing"
)

// Rival is a container outside a sandbox that claims some of the same data or routes, or that
// the sandbox would connect to.
type Rival struct {
	sharing.Claims        // the sandbox's own, as far as they collide
	Name           string // of the container
	Sandbox        string // that it belongs to, if any
	Running        bool
	InProject      bool // so it is likely to run again

	CalledAs  string // the name by which the sandbox's settings refer to it, if any
	Ambiguous bool   // one of the sandbox's own services has that name too

	Container *docker.Container
	Among     sharing.Picture
}

// MayHaveRivals is false if a sandbox made from r keeps to itself.
func (r Recipe) MayHaveRivals() bool {
	if r.project == nil {
		return false
	}
	for _, m := range r.project.Members {
		if len(m.Outlets())+len(m.Host.VolumesFrom)+len(routes.Of(m.Routing()))+len(m.Routing().Networks) > 0 {
			return true
		}
	}
	return false
}

// Hosts returns the host names under which proxies will find the containers that are made from r.
func (r Recipe) Hosts() (hosts []string) {
	if r.project == nil {
		return nil
	}
	for _, m := range r.project.Members {
		for _, route := range routes.Of(m.Routing()) {
			if route.Kind == routes.Host {
				hosts = append(hosts, route.Name+route.Within)
			}
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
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
	all, err := sharing.Inspect(ctx, e.Engine)
	if err != nil {
		return nil, err
	}

	others := all.Where(func(c *docker.Container) bool { return belongs(c.Name, c.Labels) != h.ID })
	parts := all.Where(func(c *docker.Container) bool {
		isReplaced := r.Revision != nil && r.Revision.Includes(c.Name)
		return belongs(c.Name, c.Labels) == h.ID && c.Labels[labelSerial] == "" && !isReplaced
	})

	own := r.footprintWith(parts, all)
	own.Routes = slices.DeleteFunc(own.Routes, func(r routes.Route) bool { // a path of its own, on a host that is meant to be shared
		return r.Kind == routes.Host && slices.Contains(strings.Split(r.Within, "/"), name) && !hasRoute(others, r)
	})
	return own.rivalsAmong(others, all), nil
}

func hasRoute(containers []*docker.Container, route routes.Route) bool {
	return slices.ContainsFunc(containers, func(c *docker.Container) bool { return slices.Contains(sharing.RoutesOf(c), route) })
}

// footprint is what the containers that a start would bring up use outside themselves.
type footprint struct {
	sharing.Claims
	callers []sharing.Caller
	names   []string // of all the sandbox's containers
}

func (r Recipe) footprintWith(parts []*docker.Container, all sharing.Picture) (own footprint) {
	add := func(c sharing.Claims, caller sharing.Caller) {
		own.Writes = append(own.Writes, c.Writes...)
		own.Routes = append(own.Routes, c.Routes...)
		own.callers = append(own.callers, caller)
	}

	for _, c := range parts {
		own.names = append(own.names, sharing.NamesOn(c, c.Networks)...)
		if !up(c) {
			add(all.ClaimsOf(c), all.CallerOf(c))
		}
	}
	if r.project == nil {
		return own
	}

	for _, m := range r.project.Members {
		if slices.ContainsFunc(parts, func(c *docker.Container) bool { return c.Name == m.Name }) {
			continue
		}
		mentions := routes.MentionsIn(m.Config.Env, slices.Concat(m.Config.Entrypoint, m.Config.Cmd))
		add(all.ClaimsOfNew(m.Spec), sharing.Caller{Mentions: mentions, Networks: m.NetworkNames()})
		for _, alias := range routes.Of(routes.Settings{Networks: m.Networks}) {
			own.names = append(own.names, alias.Name)
		}
	}
	return own
}

func (own footprint) rivalsAmong(others []*docker.Container, all sharing.Picture) (rivals []Rival) {
	for _, c := range others {
		r := Rival{Claims: own.Against(all.ClaimsOf(c)), Name: c.Name, Running: up(c), InProject: c.Project != "", Container: c, Among: all}
		r.Sandbox, _ = Of(c)
		for _, caller := range own.callers {
			r.CalledAs = cmp.Or(r.CalledAs, caller.NameFor(c))
		}
		r.Ambiguous = slices.Contains(own.names, r.CalledAs)

		if len(r.Writes)+len(r.Routes) > 0 || r.CalledAs != "" {
			rivals = append(rivals, r)
		}
	}

	slices.SortStableFunc(rivals, func(a, b Rival) int { return strings.Compare(a.Name, b.Name) })
	return rivals
}
