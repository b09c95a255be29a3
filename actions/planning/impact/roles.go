package impact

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

// working returns the live colour of a service without a proxy: the one that runs, or else
// the one that ran last. If both run, it is the one that started last.
func (s *Service) working() (live fleet.Colour, why string) {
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
				switch {
				case !r.Kind().Lasts():
				case r.State == docker.Created:
					waiting = c.Colour
				case live == "" || r.Active() && !active || r.Active() == active && r.Started.After(started):
					live, active, started = c.Colour, r.Active(), r.Started
				}
			}
		}
	}
	if why != "" && !active {
		return "", why
	}
	return cmp.Or(live, waiting.Other(), fleet.Blue), ""
}

// roleProblems returns the workers and singletons that should run and do not, and the reverse.
func roleProblems(s *Service) (out []Problem) {
	if s.Moving {
		return nil
	}

	var down, stray []string
	for _, c := range []*ColourState{&s.Blue, &s.Green} {
		for _, p := range c.Engines {
			live, _ := s.Colour(s.Live).On(p.Engine)
			if p.Err != nil || live.Behind {
				continue // each is a problem of its own
			}

			for _, r := range p.Roles {
				due := c.Colour == s.Live && (slices.Contains(p.Current(), r) || p.Record.Has(r.Name))
				switch {
				case !r.Kind().Lasts():
				case due && r.Trouble() != "":
					down = append(down, fmt.Sprintf("%s on %s %s", r.Called(), p.Engine, r.Trouble()))
				case !due && r.Active():
					stray = append(stray, r.Called()+" on "+p.Engine)
				}
			}
			for _, part := range p.Missing() {
				reportedAsDown := part.Role == "" && p.Container == nil
				if c.Colour == s.Live && !reportedAsDown {
					down = append(down, fmt.Sprintf("%s on %s has no container", part.Called(), p.Engine))
				}
			}
		}
	}

	cure := SettleRoles(s.Service)
	add := func(id string, severity Severity, text, why string) {
		out = append(out, Problem{ID: "service/" + id + "/" + s.Name, Severity: severity, System: "services", Subject: s.Target(), Text: text, Why: why,
			Do: "if a swap or rollback did not finish, resume it; otherwise run: " + cure.String(), Advice: cure})
	}
	if down != nil && stray != nil {
		add("role-down", Critical, "background work of the live release is not running: "+some(down), "it belongs to live "+string(s.Live))
	} else if down != nil {
		add("role-down", Critical, "work is not being done: "+some(down), "it belongs to live "+string(s.Live))
	}
	if twice := doubledSingletons(s); stray != nil && twice != nil {
		add("role-idle", Critical, "a singleton runs more than once: "+some(twice), "workers of a release that is not live are running: "+some(stray))
	} else if stray != nil {
		add("role-idle", Warning, "workers of a release that is not live are running: "+some(stray), "a swap did not finish, or someone started it")
	}
	return out
}

// doubledSingletons names the singletons that have several containers at work.
func doubledSingletons(s *Service) (names []string) {
	working := map[string]int{}
	for _, p := range slices.Concat(s.Blue.Engines, s.Green.Engines) {
		for _, r := range p.Roles {
			if p.Err != nil || r.Kind() != fleet.Singleton || !r.Active() {
				continue
			}

			working[r.Called()]++
			if working[r.Called()] == 2 {
				names = append(names, r.Called())
			}
		}
	}
	return names
}

// RolesInOrder reports whether all parts of the live release work, and no others.
func (s *Service) RolesInOrder() bool { return s.Live == "" || roleProblems(s) == nil }

// SettleRoles recommends the plan that gives all work to the live release.
func SettleRoles(s fleet.Service) *advice.Advice {
	return advice.Action("service.settle", s.Target()).WithFlag("roles")
}

// roleLoss returns a Loss for each job, worker and singleton that runs in one of the containers.
func roleLoss(s *Service, containers map[string]bool, effect string) (out []Loss) {
	for _, p := range slices.Concat(s.Blue.Engines, s.Green.Engines) {
		for _, r := range p.Roles {
			if containers[r.ID] && r.Active() {
				out = append(out, Loss{ID: "services/role", Level: "warn", Subject: s.Name, affects: []string{r.ID}, Text: fmt.Sprintf("its %s %s on %s %s", r.Kind(), r.Called(), p.Engine, effect)})
			}
		}
	}
	return out
}
