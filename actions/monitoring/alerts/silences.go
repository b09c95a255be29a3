package alerts

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/backends/alertmanager"
	"ringside/backends/fleet"
)

// Quiet is a reason not to be notified of some alerts.
type Quiet struct {
	Why    string
	Hosts  []string          // all alerts of these hosts, or else
	Labels map[string]string // those with these labels
}

// Planner derives the silences. It is not safe for concurrent use.
type Planner struct {
	back   map[string]string // by host: the run after which it was seen to be back
	leases map[string]lease  // by the volume of their declaration
}

// Silences returns what holds and runs keep quiet now. Tracker.Silences adds the acknowledgements.
func (p *Planner) Silences(m Moment) (out []Quiet) {
	for _, h := range m.Holds {
		if !h.Silences(m.Now) {
			continue
		}
		why := fmt.Sprintf("on hold by %s: %s", h.By, h.Why)
		if k := h.Target.Kind; k == fleet.KindHost || k == fleet.KindRack || k == fleet.KindSite {
			out = append(out, Quiet{Why: why, Hosts: hostsOf(m.Fleet, h.Target)})
		}
		if h.Target.Kind == fleet.KindEngine { // its containers
			out = append(out, Quiet{Why: why, Labels: map[string]string{"engine": h.Target.Name}})
		}
		if h.Target.Kind == fleet.KindService {
			for _, part := range ListSilencedWith(m.Fleet, m.State, h.Target.Name) {
				out = append(out, about(part, why))
			}
		}
		if h.Target.Kind != fleet.KindHost {
			out = append(out, about(h.Target, why))
		}
	}
	return append(out, p.silenceAbsences(m)...)
}

func about(t fleet.Target, why string) Quiet {
	return Quiet{Why: why, Labels: map[string]string{"kind": t.Kind, "subject": t.String()}}
}

// silenceAbsences returns the silences for what runs have taken down, and for the warnings of the
// services and clusters on those hosts. What is critical for these still alerts, unless the run's plan has
// announced it.
func (p *Planner) silenceAbsences(m Moment) (out []Quiet) {
	hosts := map[string][]string{} // by run
	for _, a := range p.findAbsences(m) {
		if a.target.Kind == fleet.KindHost {
			hosts[a.run] = append(hosts[a.run], a.target.Name)
		} else {
			out = append(out, about(a.target, "taken down by run "+a.run))
		}
	}

	for _, run := range slices.Sorted(maps.Keys(hosts)) {
		why := "taken down by run " + run
		out = append(out, Quiet{Why: why, Hosts: union(hosts[run], nil)})
		warnings := func(t fleet.Target) {
			q := about(t, why)
			q.Labels["severity"] = problem.Warning.String()
			out = append(out, q)
		}
		for _, o := range m.Clusters {
			if slices.ContainsFunc(hosts[run], func(h string) bool { return len(o.NodesOf(h)) > 0 }) {
				warnings(o.Cluster.Target())
				if hasAcceptedHandoffs(m.Runs, run) && o.WithHosts(hosts[run]).BelowQuorum == 0 {
					out = append(out, Quiet{Why: why, Labels: map[string]string{"problem": string(problem.BelowQuorum.Of(o.Cluster.Name))}})
				}
			}
		}
		for _, s := range m.Fleet.Services {
			if slices.ContainsFunc(s.Engines, func(name string) bool { e, _ := m.Fleet.Engine(name); return slices.Contains(hosts[run], e.Host) }) {
				warnings(s.Target())
			}
		}
	}
	return out
}

// hasAcceptedHandoffs reports whether somebody has accepted that a live run takes partitions below quorum.
func hasAcceptedHandoffs(runs []actions.RunRecord, id string) bool {
	return slices.ContainsFunc(runs, func(r actions.RunRecord) bool {
		isAccepted := slices.ContainsFunc(r.Consent.Accepted, func(a actions.Acceptance) bool { return a.ID == "maintenance/handoffs" })
		return r.ID == id && r.Alive && isAccepted
	})
}

// matchers returns one list for each silence that q needs in an Alertmanager.
func (q Quiet) matchers(spec fleet.Alertmanager) (out [][]alertmanager.Matcher) {
	ours := []alertmanager.Matcher{{Name: "fleet", Value: spec.Name}}
	for name, value := range q.Labels {
		ours = append(ours, alertmanager.Matcher{Name: name, Value: text(value)})
	}
	if q.Labels != nil {
		return append(out, ours)
	}
	if len(q.Hosts) == 0 {
		return nil
	}
	var quoted []string
	for _, h := range slices.Sorted(slices.Values(q.Hosts)) {
		quoted = append(quoted, regexp.QuoteMeta(h))
	}
	names := strings.Join(quoted, "|")
	out = append(out, append(ours, alertmanager.Matcher{Name: "host", Value: names, IsRegex: true}))
	if spec.HostLabel != "" { // with a domain or a port, as Prometheus names its targets
		out = append(out, []alertmanager.Matcher{{Name: spec.HostLabel, Value: "(" + names + `)(\.[a-zA-Z][^:]*)?(:[0-9]+)?`, IsRegex: true}})
	}
	return out
}

// whyQuiet returns the reason of the first silence that matches an alert's labels, or "".
func whyQuiet(quiet []Quiet, labels map[string]string) string {
	for _, q := range quiet {
		matches := q.Labels != nil || slices.Contains(q.Hosts, labels["host"])
		for name, value := range q.Labels {
			matches = matches && labels[name] == text(value)
		}
		if matches {
			return q.Why
		}
	}
	return ""
}

// Silences returns quiet, and a silence for each alert that people know all about. That matches the
// alert only as it is now, so it cannot hide a new member or a higher severity.
func (t *Tracker) Silences(quiet []Quiet) []Quiet {
	out := slices.Clone(quiet)
	for _, in := range t.Firing {
		if in.silence == "" || whyQuiet(quiet, in.Labels) != "" {
			continue
		}

		q := Quiet{Why: in.silence, Labels: map[string]string{}}
		for _, name := range []string{"problem", "subject", "severity", grownLabel} {
			q.Labels[name] = in.Labels[name]
		}
		out = append(out, q)
	}
	return out
}
