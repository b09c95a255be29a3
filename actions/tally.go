package actions

import (
	"fmt"
	"slices"
)

// Tally counts the steps of a run by outcome. The console, the CLI and JSON output all use
// it. For a rollback, it counts only steps that had an effect.
type Tally struct {
	All        int // total steps counted
	Good       int // done or, in a rollback, undone
	Sent       int // accepted, but not verifiable
	Failed     int
	RolledBack int // forward only: undone automatically because other steps failed
	Stays      int // rollback only: cannot be undone
	Running    int
	NotStarted int // includes pending steps

	back bool
}

// Tally counts the steps of the run.
func (r *RunRecord) Tally() Tally {
	t := Tally{back: r.Back}
	for _, i := range r.Order() {
		s := &r.Steps[i]
		t.All++
		switch {
		case r.Back && !s.Undoing:
			t.NotStarted++
		case s.Status == RolledBack && r.Back:
			t.Good++
		case s.Status == RolledBack:
			t.RolledBack++
		case s.Status == Succeeded && r.Back:
			t.Stays++
		case s.Status == Succeeded, s.Status == Skipped:
			t.Good++
		case s.Status == Sent:
			t.Sent++
		case s.Status == Failed:
			t.Failed++
		case s.Status == Running:
			t.Running++
		default:
			t.NotStarted++
		}
	}
	return t
}

// String returns a summary such as "6 of 10 steps succeeded, 1 failed, 3 not started".
func (t Tally) String() string {
	text := t.Short()
	for _, x := range []struct {
		n    int
		what string
	}{{t.Sent, string(Sent)}, {t.Failed, "failed"}, {t.RolledBack, "rolled back"}, {t.Stays, "cannot be undone"}, {t.Running, "running"}, {t.NotStarted, "not started"}} {
		if x.n > 0 {
			text += fmt.Sprintf(", %d %s", x.n, x.what)
		}
	}
	return text
}

// Order returns step indexes in execution order. For a rollback, it returns only the steps
// that had an effect, last first.
func (r *RunRecord) Order() []int {
	out := make([]int, 0, len(r.Steps))
	for i, s := range r.Steps {
		if !r.Back || s.Undoing || s.Ran() {
			out = append(out, i)
		}
	}
	if r.Back {
		slices.Reverse(out)
	}
	return out
}

// Short returns the first part of String: "6 of 10 steps succeeded".
func (t Tally) Short() string {
	noun, did := "steps", "succeeded"
	if t.All == 1 {
		noun = "step"
	}
	if t.back {
		did = "rolled back"
	}
	return fmt.Sprintf("%d of %d %s %s", t.Good, t.All, noun, did)
}

// ToUndo returns the indexes of the steps that a rollback would undo, last first.
func (r *RunRecord) ToUndo() (out []int) {
	for i, s := range slices.Backward(r.Steps) {
		if s.Ran() {
			out = append(out, i)
		}
	}
	return out
}

// Again returns an error if the run cannot be resumed or, if back is set, rolled back.
func (r *RunRecord) Again(back bool) error {
	switch {
	case !back && (r.Status == Succeeded || r.Status == Sent):
		return fmt.Errorf("run %s is complete: %w", r.ID, ErrNothingToDo)
	case back && r.Status == RolledBack:
		return fmt.Errorf("run %s is already rolled back: %w", r.ID, ErrNothingToDo)
	case back && !r.CanUndo() && !r.Unfinished(): // an unfinished run can always be closed by a rollback
		return fmt.Errorf("nothing to roll back; %w: run %s did nothing that can be undone", ErrNoWay, r.ID)
	}
	return nil
}

// CanUndo reports whether any step that ran can be undone.
func (r *RunRecord) CanUndo() bool {
	return slices.ContainsFunc(r.Steps, func(s StepRecord) bool { return s.Ran() && s.Final == "" })
}
