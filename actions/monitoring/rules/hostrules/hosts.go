// Package hostrules finds the problems of hosts that are read over SSH.
package hostrules

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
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

// Reports combines each host's own report with the report from its BMC. quiet has the
// reasons for the holds on hosts and units.
func Reports(hosts []*survey.Host, state *watch.State, quiet map[string]string, now time.Time) []*Report {
	out, read, marked := make([]*Report, len(hosts)), 0, 0
	for i, h := range hosts {
		r := &Report{Host: h.Spec()}
		if why := quiet[r.Name]; why != "" {
			r.Hold = sanitize.Line("on hold: " + why)
		}
		r.Facts, r.Entry = survey.Latest(state, r.Name)
		if r.Facts != nil {
			r.Findings = onHold(r.Name, r.Facts.Findings, quiet)
			if read++; r.Facts.Marker != "" {
				marked++
			}
		}
		if r.Entry.Err != nil {
			r.Findings = []survey.Finding{noAnswer(r, state, now)}
		}
		out[i] = r
	}
	rateSilentHosts(hosts, out)

	for _, r := range out { // a missing marker matters only if most hosts have one
		if i := slices.IndexFunc(r.Findings, func(f survey.Finding) bool { return f.Kind == survey.KindNoMarker }); i >= 0 && 2*marked > read {
			r.Findings = slices.Clone(r.Findings)
			r.Findings[i].Level = survey.Warning
		}
	}
	return out
}

// onHold turns the findings about daemons that are stopped and on hold into notes, so that
// nobody is advised to start them.
func onHold(host string, findings []survey.Finding, quiet map[string]string) []survey.Finding {
	why := func(f survey.Finding) string { return cmp.Or(quiet[host+"/"+f.Unit], quiet[host]) }
	held := func(f survey.Finding) bool { return f.Unit != "" && why(f) != "" }
	if !slices.ContainsFunc(findings, held) {
		return findings
	}
	findings = slices.Clone(findings)
	for i, f := range findings {
		if held(f) {
			findings[i] = survey.Finding{Kind: f.Kind, Key: f.Unit + "/held", Level: survey.Note, Text: f.Unit + " is stopped, and on hold", Detail: why(f), Since: f.Since}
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
			if started := r.Entry.At.Add(-u.Age); held && u.Life() != 0 && (!u.Started.IsZero() || u.Age > 0) && started.After(since) {
				r.Findings = append(slices.Clone(r.Findings), survey.Finding{Kind: survey.KindUnit, Key: u.Name + "/started-on-hold", Level: survey.Warning,
					Text: u.Name + " was started while on hold", Do: "remove the hold, or stop it", Advice: advice.Action("units.stop", u.Target(r.Host)), Since: started})
				slices.SortStableFunc(r.Findings, func(a, b survey.Finding) int { return cmp.Compare(b.Level, a.Level) })
			}
		}
	}
	return reports
}

func noAnswer(r *Report, state *watch.State, now time.Time) survey.Finding {
	f := survey.Finding{Kind: survey.KindSSH, Level: survey.Warning, Text: fleet.Reason(r.Entry.Err), Since: r.Entry.Since}
	if e := (*fleet.Error)(nil); errors.As(r.Entry.Err, &e) {
		f.Text, f.Do = e.Why, e.Hint
	}
	power, e := bmcstate.Latest(state, r.Name)
	switch {
	case power == nil || e.Err != nil:
	case power.Power == bmcstate.Off: // already reported as a power problem
		return survey.Finding{Kind: survey.KindSSH, Level: survey.Note, Text: "power is off", Since: power.Changed}
	case now.Sub(power.Changed) < liveness.BootTime:
		return survey.Finding{Kind: survey.KindSSH, Level: survey.Note, Text: "just powered on, no answer yet", Since: power.Changed}
	}
	return f
}

// Group is a finding and the hosts that share it. Detail and Do come from the first
// host; Advice covers them all.
type Group struct {
	survey.Finding
	ID    string
	Rack  string // set if hosts in one rack lost the same link, which suggests a switch fault
	Hosts []*Report

	former   string           // see Problem.former
	findings []survey.Finding // one for each host
}

// Names returns the hosts as a range.
func (g *Group) Names() string {
	names := make([]string, len(g.Hosts))
	for i, h := range g.Hosts {
		names[i] = h.Name
	}
	return fleet.Fold(names)
}

// Groups groups identical findings across hosts, worst first.
func Groups(reports []*Report) (out []*Group) {
	type spot struct{ site, rack string }
	type key struct {
		text  string
		level survey.Level
		spot
	}
	inRack := map[key]int{}
	for _, r := range reports {
		for _, f := range r.Findings {
			if f.Kind == survey.KindLostLeg && r.Rack != "" {
				inRack[key{f.Text, f.Level, spot{r.Site, r.Rack}}]++
			}
		}
	}
	groups, taken := map[key]*Group{}, map[string]bool{}
	for _, r := range reports {
		for _, f := range r.Findings {
			k := key{f.Text, f.Level, spot{r.Site, r.Rack}}
			if inRack[k] < problem.GroupFrom {
				k.spot = spot{}
			}
			g := groups[k]
			if g == nil {
				g = &Group{Finding: f, Rack: k.rack}
				g.ID = "ssh/" + k.site + "/" + k.rack + "/" + f.Kind + "/" + f.Key
				if f.Key == "" || taken[g.ID] {
					g.ID += "/" + r.Name
				}
				taken[g.ID] = true
				g.former = "ssh/" + k.site + "/" + k.rack + "/" + f.Text
				if g.Rack != "" {
					g.Do = fmt.Sprintf("%d hosts in rack %s lost the same link: check its switch", inRack[k], g.Rack)
				}
				if f.Advice != nil && f.Advice.Action != "" {
					g.Advice = advice.Action(f.Advice.Action) // the group's own, for the targets of all its hosts
				}
				groups[k], out = g, append(out, g)
			}
			if g.Advice != nil && f.Advice != nil && f.Advice.Action != "" && f.Advice.Action == g.Advice.Action {
				g.Advice.Targets = append(g.Advice.Targets, f.Advice.Targets...)
			}
			g.Hosts, g.Since = append(g.Hosts, r), watch.Earlier(g.Since, f.Since)
			g.findings = append(g.findings, f)
		}
	}
	slices.SortStableFunc(out, func(a, b *Group) int { return cmp.Compare(b.Level, a.Level) })
	return out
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

func (g *Group) problem() problem.Problem {
	first := g.Hosts[0]
	p := ProblemOf(first, g.Finding)
	p.ID, p.FormerID, p.Subject.Name = g.ID, g.former, g.Names()
	if len(g.Hosts) > 1 && g.Detail != "" {
		p.Why = first.Name + ": " + g.Detail
	}
	if g.Rack != "" {
		p.Text, p.Why, p.Do = g.Do, g.Text, ""
	}

	for i, r := range g.Hosts {
		p.Members = append(p.Members, ProblemOf(r, g.findings[i]))
	}
	return p
}

// ProblemOf returns one host's finding as a problem.
func ProblemOf(r *Report, f survey.Finding) problem.Problem {
	p := problem.Problem{ID: "ssh///" + f.Kind + "/" + f.Key + "/" + r.Name, Severity: problem.Warning, System: "hosts", Scope: r.Entry.Source,
		Subject: fleet.Target{Kind: problem.KindHosts, Name: r.Name, Site: r.Site, Environment: r.Environment},
		Text:    f.Text, Why: cmp.Or(f.Detail, "read over SSH"), Do: f.Fix(), Advice: f.Advice, Since: f.Since}
	if f.Level == survey.Critical {
		p.Severity = problem.Critical
	}
	return p
}
