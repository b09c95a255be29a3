package alerts

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"ringside/backends/alertmanager"
	"ringside/backends/fleet"
	"ringside/backends/lab/amtest"
)

// The real Alertmanager says which alerts our silences cover.
func TestRealAlertmanager(t *testing.T) {
	t.Parallel()
	am := amtest.Start(t)
	f := &fleet.Fleet{}
	fleet.Alertmanagers.Set(f, fleet.Alertmanager{Name: "lab", URLs: []string{am.Dead, am.URL}, HostLabel: "instance"})
	s, now := &Sender{Client: alertmanager.Clients(f)[0], Author: "us"}, time.Now()
	var b Batch
	for _, l := range []map[string]string{
		{"host": "sw1"}, {"host": "sw10"}, {"host": "a.b"}, {"host": "aXb"}, {"instance": "sw1.example:9100"}, {"instance": "sw10:9100"}, {"subject": `e1/"db"|.*`, "kind": "container"},
	} {
		l["alertname"] = fmt.Sprint(l["host"], l["instance"], l["kind"])
		b.Alerts = append(b.Alerts, alertmanager.Alert{Labels: l, StartsAt: now, EndsAt: now.Add(time.Hour)})
	}
	send := func(s *Sender, at time.Time, want ...string) {
		t.Helper()
		if alerts, silences := s.Send(t.Context(), b, at); alerts != nil || silences != nil {
			t.Fatal(alerts, silences)
		}
		var quiet []string
		for _, a := range am.Alerts() {
			if a.Status.State == "suppressed" {
				quiet = append(quiet, a.Labels["alertname"])
			}
		}
		if slices.Sort(quiet); !slices.Equal(quiet, want) {
			t.Errorf("silenced %q, want %q", quiet, want)
		}
	}
	all := []string{"a.b", "container", "sw1", "sw1.example:9100"}
	b.Quiet = []Quiet{{Why: "work", Hosts: []string{"sw1", "a.b"}}, about(fleet.Target{Kind: fleet.KindContainer, Scope: "e1", Name: `"db"|.*`}, "held")}
	send(s, now, all...)
	first, _, _ := s.Client.Silences(t.Context(), "us")
	send(s, now.Add(lasts-time.Minute), all...)
	renewed, _, _ := s.Client.Silences(t.Context(), "us")
	if len(first) != 3 || len(renewed) != 3 || slices.ContainsFunc(renewed, func(x alertmanager.Silence) bool { return x.EndsAt.Before(now.Add(lasts + time.Minute)) }) {
		t.Errorf("silences %+v were renewed as %+v", first, renewed)
	}
	b.Quiet = nil
	send(&Sender{Client: s.Client, Author: "another"}, now, all...)
	b.Keep = true
	send(s, now, all...)
	b.Keep = false
	send(s, now.Add(repeat))
	b.Alerts[0].EndsAt = time.Now()
	if send(s, time.Now()); len(am.Alerts()) != len(b.Alerts)-1 {
		t.Errorf("an alert has not resolved: %+v", am.Alerts())
	}
}
