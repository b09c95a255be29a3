// Package alerts turns a fleet's problems into alerts, and its holds, acknowledgements and runs into
// silences.
package alerts

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/powerlog"
	"ringside/backends/alertmanager"
	"ringside/backends/base/poll"
	"ringside/backends/base/redact"
	"ringside/backends/base/secrets"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/swift"
	"ringside/backends/traffic"
	"ringside/backends/watch"
)

// Moment is what is known about a fleet at one time.
type Moment struct {
	Fleet    *fleet.Fleet
	State    *watch.State
	Problems []problem.Problem
	Hidden   []problem.Problem // by holds
	Clusters []*swift.Overview
	Services []deployed.Service
	Runs     []actions.RunRecord
	Asked    []powerlog.Request // newest first
	Holds    []actions.Hold
	Acks     []actions.Ack
	Unread   bool // the ledger could not be read, so its part may be old or incomplete
	Now      time.Time
}

const (
	// pending is how long a problem must last to fire, and be gone to resolve. It is longer than a
	// BMC takes to show a power loss, so that the effects of one do not fire before their cause.
	pending = poll.ConfirmAfter
	// recovery is how long an alert whose cause has ended waits for its effects to end: a host boots.
	recovery = 10 * time.Minute
	// easing is how long an alert stays critical although its problem is only a warning by now. It
	// outlasts the warning that follows a crash loop.
	easing = 15 * time.Minute
	// warmUp is how long the sources get for their first reading.
	warmUp = time.Minute
	// lasts is how long Alertmanager keeps an alert or a silence that is not renewed.
	lasts = 10 * time.Minute
)

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// powerOf returns a host's last known power state, or "".
func powerOf(s *watch.State, host string) bmcstate.Power {
	f, _ := bmcstate.Latest(s, host)
	if f != nil {
		return f.Power
	}
	return ""
}

// SourcesOf returns the sources from which a problem is known.
func SourcesOf(m Moment, p problem.Problem) []string {
	t := p.Subject
	out := []string{p.Scope}
	switch hosts := hostsOf(m.Fleet, t); {
	case p.System == problem.ServeSystem:
	case p.System == "bmc":
		for _, h := range slices.Concat(hosts, p.DarkHosts) {
			out = append(out, bmcstate.SourceOf(h))
		}
	case p.System == "hosts":
		for _, h := range hosts {
			out = append(out, survey.SourceOf(h))
		}
	case t.Kind == fleet.KindEndpoint:
	case t.Kind == fleet.KindEngine:
		out = append(out, docker.SourceOf(t.Name))
	case t.Engine() != "":
		out = append(out, docker.SourceOf(t.Engine()))
	case t.Kind == fleet.KindService, t.Kind == fleet.KindProxy:
		s, _ := m.Fleet.Service(cmp.Or(t.Scope, t.Name))
		for _, e := range s.Engines {
			out = append(out, docker.SourceOf(e))
		}
		for _, x := range s.Traffic {
			out = append(out, traffic.SourceOf(s.Name, x.Name))
		}
	case p.System == "swift":
		cluster := cmp.Or(t.Scope, t.Name)
		out = append(out, swift.RingsSource(cluster))
		for _, o := range m.Clusters {
			for _, n := range o.Nodes {
				// A problem of the whole cluster may rest on any node that was readable when it was seen.
				source := swift.NodeSource(cluster, n.Name)
				if e, _ := m.State.Entry(source); o.Cluster.Name == cluster && (len(hosts) == 0 && e.Err == nil || len(hosts) == 1 && o.Target(n).Name == hosts[0]) {
					out = append(out, source)
				}
			}
		}
	default: // a source named KIND/NAME
		for e := range m.State.All() {
			if _, name, _ := strings.Cut(e.Source, "/"); name != "" && (name == t.Name || name == t.Scope) {
				out = append(out, e.Source)
			}
		}
	}
	return slices.DeleteFunc(union(out, nil), func(source string) bool { _, ok := m.State.Entry(source); return !ok })
}

// hostsOf returns the hosts that a target is or is on.
func hostsOf(f *fleet.Fleet, t fleet.Target) (out []string) {
	switch t.Kind {
	case fleet.KindSite, fleet.KindRack:
		for _, h := range f.Hosts {
			if t.Kind == fleet.KindSite && h.Site == t.Name || t.Kind == fleet.KindRack && h.Site == t.Scope && h.Rack == t.Name {
				out = append(out, h.Name)
			}
		}
		return out
	case fleet.KindUnit:
		return []string{t.Scope}
	case problem.KindHosts:
		out, _ = fleet.Expand(t.Name) // a name that is no range of hosts has none
		return out
	}
	if h := f.HostOf(t); h != "" {
		return []string{h}
	}
	return nil
}

// labels returns what identifies a problem's alert. None of it comes from the problem's wording.
func labels(f *fleet.Fleet, p problem.Problem) map[string]string {
	t := p.Subject
	l := map[string]string{"alertname": "RingsideProblem", "problem": string(p.ID), "severity": p.Severity.String(), "system": p.System,
		"kind": t.Kind, "subject": t.String(), "site": t.Site, "environment": t.Environment, "engine": t.Engine()}
	if hosts := hostsOf(f, t); len(hosts) == 1 {
		l["host"] = hosts[0]
	}
	return clean(l)
}

func notes(p problem.Problem) map[string]string {
	return clean(map[string]string{"summary": topicOf(p).String(), "description": redact.Free(p.Why), "action": redact.Free(p.Do), "before": redact.Free(p.Before)})
}

// clean drops empty values, and makes the others fit to leave the process.
func clean(m map[string]string) map[string]string {
	for name, value := range m {
		if m[name] = text(value); value == "" {
			delete(m, name)
		}
	}
	return m
}

func text(s string) string {
	s = secrets.Mask(s)
	return strings.ToValidUTF8(s[:min(len(s), 2000)], "")
}

// Alerts returns what to post: the heartbeat, and the incidents that fire or have ended.
func (t *Tracker) Alerts(ended []*Incident, now time.Time) []alertmanager.Alert {
	out := []alertmanager.Alert{{Labels: map[string]string{"alertname": "RingsideHeartbeat", "severity": "none"},
		Annotations: map[string]string{"summary": "ringside serve is running; this alert always fires"}, StartsAt: t.began, EndsAt: now.Add(lasts)}}
	for _, in := range ended {
		if !t.isFiring(in.Labels) {
			out = append(out, alertmanager.Alert{Labels: in.Labels, Annotations: in.Notes, StartsAt: in.Since, EndsAt: now})
		}
	}
	for _, id := range slices.Sorted(maps.Keys(t.Firing)) {
		in := t.Firing[id]
		out = append(out, alertmanager.Alert{Labels: in.Labels, Annotations: in.Notes, StartsAt: in.Since, EndsAt: now.Add(lasts)})
	}
	return out
}
