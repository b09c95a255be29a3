package alerts

import (
	"slices"

	"ringside/actions"
	"ringside/actions/monitoring/rules/endpointrules"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
)

// ListParts returns the pages and the containers of a service.
func ListParts(f *fleet.Fleet, state *watch.State, service string) (parts []deployed.Part) {
	s, isKnown := f.Service(service)
	if !isKnown {
		return nil
	}

	for _, site := range endpointrules.SitesOf(f, service) {
		parts = append(parts, deployed.Part{Target: site.Subject()})
	}
	return append(parts, deployed.ListParts(f, state, s)...)
}

// ListSilencedWith returns what a service's hold or acknowledgement silences besides the service.
func ListSilencedWith(f *fleet.Fleet, state *watch.State, service string) (targets []fleet.Target) {
	for _, part := range ListParts(f, state, service) {
		if !part.IsShared {
			targets = append(targets, part.Target)
		}
	}
	return targets
}

// IsSilencedByHold reports whether a service has a hold that is not loud.
func IsSilencedByHold(m Moment, s fleet.Service) bool {
	return slices.ContainsFunc(m.Holds, func(h actions.Hold) bool { return h.Silences(m.Now) && h.Target.Key() == s.Target().Key() })
}

// FindStoppedSharedParts returns a problem for each stopped part of a held service that others use. Otherwise
// only the service would report the stop, and its hold silences that.
func FindStoppedSharedParts(m Moment) (found []problem.Problem) {
	for _, s := range m.Services {
		if s.Stopped == nil || !IsSilencedByHold(m, s.Service) {
			continue
		}

		for _, part := range deployed.ListParts(m.Fleet, m.State, s.Service) {
			isStopped := slices.ContainsFunc(s.Stopped, func(p deployed.StoppedPart) bool { return p.Target() == part.Target })
			hasProblem := func(p problem.Problem) bool { return p.Subject.Key() == part.Key() }
			if !part.IsShared || !isStopped || slices.ContainsFunc(slices.Concat(m.Problems, found), hasProblem) {
				continue
			}

			p := problem.Problem{
				ID:       problem.ContainerExited.Of(part.ID),
				Severity: problem.Critical,
				System:   "docker",
				Subject:  part.Target,
				Text:     "does not run, and is also used outside " + s.Name,
				Why:      "the hold on " + s.Name + " does not silence what others use",
			}
			p.Advise("if the stop is meant, run: %s", advice.Command("hold add", "container:"+part.String()).Needing("reason"))
			found = append(found, p)
		}
	}
	return found
}

// ListFailuresOf returns the failures of a service's pages and parts that no hold or run explains.
func (p *Planner) ListFailuresOf(m Moment, service string) (failures []problem.ID) {
	parts, quiet := ListParts(m.Fleet, m.State, service), p.Silences(m)
	for _, x := range m.Problems {
		isIts := x.Subject.Kind == fleet.KindService && x.Subject.Name == service
		isOfPart := slices.ContainsFunc(parts, func(part deployed.Part) bool { return part.Key() == x.Subject.Key() })
		if (isIts || isOfPart) && mayFailUsers(x) && whyQuiet(quiet, labels(m.Fleet, x)) == "" {
			failures = append(failures, x.ID)
		}
	}
	return failures
}

// mayFailUsers is false for what can stand for days beside a working website, such as a job that has failed.
func mayFailUsers(p problem.Problem) bool {
	switch p.Subject.Kind {
	case fleet.KindEndpoint:
		return p.IsFailingSite() && p.Probe.MayBeServerFault
	case fleet.KindContainer:
		isFailing := p.Severity == problem.Critical || p.IsCrashLoop() || p.ID.Has(problem.ContainerUnhealthy)
		return isFailing && !p.IsOfIdleRelease && !p.MayBeJob
	}
	return p.IsServiceFailure()
}
