package leftovers

import (
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/backends/fleet/advice"
)

// OverdueMaintenance reports the runs that have waited too long. The subject is the run, since its hosts may be healthy.
func OverdueMaintenance(runs []actions.RunRecord, now time.Time) (out []problem.Problem) {
	for _, run := range runs {
		if run.Kind != "hosts.maintain" || run.Status != actions.Running || run.Unfinished() {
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
				Text:     "maintenance is overdue: " + run.Title,
				Why:      "waiting for " + strings.Join(s.Notes[NoteWaiting], ""),
			}
			p.Advise("fix what the run is waiting for; see %s", advice.Command("hosts waves", run.ID))
			out = append(out, p)
			break
		}
	}
	return out
}
