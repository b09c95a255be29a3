// Package hostrules finds the problems of hosts that are read over SSH.
package hostrules

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/liveness"
	"ringside/backends/base/sanitize"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// Report is what is known about one host's operating system.
type Report struct {
	fleet.Host
	Entry    watch.Entry
	Facts    *survey.Facts    // last known facts; nil if it never answered
	Hold     string           // "on hold: REASON", or ""
	Findings []survey.Finding // worst first; if the host is unreachable, only that failure
}

// Level returns the level of the worst finding.
func (r *Report) Level() survey.Level {
	if len(r.Findings) == 0 {
		return 0
	}
	return r.Findings[0].Level
}

// add inserts findings by their level. It copies the list, which may be that of the facts.
func (r *Report) add(findings ...survey.Finding) {
	if len(findings) > 0 {
		r.Findings = slices.Concat(r.Findings, findings)
		slices.SortStableFunc(r.Findings, func(a, b survey.Finding) int { return cmp.Compare(b.Level, a.Level) })
	}
}

// Reports combines each host's own report with the report from its BMC. quiet has the
// reasons for the holds on hosts and units.
func Reports(hosts []*survey.Host, state *watch.State, quiet map[string]string, now time.Time) []*Report {
	reports := make([]*Report, len(hosts))
	isOwnClock := sync.OnceValue(func() bool { return findOwnClockError(state) != 0 })
	for i, h := range hosts {
		r := &Report{Host: h.Spec()}
		if why := quiet[r.Name]; why != "" {
			r.Hold = sanitize.Line("on hold: " + why)
		}

		r.Facts, r.Entry = survey.Latest(state, r.Name)
		switch {
		case r.Entry.Err != nil:
			r.Findings = []survey.Finding{describeSilence(r, state, now)}
		case r.Facts != nil:
			r.Findings = excuseHeldUnits(r.Name, r.Facts.Findings, quiet)
			r.add(describeKills(r, state, now)...)
			if r.Facts.Clock.IsOff && !isOwnClock() {
				r.add(describeClock(r.Facts.Clock))
			}
		}
		reports[i] = r
	}

	rateSilentHosts(hosts, reports)
	rateMissingMarkers(reports)
	return reports
}

// rateMissingMarkers makes a missing marker a warning if most hosts have one.
func rateMissingMarkers(reports []*Report) {
	var read, marked int
	for _, r := range reports {
		if r.Facts == nil {
			continue
		}
		read++
		if r.Facts.Marker != "" {
			marked++
		}
	}

	if 2*marked <= read {
		return
	}

	for _, r := range reports {
		if i := slices.IndexFunc(r.Findings, func(f survey.Finding) bool { return f.Kind == survey.KindNoMarker }); i >= 0 {
			r.Findings = slices.Clone(r.Findings)
			r.Findings[i].Level = survey.Warning
		}
	}
}

// excuseHeldUnits turns the findings about daemons that are stopped and on hold into notes, so that
// nobody is advised to start them.
func excuseHeldUnits(host string, findings []survey.Finding, quiet map[string]string) []survey.Finding {
	why := func(f survey.Finding) string { return cmp.Or(quiet[host+"/"+f.Unit], quiet[host]) }
	held := func(f survey.Finding) bool { return f.Unit != "" && why(f) != "" }
	if !slices.ContainsFunc(findings, held) {
		return findings
	}

	findings = slices.Clone(findings)
	for i, f := range findings {
		if held(f) {
			findings[i] = survey.Finding{
				Kind:   f.Kind,
				Key:    f.Unit + "/held",
				Level:  survey.Note,
				Text:   f.Unit + " is stopped, and on hold",
				Detail: why(f),
				Since:  f.Since,
			}
		}
	}
	slices.SortStableFunc(findings, func(a, b survey.Finding) int { return cmp.Compare(b.Level, a.Level) })
	return findings
}

// FailedEarlier returns the units that are no problem only because they were never seen to work.
func (r *Report) FailedEarlier() (units []fleet.Target) {
	for _, f := range r.Findings {
		if unit, found := strings.CutSuffix(f.Key, "/failed-before"); found {
			units = append(units, survey.Unit{Name: unit}.Target(r.Host))
		}
	}
	return units
}

// StartedOnHold adds a finding for each unit that has started since it was put on hold, and
// returns the reports. It uses the unit's age, because the host's clock may differ from ours.
func StartedOnHold(reports []*Report, heldSince map[string]time.Time) []*Report {
	for _, r := range reports {
		if r.Facts == nil || r.Entry.Err != nil {
			continue
		}

		for _, u := range r.Facts.AllUnits() {
			since, held := heldSince[r.Name+"/"+u.Name]
			started := r.Entry.At.Add(-u.Age)
			runsSinceKnownTime := u.Life() != 0 && (!u.Started.IsZero() || u.Age > 0)
			if held && runsSinceKnownTime && started.After(since) {
				r.add(survey.Finding{
					Kind:   survey.KindUnit,
					Key:    u.Name + "/started-on-hold",
					Level:  survey.Warning,
					Text:   u.Name + " was started while on hold",
					Do:     "remove the hold, or stop it",
					Advice: advice.Action("units.stop", u.Target(r.Host)),
					Since:  started,
				})
			}
		}
	}
	return reports
}

func describeSilence(r *Report, state *watch.State, now time.Time) survey.Finding {
	f := survey.Finding{Kind: survey.KindSSH, Level: survey.Warning, Text: fleet.Reason(r.Entry.Err), Since: r.Entry.Since}
	if e := (*fleet.Error)(nil); errors.As(r.Entry.Err, &e) {
		f.Text = e.Why
		f.Do = e.Hint
	}

	power, e := bmcstate.Latest(state, r.Name)
	switch {
	case power == nil || e.Err != nil:
	case power.Power == bmcstate.Off: // already reported as a power problem
		return survey.Finding{Kind: survey.KindSSH, Level: survey.Note, Text: "power is off", Since: power.Changed}
	case now.Sub(power.Changed) < liveness.BootTime:
		return survey.Finding{
			Kind:  survey.KindSSH,
			Level: survey.Note,
			Text:  "just powered on, no answer yet",
			Since: power.Changed,
		}
	}
	return f
}

// Problems returns one problem for each group that needs attention, within a site and an
// environment. Hosts in the quiet map are on hold and are skipped, because any stopped daemon on
// them was stopped on purpose.
func Problems(reports []*Report, quiet map[string]string) (out []problem.Problem) {
	type route struct{ site, environment string }
	var routes []route
	byRoute := map[route][]*Report{}
	for _, r := range reports {
		if quiet[r.Name] != "" {
			continue
		}
		k := route{r.Site, r.Environment}
		if byRoute[k] == nil {
			routes = append(routes, k)
		}
		byRoute[k] = append(byRoute[k], r)
	}

	for _, k := range routes {
		for _, g := range Groups(byRoute[k]) {
			if g.Level >= survey.Warning {
				out = append(out, g.problem())
			}
		}
	}

	slices.SortStableFunc(out, func(a, b problem.Problem) int { return cmp.Compare(b.Severity, a.Severity) })
	problem.DistinguishIDs(out)
	return out
}

// ProblemOf returns one host's finding as a problem.
func ProblemOf(r *Report, f survey.Finding) problem.Problem {
	p := problem.Problem{
		ID:       problem.SSH.Symptom(f.Kind).Of(r.Name, f.Key),
		Severity: problem.Warning,
		System:   "hosts",
		Scope:    r.Entry.Source,
		Subject:  fleet.Target{Kind: problem.KindHosts, Name: r.Name, Site: r.Site, Environment: r.Environment},
		Text:     f.Text,
		Why:      cmp.Or(f.Detail, "read over SSH"),
		Do:       f.Fix(),
		Advice:   f.Advice,
		Since:    f.Since,
	}

	if f.Level == survey.Critical {
		p.Severity = problem.Critical
	}
	return p
}
