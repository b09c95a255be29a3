// Package endpointrules finds the problems of probed sites.
package endpointrules

import (
	"slices"

	"ringside/actions/problem"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// IsUnread reports whether a source's latest poll says nothing about what it watches.
func IsUnread(e watch.Entry) bool {
	report, isProbe := e.Facts.(*endpoint.Report)
	return e.Err != nil || isProbe && report.Stalled && report.Blind()
}

// Problems reports what the probes of endpoints have found.
func Problems(targets []endpoint.Target, state *watch.State) (out []problem.Problem) {
	for _, t := range targets {
		report, e := endpoint.Latest(state, t)
		p := problem.Problem{System: "endpoints", Severity: problem.Warning, Subject: t.Subject(), Scope: t.Source()}
		if e.Err != nil {
			p.ID, p.Text, p.Why = t.Source()+"/unread", "cannot be probed", fleet.Reason(e.Err)
			p.Since = e.Since
			p.Probe = &problem.Probe{Target: t}
			out = append(out, p)
			continue
		}
		if report == nil {
			continue
		}
		for _, f := range report.Findings {
			if f.Level == endpoint.Note {
				break
			}
			p.ID, p.Text, p.Do, p.Severity = t.Source()+"/"+f.Kind, f.Text, f.Fix, problem.Warning
			p.Advice = f.Advice
			if slices.ContainsFunc(out, func(q problem.Problem) bool { return q.ID == p.ID }) {
				p.ID += "/" + f.At[0].String()
			}
			if f.Level == endpoint.Critical {
				p.Severity = problem.Critical
			}
			if p.Why = f.Users; f.Answered != "" {
				p.Why += "; " + f.Answered
			}

			p.Probe = nil
			if p.Component().Kind == fleet.KindEndpoint {
				isAboutName := slices.Contains([]string{"no-address", "expired", "wrong-name", "untrusted"}, f.Kind)
				p.Probe = &problem.Probe{Target: t, Connects: report.Connects(), MayBeServerFault: !isAboutName}
			}
			out = append(out, p)
		}
	}
	return out
}
