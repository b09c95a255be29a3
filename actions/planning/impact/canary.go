package impact

import (
	"fmt"
	"strings"

	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// Share returns the largest canary on any of the service's proxies.
func (s *Service) Share() (most traffic.Share) {
	for _, p := range s.Proxies {
		if p.View != nil && p.View.Splits() && p.View.Canary.Percent > most.Percent {
			most = p.View.Canary
		}
	}
	return most
}

// canaryProblem returns the problem of a canary that no run is known to watch.
func canaryProblem(s *Service) (p Problem, ok bool) {
	share := s.Share()
	if share.Percent == 0 || s.Running {
		return p, false
	}
	r, _ := s.Colour(share.To).Release()
	p = Problem{ID: "service/canary/" + s.Name, Severity: Warning, System: "services", Subject: s.Target(),
		Text: fmt.Sprintf("%d %% of users are on the canary %s", share.Percent, strings.TrimSpace(string(share.To)+" "+r.Version)),
		Why:  "no run in Ringside's records is watching it"}
	p.Advise("%s ends it at once", advice.Action("service.rollback", s.Target()))
	if s.Unfinished != "" {
		p.Severity, p.Text = Critical, p.Text+", and no run is watching it"
		p.Why, p.Do = "run "+s.Unfinished+" was interrupted", p.Do+", or resume that run"
	}
	return p, true
}

// canaryLoss describes what taking containers of the canary's colour away does to its users.
func (l *Loss) canaryLoss(s *Service, what string) {
	l.ID, l.Level, l.Text = "services/canary", "warn", fmt.Sprintf("%d %% of users may get errors: the canary %s", s.Share().Percent, what)
	*l = l.advise("; first run: ", advice.Action("service.abort", s.Target()))
}
