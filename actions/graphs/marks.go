package graphs

import (
	"context"
	"errors"
	"slices"
	"time"

	"ringside/actions/store/series"
	"ringside/actions/store/timeline"
	"ringside/backends/base/sanitize"
)

// Mark is a run or a problem.
type Mark struct {
	At, Until time.Time // Until is zero while a problem lasts
	Text      string
	Run       string // "" for a problem
}

// Covers reports whether the mark touches a column.
func (m Mark) Covers(within series.Range, column int) bool {
	return m.At.Before(within.StartOf(column+1)) && (m.Until.IsZero() || !m.Until.Before(within.StartOf(column)))
}

const maxEvents = 5000

// readMarks returns them oldest first. It looks further back, for problems that began before the range.
func (r Reader) readMarks(ctx context.Context, targets []Target, within series.Range) (marks []Mark, err error) {
	var subjects []string
	for _, t := range targets {
		subjects = append(subjects, t.Subject)
	}
	q := timeline.Query{Subjects: timeline.Around(r.Fleet, subjects), Since: within.Since.Add(-series.Keep), Until: within.Until(), Limit: maxEvents}
	events, err := r.Timeline.Events(ctx, q)
	if len(events) == maxEvents && events[maxEvents-1].At.After(within.Since) {
		err = errors.New("there are too many; zoom in")
	}

	open := map[string]int{} // the index of each problem's mark, or of each run's
	for _, e := range slices.Backward(events) {
		key := e.Key
		if e.Kind == timeline.Run {
			key = e.Run
		}
		i, isOpen := open[key]

		switch {
		case e.Kind == timeline.Run && e.Verb != timeline.Ended:
			open[key] = len(marks)
			marks = append(marks, Mark{At: e.At, Until: e.At, Text: r.describe(e.Text), Run: e.Run})
		case e.Kind == timeline.Problem && e.Verb == timeline.Opened && !isOpen:
			open[key] = len(marks)
			marks = append(marks, Mark{At: e.At, Text: r.describe(timeline.Names(e.Targets) + ": " + e.Text)})
		case isOpen && (e.Verb == timeline.Ended || e.Verb == timeline.Closed):
			marks[i].Until = e.At
			delete(open, key)
		}
	}
	return slices.DeleteFunc(marks, func(m Mark) bool { return !m.Until.IsZero() && m.Until.Before(within.Since) }), err
}

func (r Reader) describe(text string) string { return sanitize.Line(r.Fleet.NameParts(text)) }
