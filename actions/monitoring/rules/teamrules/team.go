// Package teamrules finds the problems of a team and of serve.
package teamrules

import (
	"fmt"
	"time"

	"ringside/actions"
	"ringside/actions/planning/approval"
	"ringside/actions/problem"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// Problems returns what needs attention in a team: a database that is gone, requests that wait for
// us, and runs that overlapped.
func Problems(s actions.TeamState, now time.Time) (out []problem.Problem) {
	add := func(p problem.Problem) {
		p.System = "team"
		p.Severity = problem.Warning
		out = append(out, p)
	}

	if s.Err != nil {
		seen := "the team's holds were never read"
		if !s.At.IsZero() {
			seen = "the team's holds are as of " + human.Span(now.Sub(s.At).Round(time.Second)) + " ago"
		}
		add(problem.Problem{
			ID:      problem.TeamUnreachable.Alone(),
			Subject: fleet.Target{Kind: "team", Name: "team"},
			Text:    "no database: new plans are blocked",
			Why:     fmt.Sprintf("%s; %v", seen, s.Err),
			Do:      "rollbacks still work",
		})
	}

	if r := s.Restore; r != nil && (len(r.Missing) > 0 || now.Sub(r.At) < time.Hour) {
		p := problem.Problem{
			ID:      problem.TeamRestored.Of(r.ID),
			Subject: fleet.Target{Kind: "team", Name: "team"},
			Since:   r.At,
			Text:    "a restore or failover reset the database to an earlier state",
			Why:     r.Lacks(),
			Do:      "approve the open requests again",
		}
		if len(r.Missing) > 0 {
			p.Advise("run %s on those workstations", advice.Command("team join"))
		}
		add(p)
	}

	for _, q := range s.Requests {
		p := problem.Problem{
			ID:      problem.Team.Symptom(string(q.State)).Of(q.ID),
			Subject: fleet.Target{Kind: fleet.KindRun, ID: q.ID, Name: q.Requester},
			Since:   q.Run.Created,
			Why:     "the request expires at " + q.Expires.Local().Format(time.TimeOnly),
		}

		switch {
		case q.State == actions.Waiting && !q.Mine:
			p.Text = "asks for approval: " + approval.AsRun(q).Title
			p.Advise("%s", advice.Command("runs approve", q.ID))
		case q.State == actions.Approved && q.Mine:
			p.Text = "approved by " + q.Approver + ": " + approval.AsRun(q).Title
			p.Advise("%s", advice.Command("runs start", q.ID))
		default:
			continue
		}
		add(p)
	}

	for _, o := range s.Overlaps {
		p := problem.Problem{
			ID:      problem.Team.Symptom("overlap").Of(o.Run, o.Other),
			Subject: fleet.Target{Kind: fleet.KindRun, ID: o.Run, Name: o.Run},
			Since:   o.At,
			Text:    "overlapped with run " + o.Other,
			Why:     "it ran without the team's database, while the other run had locked one of its targets",
			Do:      "check the targets of both runs",
		}
		if o.Run == o.Other {
			p.Text = "was continued on two workstations"
			p.Why = "one of them could not reach the team's database; its steps are recorded only there"
			p.Do = "check the run's targets"
		}
		add(p)
	}
	return out
}
