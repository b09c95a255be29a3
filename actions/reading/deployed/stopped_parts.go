package deployed

import (
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/identity"
	"ringside/actions/reading/record"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// StoppedPart is a long-lived part, such as a database, that the live release needs and that does not run.
type StoppedPart struct {
	record.Need
	Container *docker.Container // nil if it has been removed
}

// FindStoppedParts sets Stopped. It needs the readings of whole engines.
func (s *Service) FindStoppedParts(engines map[string]Reading[record.Holdings]) {
	colour := s.LiveWhereRead()
	live := s.Colour(colour)
	if colour == "" || live.Empty() {
		return
	}

	needs := live.Record().Needs
	if needs == nil {
		needs = s.guessNeeds(live, engines)
	}

	for _, n := range needs {
		on := engines[n.Engine]
		if on.Err != nil || on.At.IsZero() || on.Facts.History.ComposeProject() == "" {
			continue // its project was not read
		}

		part := StoppedPart{Need: n}
		runs := false
		for _, c := range on.Facts.Project {
			if c.Service == n.Part {
				part.Container = c
				runs = runs || c.State == docker.Running || c.State == docker.Restarting // a crash loop is reported as such
			}
		}
		if !runs {
			s.Stopped = append(s.Stopped, part)
		}
	}
}

// FindStoppedPartsIn is FindStoppedParts for a service that was read on its own.
func (s *Service) FindStoppedPartsIn(state *watch.State) {
	engines := map[string]Reading[record.Holdings]{}
	for _, name := range s.Engines {
		if facts, entry := docker.Latest(state, name); facts != nil {
			engines[name] = Reading[record.Holdings]{Facts: record.Gather(s.Name, facts.Containers, facts.Records), Err: entry.Err, At: entry.At}
		}
	}
	s.FindStoppedParts(engines)
}

// longestTask is the longest that a part without a restart policy is taken to be a task that ends by itself.
const longestTask = 10 * time.Minute

// guessNeeds is for a release whose record lists none. Its deploy has required servers to run, and tasks to have ended.
func (s *Service) guessNeeds(live *ColourState, engines map[string]Reading[record.Holdings]) (needs []record.Need) {
	release, _ := live.Release()
	for _, engine := range s.Engines {
		for _, c := range engines[engine].Facts.Project {
			role, _ := s.Role(c.Service)
			if role.Kind != fleet.LongLived || !slices.Contains(s.Places(role, live.Colour), engine) {
				continue
			}

			isServer := c.IsKeptUp() || c.State == docker.Paused
			outlivedDeploy := c.Finished.After(release.At) && (c.Started.Before(release.At) || c.Finished.Sub(c.Started) > longestTask)
			if n := (record.Need{Engine: engine, Part: c.Service}); (isServer || outlivedDeploy) && !slices.Contains(needs, n) {
				needs = append(needs, n)
			}
		}
	}
	return needs
}

// ExcuseStoppedParts drops those that are on hold, or that a run is at work on. A hold on the service
// excuses none: it silences their alerts, but the service is still down.
func ExcuseStoppedParts(f *fleet.Fleet, state *watch.State, list []Service, holds []actions.Hold, runs []actions.RunRecord, now time.Time) {
	for i := range list {
		s := &list[i]
		s.Stopped = slices.DeleteFunc(s.Stopped, func(p StoppedPart) bool {
			isHeld := slices.ContainsFunc(holds, func(h actions.Hold) bool {
				return h.Stands(now) && !h.Loud && identity.HoldApplies(&actions.Env{Fleet: f}, h, p.Target())
			})
			if isHeld {
				s.Held = append(s.Held, p)
			}
			return isHeld || p.isClaimed(state, now) || slices.ContainsFunc(runs, func(r actions.RunRecord) bool { return p.isWorkOf(f, r) })
		})
	}
}

// Target returns the part's container or, if that was removed, its engine.
func (p StoppedPart) Target() fleet.Target {
	if p.Container == nil {
		return fleet.Target{Kind: fleet.KindEngine, Name: p.Engine}
	}
	return p.Container.Target()
}

// mayBe also accepts a container that is being replaced: its successor's name begins with its own.
func (p StoppedPart) mayBe(container fleet.Target) bool {
	if p.Container == nil {
		return strings.Contains(container.Name, p.Part)
	}
	return strings.HasPrefix(p.Container.Name, container.Name)
}

// isClaimed reports whether a run, perhaps of another machine, says on the engine that it stops the part.
func (p StoppedPart) isClaimed(state *watch.State, now time.Time) bool {
	facts, _ := docker.Latest(state, p.Engine)
	stopsIt := func(a actions.Access) bool {
		return a.Mode == actions.Stopping && a.Target.Kind == fleet.KindContainer && p.mayBe(a.Target)
	}
	return facts != nil && slices.ContainsFunc(record.Claims(facts.Records), func(c record.Claim) bool {
		return now.Sub(c.At) < record.ClaimLife && slices.ContainsFunc(c.Accesses, stopsIt)
	})
}

func (p StoppedPart) isWorkOf(f *fleet.Fleet, r actions.RunRecord) bool {
	if !r.Alive || r.Status.Final() {
		return false
	}

	takesDown := func(e actions.Effect) bool { return e.Verb == actions.TakesDown }
	touched := slices.DeleteFunc(slices.Clone(r.Targets), func(t fleet.Target) bool { return t.Kind != fleet.KindContainer })
	for _, step := range r.Steps {
		touched = append(touched, actions.TargetsOf(step.Effects, takesDown)...)
	}

	host := f.HostOf(p.Target())
	return slices.ContainsFunc(touched, func(t fleet.Target) bool {
		switch t.Kind {
		case fleet.KindHost:
			return t.Name == host
		case fleet.KindUnit:
			return t.Scope == host && survey.IsEngineUnit(t.Name)
		case fleet.KindContainer:
			return t.Scope == p.Engine && p.mayBe(t)
		}
		return false
	})
}
