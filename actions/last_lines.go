package actions

import (
	"errors"
	"strings"
)

// NoteVerdict is the key of the Notes that a successful step adds to the verdict.
const NoteVerdict = "verdict"

// ErrStale matches the errors that Stale has marked.
var ErrStale = errors.New("the plan is out of date")

// Stale marks an error that no resume can get past, so that the run does not recommend one.
func Stale(err error) error { return &markedError{err, ErrStale} }

// notedVerdict returns what the run's steps have added to its verdict.
func (r *RunRecord) notedVerdict() (lines []string) {
	for _, s := range r.Steps {
		if s.Status == Succeeded && !r.Back {
			lines = append(lines, s.Notes[NoteVerdict]...)
		}
	}
	return lines
}

// endedByTakeover reports whether the run's error is that of TakenOverBy.
func (r *RunRecord) endedByTakeover() bool {
	return strings.HasPrefix(r.Error, "stopped: run ") && strings.Contains(r.Error, " took over")
}
