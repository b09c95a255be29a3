package alerts

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/backends/alertmanager"
	"ringside/backends/bmc"
	"ringside/backends/fleet"
)

// Quiet is a reason not to be notified of some alerts.
type Quiet struct {
	Why    string
	Hosts  []string          // all alerts of these hosts, or else
	Labels map[string]string // those with these labels
}

const (
	// bootTime is how long a host that a run has started counts as away, whatever its readings say.
	// They may be from before the run.
	bootTime = 2 * time.Minute
	// overdue is when such a host alerts if it is still not back.
	overdue = 20 * time.Minute
	// offTime is how long a host that a run has switched off stays quiet without a hold.
	offTime = 24 * time.Hour
)

// Planner derives the silences. It is not safe for concurrent use.
type Planner struct {
	back map[string]string // by host: the run after which it was seen to be back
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
		if h.Target.Kind != fleet.KindHost {
			out = append(out, about(h.Target, why))
		}
	}
	for _, r := range m.Runs {
		for _, s := range r.Steps {
			if k := s.Target.Kind; r.Alive && s.Status == actions.Running && s.Acted && (k == fleet.KindContainer || k == fleet.KindUnit || k == fleet.KindInstance) {
				out = append(out, about(s.Target, "run "+r.ID+": "+r.Title))
			}
		}
	}
	return append(out, p.away(m)...)
}

func about(t fleet.Target, why string) Quiet {
	return Quiet{Why: why, Labels: map[string]string{"kind": t.Kind, "subject": t.String()}}
}

// away returns the silences for the hosts that runs have taken down, and for the warnings of their
// services and clusters. What is critical for those still alerts.
func (p *Planner) away(m Moment) (out []Quiet) {
	troubled := map[string]bool{}
	for _, x := range m.Problems {
		if strings.HasPrefix(x.ID, "bmc/") && x.Cause == "" && !strings.HasPrefix(x.ID, "bmc/off/") {
			continue // it says nothing about the host's system
		}
		for _, h := range hostsOf(m.Fleet, x.Subject) {
			troubled[h] = troubled[h] || x.Since.IsZero() || m.Now.Sub(x.Since) < overdue
		}
	}
	var runs []string
	hosts, latest, back := map[string][]string{}, map[string]bool{}, map[string]string{}
	for _, a := range m.Asked {
		if latest[a.Host] {
			continue
		}
		latest[a.Host] = true
		since, on := m.Now.Sub(a.At), powerOf(m.State, a.Host) == bmc.On
		switch ended := !a.Until.IsZero(); {
		case ended && a.Want == bmc.On && m.Now.Sub(a.Until) > overdue, since > offTime:
		case p.back[a.Host] == a.Run+string(a.Want), ended && since > bootTime && on && !troubled[a.Host]:
			back[a.Host] = a.Run + string(a.Want)
		default:
			if hosts[a.Run] = append(hosts[a.Run], a.Host); len(hosts[a.Run]) == 1 {
				runs = append(runs, a.Run)
			}
		}
	}
	p.back = back
	for _, run := range runs {
		why := "taken down by run " + run
		out = append(out, Quiet{Why: why, Hosts: hosts[run]})
		warnings := func(t fleet.Target) {
			q := about(t, why)
			q.Labels["severity"] = impact.Warning.String()
			out = append(out, q)
		}
		for _, o := range m.Clusters {
			if slices.ContainsFunc(hosts[run], func(h string) bool { return len(o.NodesOf(h)) > 0 }) {
				warnings(impact.ClusterTarget(o.Cluster))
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
