package home

import (
	"fmt"

	"ringside/actions"
	"ringside/actions/running/verdict"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/summary"
)

// activityPane shows recent runs.
var activityPane = screen.HomePane{
	Pane: summary.Pane{Name: "Activity", Good: 4, Spare: true, Fills: true,
		Columns: []kit.Column{{Min: 1, Want: 1}, {Min: 16, Want: 24, Flex: true}, {Min: 6, Want: 10, Priority: 2}, {Min: 10, Want: 11}, {Min: 4, Want: 4, Right: true}}},
	Read: func(s screen.Snapshot) summary.Content {
		return summary.Content{Rows: activity(s), Empty: "no runs yet"}
	},
}

// activity returns a row for each recent run: title, user, status and age.
func activity(s screen.Snapshot) []summary.Row {
	out := make([]summary.Row, 0, len(s.Runs))
	for _, r := range s.Runs {
		status, look := string(r.Status), runSigns[r.Status]
		switch {
		case len(r.Paused()) > 0:
			status, look = "paused", summary.Warn
		case r.Unfinished():
			status, look = "unfinished", summary.Warn
		case r.Alive && !r.Status.Final() && len(r.Steps) > 0: // another account's run has none
			count := verdict.CountSteps(&r)
			status, look = fmt.Sprintf("%d of %d", count.Good, count.All), summary.Busy
		}
		out = append(out, summary.Row{Key: "run/" + r.ID, Run: r.ID, Sign: look,
			Cells: []string{r.Title, r.Actor.User, status, screen.Since(r.Created, s.Now)}, Why: r.Error})
	}
	return out
}

var runSigns = map[actions.Status]summary.Sign{
	actions.Succeeded: summary.Good, actions.Failed: summary.Bad, actions.Cancelled: summary.Off, actions.Interrupted: summary.Warn,
	actions.RolledBack: summary.Off, actions.Running: summary.Busy, actions.Pending: summary.Busy, actions.Sent: summary.Warn,
}
