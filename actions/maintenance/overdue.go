package maintenance

import (
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/planning/impact"
	"ringside/backends/fleet/advice"
)

// byHandPatience is how long a host may be handed over before that is a problem.
const byHandPatience = 8 * time.Hour

// notingOverdue adds to every note of a wait when the wait becomes a problem.
type notingOverdue struct {
	actions.Progress
	at func() time.Time
}

func (n notingOverdue) Note(notes actions.Notes) {
	if notes != nil {
		notes[noteOverdue] = []string{n.at().UTC().Format(time.RFC3339)}
		notes = notes.WithDeadline(n.at())
	}
	n.Progress.Note(notes)
}

// alerting is for a wait that begins now, and that may rightly take days.
func (r *round) alerting(pr actions.Progress) actions.Progress {
	began := r.env.Now()
	return notingOverdue{pr, func() time.Time { return began.Add(r.patience()) }}
}

// patience allows for the pass that is under way, for one that fails and for a clean one.
func (r *round) patience() time.Duration {
	patience := r.Timeout
	if last := r.last.Load(); last != nil {
		for _, c := range last.Clusters {
			for _, v := range c.Replication {
				patience = max(patience, r.Suppression+3*v.Longest)
			}
		}
	}
	return patience
}

// Overdue reports the runs that have waited too long. The subject is the run, since its hosts may be healthy.
func Overdue(runs []actions.RunRecord, now time.Time) (out []impact.Problem) {
	for _, run := range runs {
		if run.Kind != ID || run.Status != actions.Running || run.Unfinished() {
			continue
		}

		for _, s := range run.Steps {
			since, err := time.Parse(time.RFC3339, strings.Join(s.Notes[noteOverdue], ""))
			if err != nil || s.Status != actions.Running || now.Before(since) {
				continue
			}

			p := impact.Problem{ID: "runs/overdue/" + run.ID, System: "runs", Severity: impact.Warning, Subject: impact.RunTarget(run), Since: since,
				Text: "maintenance is overdue: " + run.Title, Why: "waiting for " + strings.Join(s.Notes[noteWaiting], "")}
			p.Advise("fix what the run is waiting for; see %s", advice.Command("hosts waves", run.ID))
			out = append(out, p)
			break
		}
	}
	return out
}
