//go:build linux

package accounts

import (
	"errors"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/planning/guards"
	"ringside/actions/planning/unreverted"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/identity"
	"ringside/backends/watch"
)

func TestADepooledHostCountsInOtherLedgers(t *testing.T) {
	shared := place(t)
	first, env := here(t, shared, "sw")
	second, _ := here(t, shared, "sw")

	for _, c := range []struct {
		step actions.StepRecord
		want int
	}{
		{actions.StepRecord{Key: actions.StepDepool, Status: actions.Failed, Effects: actions.Drains.InManner(actions.ByCommand, host("sw001"))}, 1},
		{actions.StepRecord{Key: "return", Status: actions.Succeeded, Effects: actions.PutsBack.InManner(actions.ByCommand, host("sw001"))}, 0},
	} {
		run := record(env, host("sw001"))
		run.Steps[0].Key = c.step.Key
		run.Steps[0].Status = c.step.Status
		run.Steps[0].Effects = c.step.Effects
		if err := errors.Join(first.Begin(t.Context(), run), first.End(t.Context(), run.ID, c.step.Status, "", time.Now())); err != nil {
			t.Fatal(err)
		}

		if left := actions.LeftByRuns(must(second.Runs(t.Context(), actions.RunQuery{Lasting: true}))); len(left) != c.want {
			t.Errorf("after %s: got %+v, want %d left", c.step.Key, left, c.want)
		}
	}
}

func TestAnUnfinishedRunsDepooledHostCountsInOtherLedgers(t *testing.T) {
	for status, whileAlive := range map[actions.Status]int{actions.Running: 0, actions.Succeeded: 1} {
		shared := place(t)
		first, env := here(t, shared, "sw")
		second, colleague := here(t, shared, "sw")
		readLeft := func() []actions.Left {
			return actions.LeftByRuns(must(second.Runs(t.Context(), actions.RunQuery{Lasting: true})))
		}

		run := record(env, host("sw001"))
		run.Steps = append(run.Steps,
			actions.StepRecord{Index: 1, Name: "put it back", Target: host("sw001"), Status: actions.Pending},
			actions.StepRecord{Index: 2, Name: "depool its peer", Target: host("sw002"), Status: actions.Pending, Effects: actions.Drains.On(host("sw002"))})
		run.Steps[0].Key = actions.StepDepool
		run.Steps[0].Effects = actions.Drains.InManner(actions.ByCommand, host("sw001"))
		depool := run.Steps[0]
		depool.Status = status
		depool.Acted = true
		if err := errors.Join(first.Begin(t.Context(), run), first.Step(t.Context(), run.ID, depool)); err != nil {
			t.Fatal(err)
		}
		if left := readLeft(); len(left) != whileAlive || (left != nil && !left[0].Run.Alive) {
			t.Errorf("depool %s: got %+v, want %d left by a live run", status, left, whileAlive)
		}

		first.give(run.ID) // as the kernel does for a killed process
		if left := readLeft(); len(left) != 1 || left[0].Run.Alive {
			t.Errorf("killed with its depool %s: got %+v, want the host left", status, left)
		}

		problems := unreverted.AbandonedRuns(must(actions.AddLastingRuns(t.Context(), second, nil)))
		problems = unreverted.Rate(deployed.Picture{Fleet: colleague.Fleet, State: watch.NewStore().State()}, problems, nil)
		if len(problems) != 1 || !strings.Contains(problems[0].Text, "left sw001 drained") {
			t.Errorf("killed with its depool %s: got the colleague's problems %+v, want the drained host", status, problems)
		}

		peer := host("sw002")
		reboot := &actions.Plan{Steps: []actions.Step{{Target: peer, Effects: actions.TakesDown.On(peer)}}}
		colleague.State = watch.NewStore().State
		if got, _ := actions.NewRegistry(guards.Common()...).Ask(t.Context(), colleague, reboot, actions.AtPlanning); !actions.HasFinding(got, "left/last") {
			t.Errorf("killed with its depool %s: got %+v for its peer, want left/last", status, got)
		}

		if err := first.End(t.Context(), run.ID, actions.Succeeded, "", time.Now()); err != nil || readLeft() != nil {
			t.Errorf("after its success: got %+v (%v), want nothing left", readLeft(), err)
		}
	}
}

func TestADeadRunsLockDoesNotReplaceItsDrain(t *testing.T) {
	l, env := here(t, place(t), "sw")
	lock := post{Run: "0123456789abc", Keys: identity.KeysOf(env, host("sw001"))}
	drain := lock
	drain.Pools = &poolChanges{Depooled: lock.Keys}
	if err := l.postEnd(t.Context(), drain); err != nil {
		t.Fatal(err)
	}
	l.readPoolChanges(t.Context()) // as a console does while the run lives

	if err := l.board.put(t.Context(), "run-"+lock.Run, lock); err != nil { // no process holds it
		t.Fatal(err)
	}
	must(l.Locks(t.Context()))
	if left := actions.LeftByRuns(l.readPoolChanges(t.Context())); len(left) != 1 {
		t.Errorf("got %+v, want the depooled host", left)
	}
}
