package deployed

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// Role is a container of a job, a worker or a singleton.
type Role struct{ *docker.Container }

// Called returns the role's name in the Compose file.
func (r Role) Called() string { return r.Labels[fleet.LabelRole] }

// Kind returns the kind of the role.
func (r Role) Kind() fleet.RoleKind { return fleet.RoleKind(r.Labels[fleet.LabelRoleKind]) }

// Colour returns the colour that it was deployed to.
func (r Role) Colour() fleet.Colour { return fleet.Colour(r.Labels[fleet.LabelRoleColour]) }

// Run returns the ID of the run that deployed it.
func (r Role) Run() string { return r.Labels[fleet.LabelRun] }

// Active reports whether its process exists, or is about to be restarted.
func (r Role) Active() bool {
	return r.State == docker.Running || r.State == docker.Paused || r.State == docker.Restarting
}

// RanAgain reports whether one of the others has the same name, and started later.
func (r Role) RanAgain(others []Role) bool {
	return slices.ContainsFunc(others, func(o Role) bool { return o.Called() == r.Called() && o.Started.After(r.Started) })
}

// Trouble says why a worker or singleton is not doing its work, or returns "".
func (r Role) Trouble() string {
	switch {
	case r.State == docker.Created:
		return "was never started"
	case r.State == docker.Exited:
		return fmt.Sprintf("exited with code %d", r.ExitCode)
	case r.Recycles():
		return ""
	case r.State != docker.Running:
		return "is " + string(r.State)
	case r.Health == docker.Unhealthy:
		return "is unhealthy"
	}
	return ""
}

// RolesOf returns a service's role containers, newest release first.
func RolesOf(service string, all []*docker.Container) (out []Role) {
	for _, c := range all {
		if c.Labels[fleet.LabelService] == service && c.Labels[fleet.LabelRole] != "" {
			out = append(out, Role{c})
		}
	}
	slices.SortStableFunc(out, func(a, b Role) int { return cmp.Compare(b.Run(), a.Run()) })
	return out
}

// Lead returns the container that stands for the colour's release on the engine: the web
// container or, in a service without one, a worker or singleton. It is nil if there is none.
func (p EngineColour) Lead() *docker.Container {
	if !p.Headless {
		return cmp.Or(p.Container, p.recalled)
	}
	for _, active := range []bool{true, false} {
		if i := slices.IndexFunc(p.Roles, func(r Role) bool { return r.Kind().Lasts() && r.Active() == active }); i >= 0 {
			return p.Roles[i].Container
		}
	}
	return p.recalled
}

// Current returns the role containers of the colour's release on the engine.
func (p EngineColour) Current() (out []Role) {
	lead := p.Lead()
	for _, r := range p.Roles {
		if lead != nil && !p.Behind && r.Run() == lead.Labels[fleet.LabelRun] {
			out = append(out, r)
		}
	}
	return out
}

// Web returns the web containers of the colour's release on the engine.
func (p EngineColour) Web() []*docker.Container {
	if p.Container == nil {
		return nil
	}
	return append([]*docker.Container{p.Container}, p.More...)
}

// findWorkingColour returns the live colour of a service without a proxy: the one that runs, or else
// the one that ran last. If both run, it is the one that started last.
func (s *Service) findWorkingColour() (live fleet.Colour, why string) {
	var active bool
	var started time.Time
	var waiting fleet.Colour // deployed, and never started
	for _, c := range []*ColourState{&s.Blue, &s.Green} {
		for _, p := range c.Engines {
			if p.Err != nil {
				why = p.Engine + " does not answer"
				continue
			} else if !p.Known {
				why = p.Engine + " has not been polled yet"
			}

			for _, r := range p.Roles {
				isFirstToRun := r.Active() && !active
				isNewer := r.Active() == active && r.Started.After(started)
				switch {
				case !r.Kind().Lasts(): // a job says nothing of which colour is live
				case r.State == docker.Created:
					waiting = c.Colour
				case live == "", isFirstToRun, isNewer:
					live = c.Colour
					active = r.Active()
					started = r.Started
				}
			}
		}
	}

	if why != "" && !active {
		return "", why
	}
	return cmp.Or(live, waiting.Other(), fleet.Blue), ""
}

// SettleRoles recommends the plan that gives all work to the live release.
func SettleRoles(s fleet.Service) *advice.Advice {
	return advice.Action("service.settle", s.Target()).WithFlag("roles")
}
