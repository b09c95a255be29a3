package unreverted

import (
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/backends/fleet/advice"
)

// StallLimit is how long a wait may go without progress, unless it is for a known time or for a person.
const StallLimit = time.Hour

// NoteWait returns the notes of a step that waits for something, and that last saw progress at a given time.
func NoteWait(awaited string, advanced time.Time) actions.Notes {
	return actions.Notes{NoteWaiting: {awaited}, NoteOverdue: {advanced.Add(StallLimit).UTC().Format(time.RFC3339)}}
}

// OverdueRuns reports the runs that have waited too long. The subject is the run, since its hosts may be healthy.
func OverdueRuns(runs []actions.RunRecord, now time.Time) (out []problem.Problem) {
	for _, run := range runs {
		if run.Status != actions.Running || run.Unfinished() {
			continue
		}

		for _, s := range run.Steps {
			since, err := time.Parse(time.RFC3339, strings.Join(s.Notes[NoteOverdue], ""))
			if err != nil || s.Status != actions.Running || now.Before(since) {
				continue
			}

			p := problem.Problem{
				ID:       problem.Runs.Symptom("overdue").Of(run.ID),
				System:   "runs",
				Severity: problem.Warning,
				Subject:  RunTarget(run),
				Since:    since,
				Text:     "run makes no progress: " + run.Title,
				Why:      "waiting for " + strings.Join(s.Notes[NoteWaiting], ""),
			}
			details := advice.Command("runs show", run.ID)
			if run.Kind == "hosts.maintain" {
				p.Text = "maintenance is overdue: " + run.Title
				details = advice.Command("hosts waves", run.ID)
			}
			p.Advise("fix what the run is waiting for; see %s", details)
			out = append(out, p)
			break
		}
	}
	return out
}
