package servicerules

import (
	"fmt"
	"slices"

	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
)

// roleProblems returns the workers and singletons that should run and do not, and the reverse.
func roleProblems(s *deployed.Service) (out []problem.Problem) {
	if s.Moving {
		return nil
	}

	down, stray := findMisplacedRoles(s)
	cure := deployed.SettleRoles(s.Service)
	remedy := "run: " + cure.String()
	if s.Unfinished != "" {
		remedy = "if a swap or rollback did not finish, resume it; otherwise " + remedy
	}

	add := func(symptom problem.Symptom, severity problem.Severity, text, why string) {
		out = append(out, problem.Problem{
			ID:       symptom.Of(s.Name),
			Severity: severity,
			System:   "services",
			Subject:  s.Target(),
			Text:     text,
			Why:      why,
			Do:       remedy,
			Advice:   cure,
		})
	}

	if down != nil && stray != nil {
		add(problem.RoleDown, problem.Critical, "background work of the live release is not running: "+human.Some(down), "it belongs to live "+string(s.Live))
	} else if down != nil {
		add(problem.RoleDown, problem.Critical, "background work is not being done: "+human.Some(down), "it belongs to live "+string(s.Live))
	}
	if twice := doubledSingletons(s); stray != nil && twice != nil {
		add(problem.Services.Symptom("role-idle"), problem.Critical, "a singleton runs more than once: "+human.Some(twice), "workers of a release that is not live are running: "+human.Some(stray))
	} else if stray != nil {
		add(problem.Services.Symptom("role-idle"), problem.Warning, "workers of a release that is not live are running: "+human.Some(stray), "a swap did not finish, or someone started them by hand")
	}
	return out
}

// doubledSingletons names the singletons that have several containers at work.
func doubledSingletons(s *deployed.Service) (names []string) {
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
func RolesInOrder(s *deployed.Service) bool { return s.Live == "" || roleProblems(s) == nil }

// findMisplacedRoles names the parts of the live release that are down, and the stray ones of other releases that run.
func findMisplacedRoles(s *deployed.Service) (down, stray []string) {
	for _, c := range []*deployed.ColourState{&s.Blue, &s.Green} {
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

	return down, stray
}
