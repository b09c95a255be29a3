package installs

import (
	"context"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/actions/running/runner/runnertest"
	"ringside/backends/bmc"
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
		if cause := r.record("h1").Cause; !strings.Contains(cause, "reported back after it was marked as stuck") {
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
		r.set.Store.Profiles[0].Report = ""
		r.wait(r.start(RunID, "h1", actions.Args{}))
		time.Sleep(time.Hour)
		for _, fault := range []string{"key", "mute", "unmarked", ""} {
			r.with("h1", func(m *machine) { m.fault = fault })
			plan, err := r.build(RetryID, "h1", nil)
			if r.must(err); !plan.Refused() || !strings.Contains(plan.Findings[0].Text, "answers over SSH") {
				t.Errorf("%s: %+v", fault, plan.Findings)
			}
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

func TestAHostThatFinishesWhileItsRetryWaitsIsNotErased(t *testing.T) {
	for _, report := range []string{"/report", ""} {
		t.Run("report "+report, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				r := newRig(t, "cable", "late")
				r.set.Store.Profiles[0].Report = report
				r.wait(r.start(RunID, "h[1-2]", actions.Args{}))
				if report != "" { // only the log shows it
					r.with("h2", func(m *machine) { m.fault = "firewall" })
				}
				r.wait(r.startInOrder(RetryID, "h[1-2]"))
				if r.with("h2", func(m *machine) { m.fault = "" }); r.machines["h2"].boots != 1 {
					t.Fatalf("it was erased: %+v", r.record("h2"))
				}
				next := map[bool]string{true: SkipID, false: RetryID}[report == ""]
				if r.wait(r.start(next, "h2", nil)) != actions.Succeeded || r.machines["h2"].boots != 1 {
					t.Errorf("%+v", r.record("h2"))
				}
			})
		})
	}
}

// startInOrder starts a run in which the hosts take their turns one by one, in order.
func (r *rig) startInOrder(id, hosts string) string {
	plan, err := r.build(id, hosts, actions.Args{"wave": "1"})
	r.must(err)
	for i, s := range plan.Steps {
		plan.Steps[i].Do = func(ctx context.Context, p actions.Progress) error {
			time.Sleep(time.Duration(i) * time.Millisecond)
			return s.Do(ctx, p)
		}
	}
	run, err := r.runner.Start(r.Context(), plan, confirmed)
	r.must(err)
	return run
}

// Promise (data): A hold keeps an install from erasing a host that is still waiting for its turn.
func TestAHoldWithdrawsAWaitingHost(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "", "", "")
		run := r.startInOrder(RunID, "h[1-3]")
		time.Sleep(time.Second)
		r.must(r.env.Ledger.Hold(t.Context(), actions.Hold{Target: r.env.Fleet.Hosts[1].Target(), By: "ren", Why: "mine", Since: time.Now()}))
		if status := r.wait(run); status != actions.Interrupted || r.machines["h2"].boots+r.machines["h3"].boots != 0 || r.record("h1").Stage != install.Done {
			t.Errorf("the run is %s, want it paused after h1:\n%+v\n%+v", status, r.record("h2"), r.record("h3"))
		}
		if _, err := r.runner.Resume(t.Context(), run, actions.Approval{Confirmed: true, Override: "test"}); err != nil || r.wait(run) != actions.Failed || r.machines["h2"].boots != 0 {
			t.Errorf("after a resume: %v: %+v", err, r.record("h2"))
		}
		if !strings.Contains(r.record("h2").Cause, "on hold by ren") || r.record("h3").Stage != install.Done {
			t.Errorf("want h2 withdrawn and h3 installed:\n%+v\n%+v", r.record("h2"), r.record("h3"))
		}
	})
}

func TestAnAbandonedInstallDoesNotEraseAtTheNextBoot(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "")
		m := r.machines["h1"]
		m.slow = 3 * time.Second
		r.start(RunID, "h1", actions.Args{})
		time.Sleep(time.Second)
		r.restart()
		r.runner = runnertest.New(r.env, r.registry, runner.Options{})
		on := planToPowerOn("h1")
		blocked := func() bool {
			return Guards(func() *Set { return r.set })[1].Check(t.Context(), r.env, on).Findings != nil
		}
		if m.device != bmc.PXE || m.on || !blocked() {
			t.Fatalf("device %s, on: %v, blocked: %v", m.device, m.on, blocked())
		}
		if plan, err := r.build(RunID, "h1", actions.Args{}); err != nil || !plan.Refused() {
			t.Errorf("a host that may have installed itself is not refused: %v", err)
		}
		if r.wait(r.start(AsideID, "h1", nil)) != actions.Succeeded || m.device == bmc.PXE || blocked() {
			t.Errorf("device %s: %+v", m.device, r.record("h1"))
		}
	})
}

func TestARetryThatNeverStartsKeepsTheRecord(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "cable", "late")
		r.wait(r.start(RunID, "h[1-2]", actions.Args{}))
		run := r.startInOrder(RetryID, "h[1-2]")
		time.Sleep(time.Second)
		r.runner.Cancel(run)
		r.wait(run)
		time.Sleep(time.Minute)
		if cause := r.record("h2").Cause; !strings.Contains(cause, "reported back after it was marked as stuck") {
			t.Errorf("%+v", r.record("h2"))
		}
	})
}

func TestAResumeChecksAHostThatNeverBooted(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "bmc")
		run := r.start(RunID, "h1", actions.Args{})
		r.wait(run)
		r.env.Fleet.Hosts[0].Tags = nil // installed by hand
		if _, err := r.runner.Resume(t.Context(), run, confirmed); err == nil || !strings.Contains(err.Error(), "not tagged new; set it aside") {
			t.Error(err)
		}
	})
}

func TestAStalePlanSetsNoRunningInstallAside(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "cable")
		r.wait(r.start(RunID, "h1", actions.Args{}))
		aside, err := r.build(AsideID, "h1", nil)
		r.must(err)
		retry := r.start(RetryID, "h1", nil)
		time.Sleep(time.Second)
		if err := aside.Steps[0].Do(t.Context(), nil); err == nil || r.record("h1").Aside || !r.record("h1").Armed {
			t.Errorf("%v: %+v", err, r.record("h1"))
		}
		r.wait(retry)
	})
}
