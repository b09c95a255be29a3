package install

import (
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/install"
)

// Promise (data): A host that finishes its install after the time limit is not erased by a retry.
func TestALateHostIsNotErased(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "late")
		if r.wait(r.start(RunID, "h1", actions.Args{})); r.record("h1").Stage != install.Installed {
			t.Fatalf("%+v", r.record("h1"))
		}
		time.Sleep(time.Hour)
		if cause := r.record("h1").Cause; !strings.Contains(cause, "reported after the time limit") {
			t.Errorf("the cause is %q", cause)
		}
		if plan, err := r.build(RunID, "h1", actions.Args{}); err != nil || !plan.Refused() {
			t.Errorf("a new install is not refused: %v", err)
		}
		if r.wait(r.start(RetryID, "h1", nil)) != actions.Succeeded || r.machines["h1"].boots != 1 {
			t.Errorf("%d boots: %+v", r.machines["h1"].boots, r.record("h1"))
		}
	})
}

func TestALateHostWithoutAReportIsNotErased(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "late")
		r.set.Book.Profiles[0].Report = ""
		r.wait(r.start(RunID, "h1", actions.Args{}))
		time.Sleep(time.Hour)
		plan, err := r.build(RetryID, "h1", nil)
		if r.must(err); !plan.Refused() || !strings.Contains(plan.Findings[0].Text, "answers over SSH") {
			t.Errorf("%+v", plan.Findings)
		}
		if r.wait(r.start(SkipID, "h1", nil)) != actions.Succeeded || r.machines["h1"].boots != 1 {
			t.Errorf("%d boots: %+v", r.machines["h1"].boots, r.record("h1"))
		}
	})
}

func TestAHostSetAsideIsNotDone(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "cable", "tests")
		run := r.start(RunID, "h[1-2]", actions.Args{"max-failures": "1"})
		r.wait(run)
		r.wait(r.start(AsideID, "h1", nil))
		r.with("h2", func(m *machine) { m.fault = "" })
		r.restart()(run)
		rec := r.ended(run)
		if rec.Status != actions.Failed || !strings.Contains(rec.Steps[0].Error, "set aside") || !r.record("h1").Aside || rec.Steps[1].Status != actions.Succeeded {
			t.Errorf("%s: %+v", rec.Status, rec.Steps)
		}
	})
}

// Both hosts are on, which is acceptable only because the first run powered them on.
func TestAKilledRetryResumes(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "hang", "hang")
		r.wait(r.start(RunID, "h[1-2]", actions.Args{}))
		for host := range r.machines {
			r.with(host, func(m *machine) { m.fault = "" })
		}
		run := r.start(RetryID, "h[1-2]", actions.Args{"wave": "1"})
		time.Sleep(10 * time.Second)
		if r.restart()(run); r.wait(run) != actions.Succeeded {
			t.Errorf("%+v", r.ended(run).Steps)
		}
	})
}

func TestALoopThatBeganWhileNoRunWatchedIsStopped(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "loop")
		first := r.start(RunID, "h1", actions.Args{})
		time.Sleep(10 * time.Second)
		r.runner.Cancel(first)
		r.wait(first)
		run := r.start(SkipID, "h1", nil)
		time.Sleep(time.Second)
		resume := r.restart()
		time.Sleep(time.Minute)
		resume(run)
		if r.wait(run); r.machines["h1"].on || !strings.Contains(r.record("h1").Cause, "reinstall") {
			t.Errorf("%+v", r.record("h1"))
		}
	})
}
