package cli

import (
	"errors"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/running/schedule"
	"ringside/backends/fleet"
)

func TestWhichAttemptsLeaveAJobFailed(t *testing.T) {
	broken := errors.New("broken")
	for name, c := range map[string]struct {
		earlier, err error
		run          string
		hasFailed    bool
	}{
		"fails":             {err: broken, hasFailed: true},
		"recovers":          {earlier: broken},
		"on hold":           {err: actions.ErrBlocked},
		"locked":            {err: &actions.HeldError{}},
		"awaits its window": {earlier: schedule.Postponed{}, hasFailed: true},
		"next window":       {earlier: schedule.Postponed{}, run: "r"},
	} {
		if got := judgeAttempt(c.earlier, actions.RunRecord{ID: c.run}, c.err) != nil; got != c.hasFailed {
			t.Errorf("%s: failed: %t, want %t", name, got, c.hasFailed)
		}
	}
}

func TestAFailedJobIsAProblemOnlyWithReceivers(t *testing.T) {
	for want, receivers := range [][]fleet.Receiver{nil, {{}}} {
		f := newFailures(&fleet.Fleet{Receivers: receivers}, "here")
		f.noteJob("sync/a", errors.New("broken"))
		if got := f.listProblems(time.Now()); len(got) != want {
			t.Errorf("got %v, want %d", got, want)
		}
	}
}
