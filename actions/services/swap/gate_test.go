package swap_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
	"ringside/backends/traffic/traffictest"
)

// A proxy may treat test requests as user traffic, for example if its rule admits only other
// machines. The gate then tests the release directly and finds its errors.
//
// Promise (gate): A preview counts only when the new release itself answered; one that reached the live colour does not.
func TestGateAsksTheReleaseItself(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	for name, c := range map[string]struct {
		release lab.Release
		within  time.Duration
		want    actions.Status
	}{
		"good":               {lab.Release{}, patience, actions.Succeeded},
		"a third are errors": {lab.Release{Errors: 34}, hopeless, actions.Failed},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, r := newLab(t, shape{gate: fleet.Gate{Path: "/", Within: c.within}, releases: map[string]lab.Release{"team/web:2": c.release}})
			l.Proxies("web")[0].ClosePreviews()
			p := r.build(t, "service.deploy", actions.Args{"image": "2"})
			if strings.Contains(said(p.Findings), "warn gate") {
				t.Errorf("a release that can be asked at its own address:\n%s", said(p.Findings))
			}
			id, err := r.Start(t.Context(), p, confirmed)
			rec := r.ended(t, id, err)
			if out := steps(rec); rec.Status != c.want || strings.Contains(out, "through haproxy") || !strings.Contains(out, "on tokyo-1") {
				t.Errorf("%s\n%s", rec.Status, out)
			}
			// A failed release is flagged wherever it is offered.
			failed := c.want == actions.Failed
			if got := said(r.build(t, "service.swap", nil).Findings); strings.Contains(got, "warn gate: web release 2 failed its gate at ") != failed || strings.Contains(got, ": green failed the gate") != failed {
				t.Errorf("the plan of a swap says\n%s", got)
			}
			st := []deployed.Service{r.look(t)}
			services.Mark(st, nil, []actions.RunRecord{rec})
			if ready, why := st[0].Ready(fleet.Green); ready == failed {
				t.Errorf("ready: %v, %s", ready, why)
			}
		})
	}
}

// If the release cannot be tested, the plan warns, and the step claims no test requests.
//
// Promise (gate): What was not checked is called "not checked", and the plan warns of it before it starts.
func TestGateThatCannotAsk(t *testing.T) {
	t.Parallel()
	_, r := newLabOf(t, shape{}, func(f *fleet.Fleet) { f.Services[0].Traffic[0].URL = "" })
	var plan services.Findings
	ways := gate.ChooseWays(t.Context(), &plan, services.Without{World: r.world, Deaf: r.s.Engines}, r.look(t), actions.Warn)
	if want := "warn gate: web green on tokyo-1 and tokyo-2 goes live untested, because test requests cannot reach it: "; !strings.Contains(said(plan), want) {
		t.Errorf("no %q in\n%s", want, said(plan))
	}
	if step := (gate.Gate{Service: r.s, Colour: fleet.Green, Ways: ways}).Step(0); step.Name != "gate of green: responses not checked" {
		t.Errorf("the step is called %q", step.Name)
	}
}

// Promise (gate): A release is tested even if the live one fails the same test.
func TestLiveReleaseCannotSwitchTheGateOff(t *testing.T) {
	t.Parallel()
	_, r := newLabOf(t, shape{gate: fleet.Gate{Status: 204}}, // both colours answer 200
		func(f *fleet.Fleet) { f.Services[0].Traffic[0].URL = "" })
	p := r.build(t, "service.deploy", actions.Args{"image": "2"})
	if gate := p.Steps[len(p.Steps)-1].Name; !strings.Contains(gate, "good test requests") || strings.Contains(said(p.Findings), "untested") {
		t.Errorf("%s\n%s", gate, said(p.Findings))
	}
}

// A proxy may not report streams opened before its reload. The old colour then gets the full
// drain time, and removing it triggers a warning.
//
// Promise (gate): Open streams that cannot be seen are never called 0.
func TestStreamsThatCannotBeSeen(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	l, r := newLab(t, shape{keepsOld: true})
	r.done(t, "service.deploy", actions.Args{"image": "2"})
	load := traffictest.Load{URL: l.Proxies("web")[0].URL(), Host: "web.example", Streams: 3}.Start(t)
	load.Warm(t)
	l.Proxies("web")[0].TakeOver()
	rec := r.done(t, "service.swap", nil)
	if want := "cannot count open streams on blue, so waited the full 700 ms: HAProxy reset its counters at its last start or reload"; !strings.Contains(steps(rec), want) {
		t.Errorf("no %q in\n%s", want, steps(rec))
	}
	if want := "warn sessions: web/haproxy any streams still open on blue will be closed; cannot count them: "; !strings.Contains(said(r.build(t, "service.retire", nil).Findings), want) {
		t.Errorf("no %q in\n%s", want, said(r.build(t, "service.retire", nil).Findings))
	}
	if res := load.Stop(); res.Cut > 0 {
		t.Errorf("%v", res)
	}
}

// A release that exits shortly after starting fails immediately, with its exit code and last
// log lines, rather than after a minute of unanswered test requests.
func TestGateOfAReleaseThatEnded(t *testing.T) {
	t.Parallel()
	_, r := hooked(t, shape{}, func(l *lab.Lab, r *rig, point string, i int) {
		if point != "before" || !stepNamed(r, i, "gate of") {
			return
		}
		for _, e := range []string{"tokyo-1", "tokyo-2"} {
			l.Engine(e).Log("web-green-"+r.Live()[0].ID, "stderr", "no such table: orders")
			engine, _ := r.world.Engine(e) // a manual stop is not followed by a restart
			if err := engine.Stop(soon(t), "web-green-"+r.Live()[0].ID, nil); err != nil {
				t.Error(err)
			}
		}
	})
	rec := r.act(t, "service.deploy", actions.Args{"image": "2"})
	if out := steps(rec); rec.Status != actions.Failed || !strings.Contains(out, " exited with code ") || !strings.Contains(out, "no such table: orders") {
		t.Errorf("%s\n%s", rec.Status, out)
	}
}

// A secret header that cannot be read blocks a deploy, but does not trouble a rollback.
func TestGateWithoutItsSecret(t *testing.T) {
	t.Parallel()
	l, r := newLab(t, shape{})
	r.done(t, "service.deploy", actions.Args{"image": "2", "swap": "true"})
	f := l.Fleet()
	f.Services[0].Verify = 2 * time.Second // time for several test requests
	f.Services[0].Gate.Headers = []fleet.Header{{Name: "X-Key", Secret: fleet.Secret{File: filepath.Join(t.TempDir(), "missing")}}}
	other, err := open(t.Context(), f, filepath.Join(t.TempDir(), "ledger.db"), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(other.close)
	p := other.build(t, "service.deploy", actions.Args{"image": "3"})
	if !p.Blocked() || !slices.ContainsFunc(p.Findings, func(f actions.Finding) bool { return f.ID() == "gate/headers" }) {
		t.Errorf("the plan says\n%s", said(p.Findings))
	}
	other.done(t, "service.rollback", nil)
}
