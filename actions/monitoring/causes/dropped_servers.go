package causes

import (
	"sync"

	"ringside/actions/monitoring/notices"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/fleet"
)

// joinDroppedServers lists a server that HAProxy has marked down under a failure on its host that began with it.
func joinDroppedServers(w deployed.Picture, problems []problem.Problem) {
	failures := sync.OnceValue(func() []suspect { return listFailures(w, problems) })
	for i, drop := range problems {
		if !drop.ID.Has(problem.ServerDropped) || drop.Cause != "" {
			continue
		}

		for _, failure := range failures() {
			isWholeHost := failure.Component().Kind == fleet.KindHost
			beganWithIt := !failure.Since.IsZero() && BeganTogether(drop, failure.Problem)
			explainsIt := isWholeHost || (beganWithIt && !lacksPublishedPort(w, failure))
			if failure.host == drop.Subject.Name && explainsIt {
				problems[i].Cause = failure.root
				break
			}
		}
	}
}

// blameStopsForDrops names the stop on a dropped server's host that came with the drop.
func blameStopsForDrops(problems []problem.Problem, stops []notices.Stop) {
	for i, drop := range problems {
		if !drop.ID.Has(problem.ServerDropped) || drop.Cause != "" {
			continue
		}

		for _, stop := range listStopped(stops) {
			if stop.host == drop.Subject.Name && !stop.Since.IsZero() && BeganTogether(drop, stop.Problem) {
				blame(&problems[i], stop, true)
				break
			}
		}
	}
}
