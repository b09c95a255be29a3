package verdict

import (
	"fmt"

	"ringside/actions"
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
	Paused     int
	NotStarted int // includes pending steps

	back bool
}

// CountSteps counts the steps of the run.
func CountSteps(r *actions.RunRecord) Tally {
	t := Tally{back: r.Back}
	for _, i := range r.Order() {
		s := &r.Steps[i]
		t.All++
		switch {
		case r.Back && !s.Undoing:
			t.NotStarted++
		case s.Status == actions.RolledBack && r.Back:
			t.Good++
		case s.Status == actions.RolledBack:
			t.RolledBack++
		case s.Status == actions.Succeeded && r.Back:
			t.Stays++
		case s.Status == actions.Succeeded, s.Status == actions.Skipped:
			t.Good++
		case s.Status == actions.Sent:
			t.Sent++
		case s.Status == actions.Failed:
			t.Failed++
		case s.HasPaused():
			t.Paused++
		case s.Status == actions.Running:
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
	}{{t.Sent, string(actions.Sent)}, {t.Failed, "failed"}, {t.RolledBack, "rolled back"}, {t.Stays, "cannot be undone"}, {t.Running, "running"}, {t.Paused, "paused"}, {t.NotStarted, "not started"}} {
		if x.n > 0 {
			text += fmt.Sprintf(", %d %s", x.n, x.what)
		}
	}
	return text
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
