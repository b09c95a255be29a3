package causes

import (
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/rules/hostrules"
	"ringside/actions/problem"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

func TestCriticalEffectIsNotHiddenByItsCause(t *testing.T) {
	host := fleet.Target{Kind: fleet.KindHost, Name: "h1", Environment: "production"}
	for name, c := range map[string]struct {
		cause problem.Problem
		want  string
	}{
		"as severe":    {problem.Problem{Severity: problem.Critical, Subject: host}, "off"},
		"a warning":    {problem.Problem{Severity: problem.Warning, Subject: host}, ""},
		"acknowledged": {problem.Problem{Severity: problem.Critical, Subject: host, Acked: "by mika"}, ""},
		"elsewhere":    {problem.Problem{Severity: problem.Critical, Subject: fleet.Target{Environment: "staging"}}, ""},
	} {
		c.cause.ID = "off"
		problems := []problem.Problem{c.cause, {ID: "quorum", Severity: problem.Critical, Cause: "off", Subject: fleet.Target{Kind: fleet.KindCluster, Environment: "production"}}}
		if DetachCritical(&fleet.Fleet{}, problems, nil); string(problems[1].Cause) != c.want {
			t.Errorf("%s: the effect's cause is %q, want %q", name, problems[1].Cause, c.want)
		}
	}
}

func TestAcknowledgementCoversWhatWasSeen(t *testing.T) {
	now := time.Now()
	stopped := func(names ...string) problem.Problem {
		var reports []*hostrules.Report
		for _, name := range names {
			reports = append(reports, &hostrules.Report{Host: fleet.Host{Name: name}, Findings: []survey.Finding{{Kind: "unit", Key: "db", Level: survey.Critical, Text: "db is stopped"}}})
		}
		return hostrules.Problems(reports, nil)[0]
	}
	failed := func(names ...string) problem.Problem {
		return problem.Problem{ID: "changes/base/failed", Affects: names}
	}

	for name, c := range map[string]struct {
		ack     actions.Ack
		problem func(...string) problem.Problem
	}{"a group": {problem.AckOf(stopped("h1", "h2"), nil), stopped}, "a change": {problem.AckOf(failed("h1", "h2"), nil), failed}} {
		c.ack.Until = now.Add(time.Hour)
		for hosts, want := range map[string]bool{"h1 h2": true, "h2": true, "h1 h2 h3": false, "h3": false} {
			problems := []problem.Problem{c.problem(strings.Fields(hosts)...)}
			if problem.Acknowledge(problems, []actions.Ack{c.ack}, now); (problems[0].Acked != "") != want {
				t.Errorf("%s, now on %s: %q, want acknowledged: %t", name, hosts, problems[0].Acked, want)
			}
		}
	}
}
