package command

import (
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/store/timeline"
	"ringside/backends/base/human"
	"ringside/backends/fleet/advice"
	"ringside/views/screen"
)

// splitExecutions returns a row for each start, resume and rollback of a run. Its record has only
// the latest person and reason.
func splitExecutions(whole handoverRow, run actions.RunRecord, events []timeline.Event) (rows []handoverRow) {
	if len(run.Earlier) == 0 {
		return []handoverRow{whole}
	}

	for _, e := range events {
		if e.Verb != timeline.Ended {
			r := whole
			r.Section, r.Status, r.Note = "changes", string(actions.Interrupted), ""
			r.Text, r.By, r.Since = e.Text, e.By, &e.At
			if e.Reason != "" {
				r.Note = "reason: " + e.Reason
			}
			rows = append(rows, r)
		} else if len(rows) > 0 {
			rows[len(rows)-1].Status = e.Value
		}
	}

	if !slices.ContainsFunc(events, func(e timeline.Event) bool { return e.Verb == timeline.Resumed || e.Verb == timeline.RolledBack }) {
		whole.By = run.Earlier[0].User + ", continued by " + run.Actor.User // at a time that the timeline does not have
		return []handoverRow{whole}
	}

	last := &rows[len(rows)-1]
	last.Section, last.Status = whole.Section, whole.Status
	if run.Error != "" {
		last.Note = strings.TrimPrefix(last.Note+"; error: "+run.Error, "; ")
	}
	return rows
}

// maxEventNotes keeps the notes short enough to paste.
const maxEventNotes = 100

// eventNotes lists what the other sections leave out: past incidents, outside changes,
// holds, acknowledgements, approvals, and gaps in the watch.
func eventNotes(past timeline.Answer, snap *screen.Snapshot) (out []handoverRow) {
	out = incidentNotes(snap.Fleet, past.Events, snap.Problems)
	for _, e := range past.Entries {
		if e.Kind != timeline.Run && e.Kind != timeline.Problem {
			out = append(out, handoverRow{Section: "events", Kind: "event", Subject: timeline.Names(e.Targets), Text: e.Says(), Status: e.Label(), By: e.By, Since: &e.At})
		}
	}
	slices.SortStableFunc(out, func(a, b handoverRow) int { return a.Since.Compare(*b.Since) })

	if extra := len(out) - maxEventNotes; extra > 0 {
		out = out[extra:]
		past.Partial = append(past.Partial, fmt.Sprintf("these notes do not include %s; see %s", human.Count(extra, "earlier event"), advice.Command("history")))
	}
	for _, why := range slices.Compact(past.Partial) {
		out = append(out, handoverRow{Section: "partial", Kind: "notice", Text: why})
	}
	return out
}
