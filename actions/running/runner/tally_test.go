package runner_test

import (
	"os"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/running/verdict"
	"ringside/backends/lab/labtest"
)

// A long run's tally is correct throughout: skipped steps, a failure, a resume, and a
// rollback that gets stuck and then continues.
//
// Promise (way back): Every screen, the command line and JSON count the steps of a run the same way, and never call a step done that did not run.
func TestTallyOfALongRun(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	w, r := newWorld(t, 170, 1)
	for i := range 10 {
		os.WriteFile(w.file(i), nil, 0o600) // created by someone else
	}
	w.Fail = 54
	rec := r.run(t, w.plan())
	said := func(want string) {
		t.Helper()
		if got := verdict.CountSteps(&rec).String(); got != want || rec.Error != "" && !strings.HasPrefix(rec.Error, want) {
			t.Errorf("%q, %q, want %q", got, rec.Error, want)
		}
	}
	said("54 of 170 steps succeeded, 1 failed, 115 not started")
	w.Fail = -1
	id, err := r.Resume(t.Context(), rec.ID, confirmed)
	rec = r.ended(t, id, err)
	said("170 of 170 steps succeeded")
	w.stuck = 101 // the rollback reaches it after 69 steps
	id, err = r.Rollback(t.Context(), rec.ID, confirmed)
	rec = r.ended(t, id, err)
	said("69 of 160 steps rolled back, 1 failed, 90 not started")
	w.stuck = 0
	id, err = r.Rollback(t.Context(), rec.ID, confirmed)
	rec = r.ended(t, id, err)
	said("160 of 160 steps rolled back")
	id, err = r.Resume(t.Context(), rec.ID, confirmed)
	rec = r.ended(t, id, err)
	said("170 of 170 steps succeeded")
}

// The tally reports each possible step outcome.
func TestTally(t *testing.T) {
	step := func(s actions.Status, acted, undoing bool) actions.StepRecord {
		return actions.StepRecord{Status: s, Acted: acted, Undoing: undoing}
	}
	for want, r := range map[string]actions.RunRecord{
		"0 of 0 steps succeeded": {},
		"1 of 1 step succeeded":  {Steps: []actions.StepRecord{step(actions.Skipped, false, false)}},
		"0 of 3 steps succeeded, 1 sent, not confirmed, 1 running, 1 not started": {Steps: []actions.StepRecord{
			step(actions.Sent, true, false), step(actions.Running, true, false), step(actions.Pending, false, false)}},
		"1 of 5 steps succeeded, 1 failed, 2 rolled back, 1 not started": {Steps: []actions.StepRecord{step(actions.Succeeded, true, false),
			step(actions.RolledBack, true, true), step(actions.RolledBack, true, true), step(actions.Failed, false, false), step(actions.Cancelled, false, false)}},
		"1 of 4 steps rolled back, 1 cannot be undone, 1 running, 1 not started": {Back: true, Steps: []actions.StepRecord{step(actions.Succeeded, true, false),
			step(actions.Running, true, true), step(actions.Succeeded, true, true), step(actions.RolledBack, true, true), step(actions.Skipped, false, false), step(actions.Failed, false, false)}},
	} {
		if got := verdict.CountSteps(&r).String(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
