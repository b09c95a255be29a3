//go:build unix

package swap_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/swap"
	"ringside/backends/fleet"
	"ringside/backends/lab"
)

// expectOneColour fails unless only the live colour has running web containers.
func (r *rig) expectOneColour(t *testing.T) {
	t.Helper()
	st := r.look(t)
	for _, colour := range fleet.Colours {
		for _, at := range st.Colour(colour).Engines {
			if got, want := slices.ContainsFunc(at.Web(), services.IsActive), colour == st.Live; got != want {
				t.Errorf("%s on %s: got running %t, want %t", colour, at.Engine, got, want)
			}
		}
	}
}

// Release 2 answers a few test requests, and then fails its users.
func TestOnlyTheWatchProvesARelease(t *testing.T) {
	t.Parallel()
	for asked, wantsNewPlan := range map[string]bool{"2": false, "3": true} {
		t.Run(asked, func(t *testing.T) {
			t.Parallel()
			o := roleOptions(shape{})
			o.Releases["team/web:2"] = lab.Release{Errors: 100, GoodFor: 40}
			l, dir, r := roleLab(t, o, nil)
			r.done(t, "service.deploy", release("good"))

			r.fleet.Services[0].Verify = patience
			writeFleet(t, dir, r.fleet)
			killBefore(t, dir, r, "service.deploy", "watch")

			next := r.withNewLedger(t)
			p := next.build(t, "service.deploy", release(asked))
			stopUsers := next.load(t)
			id, err := next.Start(t.Context(), p, confirmed)
			rec := next.ended(t, id, err)
			stopUsers()

			fails(t, rec, "Rolled back automatically")
			if got := rec.Steps[0].Notes[services.NotePlanAgain] != nil; got != wantsNewPlan {
				t.Errorf("got a new plan %t, want %t", got, wantsNewPlan)
			}
			next.expectReleases(t, "good", "2")
			next.expectOneColour(t)
			work(t, l, "good 2", all("good"))

			st := next.look(t)
			failed, _ := st.Colour(st.Live.Other()).Release()
			if got := st.History.WatchOf(failed.Run); got != record.WatchFailed {
				t.Errorf("got the state %v, want a failed watch", got)
			}
		})
	}
}

func TestStopOldEndsWithOneColour(t *testing.T) {
	t.Parallel()
	for name, bad := range map[string]lab.Release{"its gate fails": {Errors: 100}, "its watch fails": {Errors: 100, GoodFor: 3}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := roleOptions(shape{})
			o.Releases["team/web:2"] = bad
			_, _, r := roleLab(t, o, nil)
			r.done(t, "service.deploy", release("good"))

			r.fleet.Services[0].Verify = time.Minute
			stopUsers := r.load(t)
			rec := r.act(t, "service.deploy", release("2"))
			stopUsers()

			if rec.Status != actions.Failed {
				t.Fatalf("got %s, want a failure", rec.Status)
			}
			r.expectReleases(t, "good", "2")
			r.expectOneColour(t)
		})
	}
}

// missSwitch records that the first proxy could not be switched to a colour.
func (r *rig) missSwitch(t *testing.T, want fleet.Colour) {
	t.Helper()
	if err := services.RecordSwitch(r.env, r.s, r.world.Proxies(r.s.Name)[0], want, errors.New("no connection")); err != nil {
		t.Fatal(err)
	}
}

func TestKeepingAReleaseEndsItsMissedUndo(t *testing.T) {
	t.Parallel()
	_, dir, r := roleLab(t, roleOptions(shape{proxies: 1}), nil)
	r.done(t, "service.deploy", release("good"))
	old := r.look(t).Live
	killBefore(t, dir, r, "service.deploy", "watch")

	next := r.withNewLedger(t)
	next.missSwitch(t, old)
	next.done(t, "service.deploy", release("2"))

	if got := next.listed(t); got != "" {
		t.Errorf("got the missed switch %q, want none", got)
	}
	next.expectReleases(t, "2", "good")
	next.expectOneColour(t)
}

func TestAMissedSwitchEndsWithAnotherMachinesDeploy(t *testing.T) {
	t.Parallel()
	l, r := newLab(t, shape{proxies: 1})
	r.missSwitch(t, fleet.Blue)
	r.withNewLedger(t).done(t, "service.deploy", argsOf("service.deploy"))

	missed, _ := r.env.Ledger.MissedSwitches(t.Context())
	list := []deployed.Service{r.look(t)}
	services.Mark(list, missed, nil)
	if got := list[0].Proxies[0].Missed; got != "" || len(missed) != 1 {
		t.Errorf("got a missed switch to %q from the entries %v, want none from one", got, missed)
	}

	_, err := r.reg.Build(t.Context(), r.env, "service.settle", []fleet.Target{r.s.Target()}, nil)
	if !errors.Is(err, actions.ErrNothingToDo) || on(l) != "green" {
		t.Errorf("got %v with users on %s, want nothing to settle, and green", err, on(l))
	}
}

func TestAbortingACanaryWithoutARunStopsIt(t *testing.T) {
	t.Parallel()
	_, r := canaryLab(t, fleet.Canary{})
	r.leave(t, 5)

	r.done(t, swap.Abort, nil)
	r.expectOneColour(t)
}

func TestNoProxyFollowsToAStoppedColour(t *testing.T) {
	t.Parallel()
	l, r := newLab(t, shape{proxies: 1, keepsOld: true})
	r.done(t, "service.deploy", argsOf("service.deploy"))
	r.missSwitch(t, fleet.Blue)

	earlier := r.build(t, "service.settle", nil)
	r.stopWeb(t, fleet.Blue)
	id, err := r.Start(t.Context(), earlier, confirmed)
	fails(t, r.ended(t, id, err), "blue is not running")

	finds(t, r.build(t, "service.settle", nil), "proxy/late-stopped", actions.Note)
	r.done(t, "service.settle", nil)
	if on(l) != "green" || r.listed(t) != "" {
		t.Errorf("got users on %s and the missed switch %q, want green and none", on(l), r.listed(t))
	}
}

// The killed run's lock still says that it is moving the work.
func TestSettleAfterAKillDoesWhatHomeAdvises(t *testing.T) {
	t.Parallel()
	l, dir, r := roleLab(t, roleOptions(shape{}), nil)
	r.done(t, "service.deploy", release("good"))
	killBefore(t, dir, r, "service.deploy", "watch")

	advised := deployed.SettleRoles(r.s).String()
	if all := r.problemsNow(t); !slices.ContainsFunc(all, func(p problem.Problem) bool { return strings.Contains(p.Do, advised) }) {
		t.Fatalf("got %+v, want the advice %s", all, advised)
	}
	if settle, _ := r.reg.Get("service.settle"); settle.Why != nil {
		t.Error("settle has a pre-check, but cached state cannot tell a killed run from one that is moving the workers")
	}

	r.done(t, "service.settle", actions.Args{"roles": "true"})
	work(t, l, "good 2", all("2"))
}

func TestAColleaguesRollbackEndsTheDoubtOfAKilledDeploy(t *testing.T) {
	t.Parallel()
	_, dir, r := roleLab(t, roleOptions(shape{}), nil)
	r.done(t, "service.deploy", release("good"))
	killBefore(t, dir, r, "service.deploy", "watch")
	r.withNewLedger(t).done(t, "service.rollback", nil)

	if run := services.Unproven(r.look(t)); run != "" {
		t.Errorf("got the live release as unproven since run %s, want no doubt", run)
	}
}
