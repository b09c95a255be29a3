package actions

import (
	"errors"
	"slices"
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

// NoteGaveWay marks the step that a takeover has cut short.
const NoteGaveWay = "gave-way"

func (r *RunRecord) endedByTakeover() bool {
	return slices.ContainsFunc(r.Steps, func(s StepRecord) bool { return s.Status == Failed && s.Notes[NoteGaveWay] != nil })
}
