package causes

import (
	"slices"

	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
)

// markIdleReleases withdraws the advice to start a container whose release is not live.
func markIdleReleases(services []deployed.Service, problems []problem.Problem) {
	hasExited := func(p problem.Problem) bool { return p.ID.Has(problem.ContainerExited) }
	if !slices.ContainsFunc(problems, hasExited) {
		return
	}

	standings := deployed.StandingsOf(services...)
	for i := range problems {
		if p := &problems[i]; hasExited(*p) && standings[p.Subject.ID].IsOutOfService() {
			p.Do = "check its log; its release is not live"
			p.IsOfIdleRelease = true
		}
	}
}
