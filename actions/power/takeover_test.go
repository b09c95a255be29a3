package power_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/actions/running/runner/runnertest"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
)

// newSlowRack returns hosts that restart by a shutdown and a power-on, and are slow to shut down.
func newSlowRack(t *testing.T, hosts int) *rig {
	r := newRig(t, t.TempDir(), hosts, bmcstate.On)
	for _, b := range r.bmcs {
		b.host.BMC.System = b.host.Name
		b.never, b.mute, b.ways = true, true, []bmc.Way{{bmcstate.SoftOff, bmcstate.TurnOn}}
	}
	return r
}

// Promise (consent): An unconfirmed answer never turns a failed request into a success.
func TestASlowShutdownFailsTheRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSlowRack(t, 2)
		rec := r.run(t, r.build(t, "restart", actions.Args{"wave": "1", "max-failures": "1", "timeout": "15s"}, r.hosts()...))

		if rec.Status != actions.Failed || !strings.Contains(rec.Steps[0].Error, "stays off") || r.sent("sw002") != "" {
			t.Errorf("got %s (%s) and %q for sw002; want a failure at the first host", rec.Status, rec.Steps[0].Error, r.sent("sw002"))
		}
	})
}

// Promise (consent): A power cut takes over from a graceful restart, which leaves that host off and still powers its other hosts on.
func TestAPowerCutTakesOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSlowRack(t, 3)
		id, err := r.Start(t.Context(), r.build(t, "restart", actions.Args{"wave": "2"}, r.hosts()...), confirmed)
		time.Sleep(time.Second)

		if cut := r.run(t, r.build(t, "force", nil, r.hosts("sw001")...)); cut.Status != actions.Succeeded {
			t.Fatalf("the power cut: %s %s", cut.Status, cut.Error)
		}
		time.Sleep(time.Second)
		slow := r.bmcs["sw002"]
		slow.mu.Lock()
		slow.write(state{Power: bmcstate.Off})
		slow.mu.Unlock()

		if restart := r.ended(t, id, err); !strings.Contains(restart.Error, "took over") {
			t.Errorf("the restart ended with %q, want it taken over", restart.Error)
		}
		for host, want := range map[string]bmcstate.Verb{"sw001": bmcstate.SoftOff + ", " + bmcstate.ForceOff, "sw002": bmcstate.SoftOff + ", " + bmcstate.TurnOn, "sw003": ""} {
			if got := r.sent(host); got != string(want) {
				t.Errorf("%s got %q, want %q", host, got, want)
			}
		}
		if locks, err := r.env.Ledger.Locks(t.Context()); err != nil || len(locks) > 0 {
			t.Errorf("locks are left: %v, %v", locks, err)
		}

		r.bmcs["sw003"].never = false
		id, err = r.Resume(t.Context(), id, confirmed)
		if rest := r.ended(t, id, err); rest.Status != actions.Succeeded || r.powers() != "1 off, 2 on" {
			t.Errorf("the resume is %s (%s) with %s, want it done without sw001", rest.Status, rest.Error, r.powers())
		}
	})
}

// A resume switches a finished host again if somebody has switched it back, so a hold must stop that.
func TestAHoldOnAFinishedHost(t *testing.T) {
	for now, pauses := range map[bmcstate.Power]bool{bmcstate.Off: false, bmcstate.On: true} {
		r := newRig(t, t.TempDir(), 2, bmcstate.On)
		r.at = func(point, host string) {
			if point == "after" && host == "sw001" {
				for _, held := range r.hosts() {
					r.env.Ledger.Hold(t.Context(), actions.Hold{Target: held, Why: "repair"})
				}
			}
		}
		first := r.run(t, r.build(t, "off", actions.Args{"wave": "1"}, r.hosts()...))
		runnertest.ReleaseAll(t.Context(), r.env.Ledger, r.hosts("sw002")[0])
		shown, err := runner.Rebuild(t.Context(), r.env, r.reg, first, false)
		if err != nil {
			t.Fatal(err)
		}

		r.bmcs["sw001"].write(state{Power: now})
		fresh, err := runner.Rebuild(t.Context(), r.env, r.reg, first, false)
		if err != nil || fresh.Blocked() != pauses || actions.HasFinding(fresh.Findings, "resume/repeats") != pauses {
			t.Fatalf("sw001 is %s: a new resume shows %+v, %v; want the repeat and its block only if it is on", now, fresh, err)
		}

		id, err := r.Start(t.Context(), shown, confirmed)
		if rec := r.ended(t, id, err); (rec.Paused() != nil) != pauses || r.sent("sw001") != string(bmcstate.SoftOff) {
			t.Errorf("sw001 is %s: the resume is %s (%s), and it got %q; want one shutdown", now, rec.Status, rec.Error, r.sent("sw001"))
		}
	}
}
