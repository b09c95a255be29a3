package alerts

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringside/actions/impact"
	"ringside/backends/fleet"
)

// Member is one of the things that an incident reports.
type Member struct {
	Critical bool   `json:"critical,omitempty"`
	Host     string `json:"host,omitempty"`
}

// grownLabel changes whenever a group gains a member. Alertmanager notifies only of new labels.
const grownLabel = "grown"

func newIncident(f *fleet.Fleet, p impact.Problem) *Incident {
	in := &Incident{Labels: labels(f, p), Dark: p.Dark(), Members: map[string]Member{}, acked: p.Acked}
	for _, single := range p.Singles() {
		var host string
		if hosts := hostsOf(f, single.Subject); len(hosts) == 1 {
			host = hosts[0]
		}
		for id, critical := range single.Extent() {
			in.Members[id] = Member{critical, host}
		}
	}
	return in
}

// continueFrom makes the incident the next state of an earlier one.
func (in *Incident) continueFrom(was *Incident) {
	in.Since, in.Effects = was.Since, union(was.Effects, in.Effects)
	if grown := was.Labels[grownLabel]; grown != "" {
		in.Labels[grownLabel] = grown
	}

	ids := slices.Sorted(maps.Keys(in.Members))
	isNews := func(id string) bool {
		old, had := was.Members[id]
		return !had || len(ids) > 1 && in.Members[id].Critical && !old.Critical
	}
	if was.Members == nil || !slices.ContainsFunc(ids, isNews) { // earlier releases saved no members
		return
	}

	// The value comes from the members, so that several copies of "serve" agree on it.
	grown := fmt.Sprintf("%.4x", sha256.Sum256(fmt.Append(nil, ids)))
	if grown == was.Labels[grownLabel] { // a member had recovered
		grown += "-again"
	}
	in.Labels[grownLabel] = grown
}

// alignParts keeps the same faults from looking like news. An earlier release saved no parts, and a
// recalled problem has only their names.
func (in *Incident) alignParts(was *Incident, p impact.Problem) {
	if was.Members == nil || !strings.HasPrefix(p.ID, impact.HealthProblem) {
		return
	}
	if p.Recalled {
		in.Members = was.Members
		return
	}

	saved := map[string]bool{}
	for id, member := range was.Members {
		saved[id] = member.Critical
	}
	for id := range impact.AddNamedParts(saved, was.Notes["summary"], p) {
		if _, had := saved[id]; !had {
			was.Members[id] = in.Members[id]
		}
	}
}

// aftermath returns the present problems that the incident has already reported in other words.
func (in *Incident) aftermath(present map[string]impact.Problem) (out []impact.Problem) {
	ids := slices.Clone(in.Effects)
	for _, host := range in.Dark {
		ids = append(ids, "bmc/off/"+host)
	}
	for id := range in.Members {
		if present[id].Recalled {
			ids = append(ids, id)
		}
	}

	for _, id := range ids {
		if p, ok := present[id]; ok {
			out = append(out, p)
		}
	}
	return out
}

// hasSplit reports whether a group's remaining members all fire in other alerts.
func (t *Tracker) hasSplit(m Moment, group *Incident) bool {
	if len(group.Members) < 2 {
		return false
	}

	remaining := 0
	for _, p := range m.Problems {
		for _, single := range p.Singles() {
			if _, member := group.Members[single.ID]; !member {
				continue
			}
			if remaining++; t.Firing[p.ID] == nil {
				return false
			}
		}
	}
	return remaining > 0
}

// chooseAlerts returns the problems that get an alert: the causes, and whatever is critical and would
// otherwise be silenced or routed together with something else.
func chooseAlerts(m Moment, quiet []Quiet) (out []impact.Problem) {
	effects := map[string][]impact.Problem{}
	for _, p := range m.Problems {
		effects[p.Cause] = append(effects[p.Cause], p)
	}

	chosen := map[string]bool{}
	var choose func(p impact.Problem)
	choose = func(p impact.Problem) {
		if chosen[p.ID] {
			return
		}
		chosen[p.ID], p.Cause = true, ""
		out = append(out, p)

		silenced := newIncident(m.Fleet, p).isSilenced(m, quiet)
		for _, part := range slices.Concat(p.Members, effects[p.ID]) {
			hidden := silenced || !p.SpeaksFor(part)
			if part.Severity == impact.Critical && hidden && !newIncident(m.Fleet, part).isSilenced(m, quiet) {
				choose(part)
			}
		}
	}

	for _, p := range impact.Causes(m.Problems) {
		if !strings.HasPrefix(p.ID, "bmc/unasked-on/") { // usually the end of an outage
			choose(p)
		}
	}
	return out
}

func (in *Incident) isSilenced(m Moment, quiet []Quiet) bool {
	return whyQuiet(quiet, in.Labels) != "" || in.whyKnown(m, quiet) != ""
}

// whyKnown returns a reason for silence if every member is acknowledged or on a silenced host.
func (in *Incident) whyKnown(m Moment, quiet []Quiet) (why string) {
	if in.acked != "" {
		return in.acked
	}
	if in.Members == nil {
		return impact.AckedBy(map[string]bool{in.Labels["problem"]: in.Labels["severity"] == impact.Critical.String()}, m.Acks, m.Now)
	}

	for id, member := range in.Members {
		reason := cmp.Or(impact.AckedBy(map[string]bool{id: member.Critical}, m.Acks, m.Now), whyQuiet(quiet, map[string]string{"host": member.Host}))
		if reason == "" {
			return ""
		}
		why = max(why, reason) // any, but always the same
	}
	return why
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
func (t *Tracker) Silences(m Moment, quiet []Quiet) []Quiet {
	out := slices.Clone(quiet)
	for _, in := range t.Firing {
		why := in.whyKnown(m, quiet)
		if why == "" || whyQuiet(quiet, in.Labels) != "" {
			continue
		}

		q := Quiet{Why: why, Labels: map[string]string{}}
		for _, name := range []string{"problem", "subject", "severity", grownLabel} {
			q.Labels[name] = in.Labels[name]
		}
		out = append(out, q)
	}
	return out
}
