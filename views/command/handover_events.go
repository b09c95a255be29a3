package command

import (
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/actions/store/timeline"
	"ringside/backends/base/human"
	"ringside/backends/fleet/advice"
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

// eventNotes lists what the other sections leave out: problems that have cleared, outside changes,
// holds, acknowledgements, approvals, and gaps in the watch.
func eventNotes(past timeline.Answer, open []problem.Problem) (out []handoverRow) {
	listed := map[string]bool{}
	for _, p := range open {
		for _, single := range p.Singles() {
			listed[string(single.ID)] = true
		}
	}
	for _, e := range past.Entries {
		if e.Verb == timeline.Closed {
			delete(listed, e.Problem)
		}
	}

	for _, e := range past.Entries {
		if e.Kind == timeline.Run || e.Verb == timeline.Opened && listed[e.Problem] {
			continue
		}
		out = append(out, handoverRow{Section: "events", Kind: "event", Subject: timeline.Names(e.Targets), Text: e.Says(), Status: e.Label(), By: e.By, Since: &e.At})
	}

	if extra := len(out) - maxEventNotes; extra > 0 {
		out = out[extra:]
		past.Partial = append(past.Partial, fmt.Sprintf("these notes do not include %s; see %s", human.Count(extra, "earlier event"), advice.Command("history")))
	}
	for _, why := range slices.Compact(past.Partial) {
		out = append(out, handoverRow{Section: "partial", Kind: "notice", Text: why})
	}
	return out
}
