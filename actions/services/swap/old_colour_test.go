//go:build unix

package swap_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/running/verdict"
	"ringside/actions/services"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
)

// Promise (way back): A rollback starts an old colour that has stopped, and fails no request.
func TestLateRollback(t *testing.T) {
	t.Parallel()
	_, r := newLab(t, shape{proxies: 2})
	stopUsers := r.load(t)
	r.done(t, "service.deploy", release("2"))
	r.expect(t, blueStopped)

	r.fleet.Services[0].StopOld = false // too late for blue
	r.done(t, "service.rollback", nil)
	r.expect(t, afterDeploy)
	if got := r.look(t).Blue.Engines[0].Container.Policy; got != "unless-stopped" {
		t.Errorf("got the restart policy %q, want unless-stopped", got)
	}
	if res := stopUsers(); res.Failed > 0 {
		t.Errorf("got %v, first %s, want no failed request", res, res.First)
	}
}

func TestLateRollbackWaitsForAColourThatSomebodyHasStarted(t *testing.T) {
	t.Parallel()
	l, r := newLab(t, shape{})
	r.done(t, "service.deploy", release("2"))
	for _, at := range r.look(t).Blue.Engines {
		l.Engine(at.Engine).SetRunning(at.Container.Name, true)
	}

	run := r.done(t, "service.rollback", nil)
	if !slices.ContainsFunc(run.Steps, func(s actions.StepRecord) bool { return s.Key == services.StepWake }) {
		t.Error("got no step that waits for blue")
	}
	if got := r.look(t).Blue.Engines[0].Container.Policy; got != "unless-stopped" {
		t.Errorf("got the restart policy %q, want unless-stopped", got)
	}
}

func TestAnOldColourThatSomebodyHasStoppedDoesNotReturnAtBoot(t *testing.T) {
	t.Parallel()
	l, r := newLab(t, shape{})
	blue := r.look(t).Blue.Engines[0]
	e, _ := r.world.Engine(blue.Engine)
	if err := e.SetPolicy(t.Context(), blue.Container.ID, "always"); err != nil {
		t.Fatal(err)
	}
	l.Engine(blue.Engine).SetRunning(blue.Container.Name, false)

	r.done(t, "service.deploy", release("2"))
	if got := r.look(t).Blue.Engines[0].Container.Policy; got != "no" {
		t.Errorf("got the restart policy %q, want no", got)
	}
}

func TestLateRollbackNamesAPolicyThatItCannotRestore(t *testing.T) {
	t.Parallel()
	l, r := newLab(t, shape{})
	r.done(t, "service.deploy", release("2"))
	blue := r.look(t).Blue.Engines[0]
	l.Engine(blue.Engine).Refuse("POST /containers/"+blue.Container.ID+"/update", 500, "no space left", -1)

	run := r.done(t, "service.rollback", nil)
	r.wantLive(t, "1")
	if said, want := strings.Join(verdict.Lines(&run), "\n"), "docker update --restart unless-stopped "+blue.Container.Name; !strings.Contains(said, want) {
		t.Errorf("got the verdict %q, want %q in it", said, want)
	}
}

func TestLateRollbackWithContainersThatCannotStart(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	l, r := newLab(t, shape{})
	r.done(t, "service.deploy", release("2"))
	stopUsers := r.load(t)

	l.Engine("tokyo-1").Refuse("POST /containers/*/start", 500, "no such device", 100)
	mend := l.Engine("tokyo-2").Refuse("POST /containers/*/start", 500, "no such device", 100)
	fails(t, r.act(t, "service.rollback", nil), "users stay on green")
	r.expect(t, blueStopped)

	mend()
	r.done(t, "service.rollback", nil)
	r.wantLive(t, "1")
	if res := stopUsers(); res.Failed > 0 {
		t.Errorf("got %v, first %s, want no failed request", res, res.First)
	}
}

func TestLateRollbackNeedsAnEngine(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	l, r := newLab(t, shape{})
	r.done(t, "service.deploy", release("2"))
	until(t, "the proxy has marked blue down", func() bool { return !r.look(t).Proxies[0].View.Side(fleet.Blue).Serves() })
	l.Engine("tokyo-1").Hang(true)
	l.Engine("tokyo-2").Hang(true)

	if p := r.build(t, "service.rollback", nil); !p.Blocked() || !strings.Contains(said(p.Findings), "once its engine is back") {
		t.Errorf("got\n%s\nwant a block that names the engine", said(p.Findings))
	}
}

// Promise (gate): A release that has failed is stopped, once no proxy leads to it and the old one works.
func TestAFailedReleaseAlwaysStops(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	for name, c := range map[string]struct {
		bad      lab.Release
		args     actions.Args
		keepsOld bool
	}{
		"gate, without a swap": {bad: lab.Release{Flaky: true}, args: actions.Args{"image": "2"}},
		"gate, stop_old off":   {bad: lab.Release{Errors: 100}, args: release("2"), keepsOld: true},
		"watch, stop_old off":  {bad: lab.Release{Errors: 100, GoodFor: 3}, args: release("2"), keepsOld: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, r := newLab(t, shape{verify: patience, gate: fleet.Gate{Within: hopeless}, keepsOld: c.keepsOld, releases: map[string]lab.Release{"team/web:2": c.bad}})
			r.load(t)
			if rec := r.act(t, "service.deploy", c.args); rec.Status != actions.Failed {
				t.Fatalf("got %s, want a failure", rec.Status)
			}
			r.expect(t, greenStopped)
		})
	}
}

func TestAStoppedReleaseGetsAnotherTrial(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	_, r := newLab(t, shape{keepsOld: true, gate: fleet.Gate{Command: []string{"false"}}})
	r.act(t, "service.deploy", actions.Args{"image": "2"})
	r.expect(t, greenStopped)

	r.fleet.Services[0].Gate.Command = nil
	r.done(t, "service.swap", nil)
	r.expect(t, swapped)
}

func TestAFailedJobLeavesTheWayBack(t *testing.T) {
	t.Parallel()
	_, _, r := roleLab(t, roleOptions(shape{}), nil)
	r.done(t, "service.deploy", release("2"))
	r.done(t, "service.deploy", release("3"))
	if rec := r.act(t, "service.deploy", release("badjob")); rec.Status != actions.Failed {
		t.Fatalf("got %s, want a failure", rec.Status)
	}

	r.done(t, "service.rollback", nil)
	r.expectReleases(t, "2", "3")
	r.expectOneColour(t)
}

// hasBegun reports whether a run has reached a step whose key starts with the given one.
func (r *rig) hasBegun(t *testing.T, run, key string) bool {
	rec, _ := r.led.Run(t.Context(), run)
	return slices.ContainsFunc(rec.Steps, func(s actions.StepRecord) bool { return strings.HasPrefix(s.Key, key) && !s.Started.IsZero() })
}

func TestRollbackToAStoppedColourDuringTheNextDeploy(t *testing.T) {
	t.Parallel()
	_, _, r := roleLab(t, roleOptions(shape{}), nil)
	r.done(t, "service.deploy", release("2"))
	r.done(t, "service.deploy", release("3"))
	next, err := r.Start(t.Context(), r.build(t, "service.deploy", release("slow")), confirmed)
	if err != nil {
		t.Fatal(err)
	}
	until(t, "the job runs", func() bool { return r.hasBegun(t, next, services.StepJob+"/") })

	r.elsewhere(t).done(t, "service.rollback", nil)
	r.ended(t, next, nil)
	r.expectReleases(t, "2", "3")
}

func TestRollbackThatIsConfirmedAfterTheWatch(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	watching, planned := make(chan bool), make(chan bool)
	watch := -1
	_, r := hooked(t, shape{}, func(_ *lab.Lab, r *rig, point string, step int) {
		if point == "before" && step == watch && r.once() {
			close(watching)
			<-planned
		}
	})
	deploy := r.build(t, "service.deploy", release("2"))
	watch = slices.IndexFunc(deploy.Steps, func(s actions.Step) bool { return s.Key == services.StepWatch })
	first, err := r.Start(t.Context(), deploy, confirmed)
	if err != nil {
		t.Fatal(err)
	}

	<-watching
	back := r.build(t, "service.rollback", nil)
	close(planned)
	r.ended(t, first, nil)
	r.expect(t, blueStopped)

	stopUsers := r.load(t)
	id, err := r.Start(t.Context(), back, confirmed)
	complete(t, r, r.ended(t, id, err), actions.Succeeded)
	r.wantLive(t, "1")
	if res := stopUsers(); res.Failed > 0 {
		t.Errorf("got %v, first %s, want no failed request", res, res.First)
	}
}

func TestAStoppedColourExpiresOnlyForAutoRetire(t *testing.T) {
	t.Parallel()
	_, r := newLab(t, shape{})
	r.done(t, "service.deploy", release("2"))
	holds, err := r.led.Holds(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	for _, wantsRetire := range []bool{false, true} {
		r.s.AutoRetire = wantsRetire
		list := []deployed.Service{r.look(t)}
		services.Linger(list, holds, services.Runs(t.Context(), r.env, r.s), time.Now().Add(2*time.Hour))
		if got := list[0].Blue.Lingers != nil; got != wantsRetire {
			t.Errorf("auto_retire %t: got expired %t", wantsRetire, got)
		}
		if got := r.problems(t, 2*time.Hour, true); got != "" {
			t.Errorf("auto_retire %t: got the problems %q, want none", wantsRetire, got)
		}
	}
}

// TestKilledAtEveryStep has the other steps.
func TestKilledWhileAColourStopsOrStarts(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	stopsOld := shape{proxies: 2, verify: 150 * time.Millisecond}
	for _, c := range []struct {
		do, begin, end string
		before         []string
	}{
		{do: "service.deploy", begin: atFirst, end: blueStopped},
		{do: "service.rollback", begin: blueStopped, end: greenStopped, before: []string{"service.deploy"}},
	} {
		_, r := setLabOf(t, stopsOld, c.before...)
		for i, step := range r.build(t, c.do, argsOf(c.do)).Steps {
			if step.Key != services.StepStop && step.Key != services.StepWake {
				continue
			}
			for _, f := range fatesOf(labScene, i) {
				at := fmt.Sprint(f.point, " ", i)
				t.Run(c.do+"/"+at+"/"+f.way, func(t *testing.T) {
					t.Parallel()
					dir, r := setLabOf(t, stopsOld, c.before...)
					killAndGoOn(t, dir, r, c.do, at, f.way, c.begin, c.end)
				})
			}
		}
	}
}
