package impact

import (
	"slices"

	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// Endpoints reports what the probes of endpoints have found.
func Endpoints(targets []endpoint.Target, state *watch.State) (out []Problem) {
	for _, t := range targets {
		e, _ := state.Entry(t.Source())
		report, _ := e.Facts.(*endpoint.Report)
		p := Problem{System: "endpoints", Severity: Warning, Subject: t.Subject(), Scope: t.Source()}
		if e.Err != nil {
			p.ID, p.Text, p.Why = t.Source()+"/unread", "cannot be probed", fleet.Reason(e.Err)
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
			p.ID, p.Text, p.Do, p.Severity = t.Source()+"/"+f.Kind, f.Text, f.Fix, Warning
			p.Advice = f.Advice
			if slices.ContainsFunc(out, func(q Problem) bool { return q.ID == p.ID }) {
				p.ID += "/" + f.At[0].String()
			}
			if f.Level == endpoint.Critical {
				p.Severity = Critical
			}
			if p.Why = f.Users; f.Answered != "" {
				p.Why += "; " + f.Answered
			}
			out = append(out, p)
		}
	}
	return out
}
