package impact

import (
	"slices"
	"strings"
	"time"

	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// probedSite is what a probe says about where a site's fault may be.
type probedSite struct {
	target           endpoint.Target
	connects         bool // something accepts its connections
	mayBeServerFault bool // and not one of its DNS or its certificate
}

// IsFailingSite reports whether the problem is that an endpoint's users are not served.
func (p Problem) IsFailingSite() bool { return p.probed != nil && p.Severity == Critical }

// IsUnreachableSite reports whether no connection to an endpoint succeeds, which may be this machine's fault.
func (p Problem) IsUnreachableSite() bool { return p.probed != nil && !p.probed.connects }

// RateUnprobed makes it critical if a production endpoint could not be probed for a while: when its name
// servers fail, users cannot reach it either. The problems must already have their Since.
func RateUnprobed(problems []Problem, now time.Time) {
	for i := range problems {
		p := &problems[i]
		isUnprobed := p.probed != nil && strings.HasSuffix(p.ID, "/unread") && !p.probed.target.NeedsProxy()
		if isUnprobed && fleet.IsProduction(p.Subject.Environment) && now.Sub(p.Since) >= unseenAfter {
			p.Severity = Critical
		}
	}
}

// IsUnread reports whether a source's latest poll says nothing about what it watches.
func IsUnread(e watch.Entry) bool {
	report, isProbe := e.Facts.(*endpoint.Report)
	return e.Err != nil || isProbe && report.Stalled && report.Blind()
}

// Endpoints reports what the probes of endpoints have found.
func Endpoints(targets []endpoint.Target, state *watch.State) (out []Problem) {
	for _, t := range targets {
		e, _ := state.Entry(t.Source())
		report, _ := e.Facts.(*endpoint.Report)
		p := Problem{System: "endpoints", Severity: Warning, Subject: t.Subject(), Scope: t.Source()}
		if e.Err != nil {
			p.ID, p.Text, p.Why = t.Source()+"/unread", "cannot be probed", fleet.Reason(e.Err)
			p.Since = e.Since
			p.probed = &probedSite{target: t}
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

			p.probed = nil
			if p.Component().Kind == fleet.KindEndpoint {
				isAboutName := slices.Contains([]string{"no-address", "expired", "wrong-name", "untrusted"}, f.Kind)
				p.probed = &probedSite{target: t, connects: report.Connects(), mayBeServerFault: !isAboutName}
			}
			out = append(out, p)
		}
	}
	return out
}
