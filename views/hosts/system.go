// Package hosts adds SSH to the Hosts page: what the hosts' operating systems report, a shell,
// and commands on many hosts.
package hosts

import (
	"fmt"
	"slices"

	"ringside/actions/monitoring/alerts"
	"ringside/actions/monitoring/rules/hostrules"
	"ringside/actions/problem"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
	"ringside/views/screen"
	"ringside/views/screen/hosts"
	"ringside/views/screen/summary"
)

// System returns the system for a fleet's hosts, as seen over SSH.
func System(source *survey.Source, readOnly bool) screen.System {
	watched := source.Watched()
	y := screen.System{
		Name: "hosts", Room: "machines", Kinds: []string{problem.KindHosts},
		Line:   func(s *screen.Snapshot) (summary.Row, summary.Census, bool) { return homeLine(watched, s) },
		Joins:  "power",
		Extend: func(page screen.Screen, touch func()) screen.Screen { return New(page, source.Hosts, readOnly, touch) },
		Problems: func(s *screen.Snapshot) []problem.Problem {
			reports := reportsOf(watched, s)
			drained, _ := hostrules.DrainedServers(s.Fleet, reports, s.Quiet, s.Runs)
			return slices.Concat(
				drained,
				hostrules.Problems(reports, s.Quiet),
				hostrules.DroppedServers(s.Picture(), reports, s.Quiet),
				hostrules.OwnClockProblems(s.Fleet, s.State),
			)
		},
		Read: func(s *screen.Snapshot, scope func(string)) {
			for _, h := range watched {
				if facts, _ := survey.Latest(s.State, h.Spec().Name); facts != nil {
					scope(h.Source)
				}
			}
		},
		Find: func(*screen.Snapshot) (out []screen.Found) {
			for _, h := range source.Hosts {
				if spec := h.Spec(); spec.BMC == nil { // the power system lists the others
					out = append(out, screen.Found{Name: spec.Name, Note: "host " + spec.Site, Addresses: append([]string{spec.SSH.Address}, spec.IPs...),
						Target: fleet.Target{Kind: problem.KindHosts, Name: spec.Name, Site: spec.Site, Environment: spec.Environment}})
				}
			}
			return out
		},
	}
	if len(source.Hosts) > 0 {
		y.Sources = []watch.Source{source}
	}
	return y
}

func reportsOf(of []*survey.Host, s *screen.Snapshot) []*hostrules.Report {
	return hostrules.StartedOnHold(hostrules.Reports(of, s.State, s.Quiet, s.Now), alerts.UnitsHeldSince(s.Holds, s.Now))
}

// Brief, BriefOf, Says and Sheet let the commands show a host as the page does.
type Brief = hosts.Brief

var BriefOf, Says, Sheet = hosts.BriefOf, hosts.Says, hosts.Sheet

// homeLine summarises the watched hosts for the room's pane on Home.
func homeLine(watched []*survey.Host, s *screen.Snapshot) (r summary.Row, c summary.Census, ok bool) {
	c = summary.Census{Counted: human.Count(len(watched), "host") + " over SSH", Source: "SSH host", All: len(watched)}
	var failedBefore []fleet.Target
	troubled, worst := 0, summary.Warn
	for _, h := range reportsOf(watched, s) {
		c.Add(h.Entry, s.Now)
		failedBefore = append(failedBefore, h.FailedEarlier()...)
		if h.Level() >= survey.Warning {
			troubled++
		}
		if h.Level() == survey.Critical && s.Quiet[h.Name] == "" {
			worst = summary.Bad
		}
	}
	r = summary.Row{Key: "hosts", Target: fleet.Target{Kind: problem.KindHosts}, Cells: []string{"ssh"}, Line: "ssh  " + human.Count(c.All, "host") + " ok"}
	switch {
	case troubled > 0:
		r.Sign, r.Line = worst, fmt.Sprintf("ssh  problems on %d of %d hosts", troubled, c.All)
	case c.Unread > 0:
		r.Sign, r.Line = summary.Off, fmt.Sprintf("ssh  %d of %d hosts read", c.All-c.Unread, c.All)
	case failedBefore != nil:
		var names []string
		for _, unit := range failedBefore {
			names = append(names, unit.String())
		}
		r.Sign, r.Targets = summary.Off, failedBefore
		r.Line, r.Why = "ssh  failed: "+human.Few(names, 2), "no alert, since Ringside never saw it work"
	}
	return r, c, c.All > 0
}
