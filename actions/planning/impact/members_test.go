package impact

import (
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

func TestCriticalEffectIsNotHiddenByItsCause(t *testing.T) {
	host := fleet.Target{Kind: fleet.KindHost, Name: "h1", Environment: "production"}
	for name, c := range map[string]struct {
		cause Problem
		want  string
	}{
		"as severe":    {Problem{Severity: Critical, Subject: host}, "off"},
		"a warning":    {Problem{Severity: Warning, Subject: host}, ""},
		"acknowledged": {Problem{Severity: Critical, Subject: host, Acked: "by mika"}, ""},
		"elsewhere":    {Problem{Severity: Critical, Subject: fleet.Target{Environment: "staging"}}, ""},
	} {
		c.cause.ID = "off"
		problems := []Problem{c.cause, {ID: "quorum", Severity: Critical, Cause: "off", Subject: fleet.Target{Kind: fleet.KindCluster, Environment: "production"}}}
		if DetachCritical(&fleet.Fleet{}, problems, nil); problems[1].Cause != c.want {
			t.Errorf("%s: the effect's cause is %q, want %q", name, problems[1].Cause, c.want)
		}
	}
}

func TestAcknowledgementCoversWhatWasSeen(t *testing.T) {
	now := time.Now()
	stopped := func(names ...string) Problem {
		var reports []*HostReport
		for _, name := range names {
			reports = append(reports, &HostReport{Host: fleet.Host{Name: name}, Findings: []survey.Finding{{Kind: "unit", Key: "db", Level: survey.Critical, Text: "db is stopped"}}})
		}
		return HostProblems(reports, nil)[0]
	}
	failed := func(names ...string) Problem { return Problem{ID: "changes/base/failed", Affects: names} }

	released := AckOf(stopped("h1", "h2"), nil)
	released.Members = nil
	for name, c := range map[string]struct {
		ack     actions.Ack
		problem func(...string) Problem
	}{"a group": {AckOf(stopped("h1", "h2"), nil), stopped}, "an earlier release's": {released, stopped}, "a change": {AckOf(failed("h1", "h2"), nil), failed}} {
		c.ack.Until = now.Add(time.Hour)
		for hosts, want := range map[string]bool{"h1 h2": true, "h2": true, "h1 h2 h3": false, "h3": false} {
			problems := []Problem{c.problem(strings.Fields(hosts)...)}
			if Acknowledge(problems, []actions.Ack{c.ack}, now); (problems[0].Acked != "") != want {
				t.Errorf("%s, now on %s: %q, want acknowledged: %t", name, hosts, problems[0].Acked, want)
			}
		}
	}
}

func TestAbandonedRuns(t *testing.T) {
	killed := actions.RunRecord{ID: "1", Kind: "power.restart", Status: actions.Running, Targets: []fleet.Target{{Name: "h1"}}, Steps: []actions.StepRecord{{Acted: true, Status: actions.Succeeded}}}
	alive, repeated := killed, killed
	alive.Alive, repeated.Status = true, actions.Succeeded

	if got := AbandonedRuns([]actions.RunRecord{alive, killed}); len(got) != 1 || got[0].Advice.Command != "runs resume" {
		t.Errorf("got %+v, want one problem that advises a resume", got)
	}
	if got := AbandonedRuns([]actions.RunRecord{repeated, killed}); got != nil {
		t.Errorf("after the work was done again: got %+v, want no problem", got)
	}

	killed.Kind, killed.Title = "rings.add", "add n5"
	repeated.Kind, repeated.Title = "rings.add", "add n6"
	if got := AbandonedRuns([]actions.RunRecord{repeated, killed}); len(got) != 1 {
		t.Errorf("after another node was added to the cluster: got %+v, want one problem", got)
	}
}
