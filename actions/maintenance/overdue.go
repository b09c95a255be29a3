package maintenance

import (
	"time"

	"ringside/actions"
	"ringside/actions/planning/unreverted"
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
		notes[unreverted.NoteOverdue] = []string{n.at().UTC().Format(time.RFC3339)}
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
