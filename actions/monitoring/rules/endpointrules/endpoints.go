// Package endpointrules finds the problems of probed sites.
package endpointrules

import (
	"slices"
	"sync"

	"ringside/actions/problem"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// IsUnread reports whether a source's latest poll says nothing about what it watches.
func IsUnread(e watch.Entry) bool {
	report, isProbe := e.Facts.(*endpoint.Report)
	isBlindProbe := isProbe && report.Stalled && report.Blind()
	return e.Err != nil || isBlindProbe
}

// Problems reports what the probes of endpoints have found.
func Problems(f *fleet.Fleet, targets []endpoint.Target, state *watch.State) (out []problem.Problem) {
	hosts := sync.OnceValue(func() HostsByAddress { return f.Addresses() })
	for _, t := range targets {
		for _, p := range listProblemsOf(t, state) {
			service, _ := ServiceBehind(f, t)
			p.Service = service.Name
			if p.Probe != nil {
				p.Probe.Hosts = hosts().Serving(t, state)
				p.Probe.NeedsProxy = t.NeedsProxy()
			}
			out = append(out, p)
		}
	}
	return out
}

// kindsOfServer are the findings that are the same for all pages of a site. One page reports them.
var kindsOfServer = []string{
	"no-address", "stale-hint", "stale-ech", "record-port",
	"expiring", "expired", "wrong-name", "untrusted", "old-tls",
	"no-h2", "h3-fails", "h3-unannounced", "alt-svc-port",
}

func listProblemsOf(t endpoint.Target, state *watch.State) (out []problem.Problem) {
	report, entry := endpoint.Latest(state, t)
	if entry.Err != nil && t.SharesServer {
		return nil
	}
	if entry.Err != nil {
		p := newProblem(t, problem.SiteUnprobed)
		p.Text = "cannot be probed"
		p.Why = fleet.Reason(entry.Err)
		p.Since = entry.Since
		p.Probe = &problem.Probe{}
		return []problem.Problem{p}
	}

	if report == nil {
		return nil
	}

	isListed := map[string]bool{} // by kind
	for _, finding := range report.Findings {
		if finding.Level == endpoint.Note { // the worst come first
			break
		}

		if t.SharesServer && slices.Contains(kindsOfServer, finding.Kind) {
			continue
		}

		p := describeFinding(t, report, finding)
		if isListed[finding.Kind] {
			p.ID = problem.Endpoints.Symptom(finding.Kind).Of(t.Name, finding.At[0].String())
		}
		isListed[finding.Kind] = true
		out = append(out, p)
	}
	return out
}

func newProblem(t endpoint.Target, symptom problem.Symptom) problem.Problem {
	return problem.Problem{
		ID:       symptom.Of(t.Name),
		System:   "endpoints",
		Severity: problem.Warning,
		Subject:  t.Subject(),
		Scope:    t.Source(),
	}
}

func describeFinding(t endpoint.Target, report *endpoint.Report, finding endpoint.Finding) problem.Problem {
	p := newProblem(t, problem.Endpoints.Symptom(finding.Kind))
	p.Text = finding.Text
	p.Why = finding.Users
	p.Do = finding.Fix
	p.Advice = finding.Advice
	if finding.Answered != "" {
		p.Why += "; " + finding.Answered
	}
	if finding.Level == endpoint.Critical {
		p.Severity = problem.Critical
	}

	if failsRequests := p.Component().Kind == fleet.KindEndpoint; failsRequests {
		isAboutName := slices.Contains([]string{"no-address", "expired", "wrong-name", "untrusted"}, finding.Kind)
		p.Probe = &problem.Probe{
			Name:             report.Host,
			IsNew:            report.IsNew,
			Connects:         report.Connects(),
			MayBeServerFault: !isAboutName,
			ServesErrors:     slices.Contains([]string{"status", "unexpected", endpoint.TurnedAway, endpoint.Intermittent}, finding.Kind),
		}
		if len(report.Addresses) > 0 {
			p.Probe.Address = report.Addresses[0].At.Addr()
			p.Probe.Port = report.Addresses[0].At.Port()
		}
	}
	return p
}
