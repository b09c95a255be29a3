package causes

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"ringside/actions/monitoring/notices"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
)

// Dependency is a container that is down or unwell, and that another needs.
type Dependency struct {
	*docker.Container      // nil if there is none
	IsKnown           bool // by depends_on, its name in the settings, or a service's roles; else it is only in the same project
}

// FindTroubledDependency returns the last in the chain of a container's troubled dependencies.
func FindTroubledDependency(w deployed.Picture, t fleet.Target, now time.Time) (deepest Dependency) {
	own := findContainer(w, t)
	visited := map[*docker.Container]bool{}
	isKnown := true

	for own != nil {
		visited[own] = true
		next := findDirectDependency(w, own, now)
		if next.Container == nil || visited[next.Container] {
			break
		}

		isKnown = isKnown && next.IsKnown
		deepest = Dependency{next.Container, isKnown}
		if !mayFollowFromOthers(next.Container) {
			break
		}
		own = next.Container
	}
	return deepest
}

func findContainer(w deployed.Picture, t fleet.Target) *docker.Container {
	facts, _ := docker.Latest(w.State, t.Scope)
	if facts == nil || t.Kind != fleet.KindContainer {
		return nil
	}

	for _, c := range facts.Containers {
		if c.ID == t.ID {
			return c
		}
	}
	return nil
}

// mayFollowFromOthers is false for a container that somebody has stopped, or whose trouble is its own.
func mayFollowFromOthers(c *docker.Container) bool {
	const firstSignalCode = 129
	if c.OOM || c.StartError != "" {
		return false
	}
	if c.State == docker.Exited {
		return c.ExitCode > 0 && c.ExitCode < firstSignalCode
	}
	return c.State == docker.Running || c.State == docker.Restarting
}

func findDirectDependency(w deployed.Picture, own *docker.Container, now time.Time) (found Dependency) {
	service := findServiceOf(w, own)
	if service.History.Restore.Unfinished {
		return found // nothing may start on that data
	}
	for _, part := range service.Stopped { // on any engine
		if part.Container != nil && part.Container != own {
			return Dependency{part.Container, true}
		}
	}

	facts, _ := docker.Latest(w.State, own.Engine)
	if facts == nil {
		return found
	}
	nameFor := sync.OnceValue(func() func(*docker.Container) string { return sharing.Of(facts).CallerOf(own).NameFor })

	for _, other := range facts.Containers {
		if other == own || isWell(other, now) || isMeantToBeDown(other) {
			continue
		}

		condition, isDeclared := sharing.Dependency(own, other)
		switch {
		case condition == "service_completed_successfully":
		case condition == "service_healthy":
			return Dependency{other, true}
		case sharing.MayBeJob(other):
		case isDeclared, isLongLivedPart(service, other), nameFor()(other) != "":
			return Dependency{other, true}
		case mayNeedSibling(own, other, now) && (found.Container == nil || sharing.KeepsData(other)):
			found.Container = other
		}
	}
	return found
}

func isWell(c *docker.Container, now time.Time) bool {
	return c.State == docker.Running && c.Health != docker.Unhealthy && !c.IsInCrashLoop(now)
}

func isMeantToBeDown(c *docker.Container) bool {
	_, isReplaced := c.Replaced()
	isRelease := cmp.Or(c.Labels[fleet.LabelColour], c.Labels[fleet.LabelRoleColour]) != ""
	return isReplaced || isRelease || sharing.IsDeclaredJob(c)
}

// mayNeedSibling is for two parts of a project that declares nothing. A database needs no other part.
func mayNeedSibling(own, other *docker.Container, now time.Time) bool {
	isSibling := other.IsProjectMember() && other.Project == own.Project && other.Service != own.Service
	_, isReverse := sharing.Dependency(other, own)
	isDatabase := sharing.RunsServer(own) && sharing.KeepsData(own)
	if !isSibling || isReverse || isDatabase {
		return false
	}

	wasJustStopped := other.State == docker.Paused || (other.State == docker.Exited && now.Sub(other.Finished) < time.Hour)
	mayExplain := !isWell(own, now) && (wasJustStopped || sharing.KeepsData(other))
	return sharing.RunsServer(other) || mayExplain
}

// isLongLivedPart goes by the service's record, since a colour's containers have no Compose labels.
func isLongLivedPart(s *deployed.Service, c *docker.Container) bool {
	role, _ := s.Role(c.Service)
	return role.Kind == fleet.LongLived && c.IsProjectMember() && c.Project == s.History.ComposeProject()
}

// findServiceOf returns the service that has deployed a container, or an empty one.
func findServiceOf(w deployed.Picture, c *docker.Container) *deployed.Service {
	for i := range w.Services {
		if w.Services[i].Name == c.Labels[fleet.LabelService] {
			return &w.Services[i]
		}
	}
	return &deployed.Service{}
}

// maxBlamed bounds the failing containers that get a suspect, since each takes a pass over its engine.
const maxBlamed = 50

// blameDependencies gives the failing containers their suspects, the worst first.
func blameDependencies(w deployed.Picture, problems []problem.Problem, stops []notices.Stop, now time.Time) {
	examined := 0
	firstVictim := map[*docker.Container]problem.ID{} // of each known dependency

	for i := range problems {
		p := &problems[i]
		if examined == maxBlamed || p.Cause != "" || p.Component().Kind != fleet.KindContainer {
			continue
		}

		examined++
		own := findContainer(w, p.Subject)
		if own == nil || !mayFollowFromOthers(own) {
			continue
		}
		needed := FindTroubledDependency(w, p.Subject, now)
		if needed.Container == nil {
			if name := findMissingDependency(w, own); name != "" {
				blame(p, suspect{Problem: problem.Problem{Subject: p.Subject, Text: "needs " + name + ", which has no container"}}, false)
			}
			continue
		}

		s := describeDependency(needed.Container, problems, stops)
		blame(p, s, needed.IsKnown)
		switch first, hasVictim := firstVictim[needed.Container]; {
		case !needed.IsKnown:
		case s.Severity == problem.Critical:
			p.SharesAlert = append(p.SharesAlert, s.ID)
		case hasVictim:
			p.SharesAlert = append(p.SharesAlert, first)
		default:
			firstVictim[needed.Container] = p.ID
		}
	}
}

// findMissingDependency names a service in a container's depends_on that is no job and has no container, or returns "".
func findMissingDependency(w deployed.Picture, own *docker.Container) string {
	facts, _ := docker.Latest(w.State, own.Engine)
	conditions := own.DependsOn()
	if facts == nil {
		return ""
	}

	for _, name := range slices.Sorted(maps.Keys(conditions)) {
		isIt := func(c *docker.Container) bool { return c.Project == own.Project && c.Service == name }
		if conditions[name] != "service_completed_successfully" && !slices.ContainsFunc(facts.Containers, isIt) {
			return sanitize.Line(name)
		}
	}
	return ""
}

// describeDependency returns a container's own problem, or else its stop.
func describeDependency(c *docker.Container, problems []problem.Problem, stops []notices.Stop) suspect {
	for _, p := range problems {
		if p.Subject.ID == c.ID && p.Component().Kind == fleet.KindContainer {
			p.Suspect = nil // two containers may need each other
			p.Do = c.Name + ": " + p.Do
			return suspect{Problem: p, root: p.ID}
		}
	}

	if i := slices.IndexFunc(stops, func(s notices.Stop) bool { return s.Target.ID == c.ID }); i >= 0 {
		return suspectStop(stops[i])
	}
	return suspectStop(notices.DescribeStoppedContainer(c, ""))
}
