package power_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"ringside/actions"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
)

// resistPowerOn has the BMCs refuse or drop requests for a while after each host is seen off.
func (r *rig) resistPowerOn(span time.Duration, drops bool) {
	offSince := map[string]time.Time{}
	for name, b := range r.bmcs {
		b.ways = []bmc.Way{{bmcstate.ForceOff, bmcstate.TurnOn}}
		offSince[name] = time.Time{}
	}

	r.at = func(point, host string) {
		b := r.bmcs[host]
		if point != "before" || b.read().Power != bmcstate.Off {
			return
		}
		if offSince[host].IsZero() {
			offSince[host] = time.Now()
		}

		resists := time.Since(offSince[host]) < span
		b.deaf, b.refuse = resists && drops, nil
		if resists && !drops {
			b.refuse = errors.New("not possible just now")
		}
	}
}

func TestPowerOnIsRepeatedUntilTheHostIsOn(t *testing.T) {
	for verb, from := range map[string]bmcstate.Power{"cycle": bmcstate.On, "on": bmcstate.Off} {
		for _, drops := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, t.TempDir(), 1, from)
				r.resistPowerOn(5*time.Second, drops)
				if run := r.run(t, r.build(t, verb, nil, r.hosts()...)); run.Status != actions.Succeeded || r.powers() != "1 on" {
					t.Errorf("%s, drops %t: got %s with %s", verb, drops, run.Status, r.powers())
				}
			})
		}
	}
}

func TestAHostThatIsLeftOffStopsTheNextWave(t *testing.T) {
	for stopAfter, want := range map[string]string{"": "1 off, 2 on", "2": "2 off, 1 on"} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, t.TempDir(), 3, bmcstate.On)
			r.resistPowerOn(time.Hour, false)
			args := actions.Args{"wave": "1", "timeout": "2s"}
			if stopAfter != "" {
				args["max-failures"] = stopAfter
			}

			run := r.run(t, r.build(t, "cycle", args, r.hosts()...))
			if next, _ := r.reg.Next(run); r.powers() != want || next.Action != "power.on" {
				t.Errorf("stop after %q: got %s and the advice %+v, want %s", stopAfter, r.powers(), next, want)
			}
		})
	}
}

func TestAHostThatStaysOffAfterItsBMCsCycleIsTurnedOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, t.TempDir(), 1, bmcstate.On)
		b := r.bmcs["sw001"]
		r.at = func(point, _ string) {
			if point == "after" && r.sent("sw001") == "cycle" {
				b.write(state{Power: bmcstate.Off})
			}
		}

		if run := r.run(t, r.build(t, "cycle", nil, r.hosts()...)); run.Status != actions.Succeeded || r.sent("sw001") != "cycle, on" {
			t.Errorf("got %s after the requests %q", run.Status, r.sent("sw001"))
		}
	})
}
