package servicerules

import (
	"fmt"

	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// restartProblems reports the servers that a restart has taken out of a proxy, unless a run is known to be at work.
func restartProblems(s *deployed.Service) (out []problem.Problem) {
	for _, proxy := range s.Proxies {
		if proxy.View == nil || proxy.Err != nil || s.Running || s.IsRestarting {
			continue
		}

		for _, c := range fleet.Colours {
			for _, server := range proxy.View.Side(c).OutForRestart() {
				p := newProblem(s, problem.Services.Symptom("left-out").Of(proxy.Name, string(c), server.Name, s.Name), problem.Warning)
				p.Text = fmt.Sprintf("a replica of %s gets no users: a restart took its server %s out of proxy %s", c, server.Name, proxy.Name)
				p.Why = "that restart was interrupted, has failed, or still runs on another machine"
				p.Advise("%s puts it back once it answers", advice.Action("service.settle", s.Target()))
				out = append(out, p)
			}
		}
	}
	return out
}
