//go:build unix

package swap_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/lock"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
)

// withNewLedger returns the same fleet as a fresh CI runner sees it.
func (r *rig) withNewLedger(t *testing.T) *rig {
	_, fresh := stage(t, r.fleet)
	return fresh
}

// deployUnattended is like done, but a warning fails it too, as with "--accept none".
func (r *rig) deployUnattended(t *testing.T, args actions.Args) *actions.Plan {
	t.Helper()
	p := r.build(t, "service.deploy", args)
	if slices.ContainsFunc(p.Findings, func(f actions.Finding) bool { return f.Level >= actions.Warn }) {
		t.Fatalf("the plan needs a person:\n%s", said(p.Findings))
	}
	id, err := r.Start(t.Context(), p, confirmed)
	rec := r.ended(t, id, err)
	complete(t, r, rec, actions.Succeeded)
	return p
}

func (r *rig) expectReleases(t *testing.T, wantLive, wantIdle string) {
	t.Helper()
	st := r.look(t)
	live, _ := st.Colour(st.Live).Release()
	idle, _ := st.Colour(st.Live.Other()).Release()
	if st.Live == "" || live.Version != wantLive || idle.Version != wantIdle {
		t.Errorf("got %s, want %s live and %s idle", r.picture(t), wantLive, wantIdle)
	}
}

// findUnproven returns what "status" says without any ledger.
func (r *rig) findUnproven(t *testing.T) string {
	list := []deployed.Service{r.look(t)}
	services.Mark(list, nil, nil)
	return list[0].Unproven
}

// killBefore kills an action just before its first step with a key.
func killBefore(t *testing.T, dir string, r *rig, action, key string) {
	t.Helper()
	at := slices.IndexFunc(r.build(t, action, argsOf(action)).Steps, func(s actions.Step) bool { return s.Key == key })
	killed(t, dir, action, fmt.Sprint("before ", at))
}

// The retry of a killed job leaves its release live, the one before it for a rollback, and its job run once.
func TestDeployAgainAfterAKillAtEveryStep(t *testing.T) {
	t.Parallel()
	set := func(t *testing.T) (*lab.Lab, string, *rig) {
		l, dir, r := roleLab(t, roleOptions(shape{proxies: 2, verify: 50 * time.Millisecond}), nil)
		r.done(t, "service.deploy", release("good"))
		return l, dir, r
	}

	_, _, r := set(t)
	sample := labtest.OneIn(3)
	for i, step := range r.build(t, "service.deploy", release("2")).Steps {
		if sample.Skips() {
			continue
		}
		t.Run(fmt.Sprint(i, " ", step.Key), func(t *testing.T) {
			t.Parallel()
			l, dir, r := set(t)
			killed(t, dir, "service.deploy", fmt.Sprint("before ", i))

			next := r.withNewLedger(t)
			next.deployUnattended(t, release("2"))
			next.expectReleases(t, "2", "good")
			work(t, l, "good 2", all("2"))

			next.done(t, "service.rollback", nil)
			work(t, l, "good 2", all("good"))
		})
	}
}

func TestADeployEndsAnUnfinishedSwap(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		unproven   lab.Release
		killedAt   string
		canary     []int
		isOldGone  bool
		hasStayed  bool // the watch has failed, and then the old release has failed its users
		says, idle string
	}{
		"it works":             {killedAt: "watch", says: "watches it for", idle: "2"},
		"it has passed":        {killedAt: "stop-workers", says: "has passed its watch", idle: "2"},
		"its home page fails":  {unproven: lab.Release{Errors: 100}, killedAt: "watch", says: "rolls back to green good", idle: "good"},
		"there is no way back": {unproven: lab.Release{Errors: 100}, killedAt: "watch", isOldGone: true, says: "cannot take over", idle: "2"},
		"users had to stay":    {killedAt: "watch", hasStayed: true, says: "cannot take over", idle: "2"},
		"it is a canary":       {killedAt: "stage/10", canary: []int{10}, says: "only some of the users", idle: "good"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := roleOptions(shape{})
			o.Releases["team/web:2"] = c.unproven
			l, dir, r := roleLab(t, o, nil)
			r.done(t, "service.deploy", release("good"))

			r.fleet.NoProbes = true // or a failing release would get no users
			r.fleet.Services[0].Canary.Shares = c.canary
			writeFleet(t, dir, r.fleet)
			killBefore(t, dir, r, "service.deploy", c.killedAt)
			r.fleet.NoProbes = false
			r.fleet.Services[0].Canary.Shares = nil

			if got, want := r.findUnproven(t) != "", c.killedAt == "watch"; got != want {
				t.Errorf("got unproven %v, want %v", got, want)
			}
			if c.isOldGone {
				r.stopWeb(t, fleet.Green)
			}
			if c.hasStayed {
				r.recordNotRolledBack(t)
			}

			p := r.withNewLedger(t).deployUnattended(t, release("3"))
			if !strings.Contains(p.Outcome, c.says) {
				t.Errorf("the plan says %q, want %q", p.Outcome, c.says)
			}
			r.expectReleases(t, "3", c.idle)
			work(t, l, "good 2 3", all("3"))
			if run := r.findUnproven(t); run != "" {
				t.Errorf("the swap of run %s is still unproven", run)
			}
		})
	}
}

func (r *rig) recordNotRolledBack(t *testing.T) {
	st := r.look(t)
	live := st.Colour(st.Live).Record()
	for _, name := range r.s.Engines {
		e, _ := r.world.Engine(name)
		err := services.Amend(t.Context(), e, r.s.Name, func(h *record.History) {
			h.Outcomes = slices.Insert(h.Outcomes, 0, record.Outcome{Release: live.Run, Run: live.SwappedBy, Trial: record.Watch, Failed: true, At: time.Now().UnixMilli()})
			old := h.Release(st.Colour(st.Live.Other()).Record().Run)
			old.LastRequests = 12
			old.LastFailures = 9
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func (r *rig) stopWeb(t *testing.T, c fleet.Colour) {
	st := r.look(t)
	for _, at := range st.Colour(c).Engines {
		e, _ := r.world.Engine(at.Engine)
		if err := e.Stop(t.Context(), at.Container.ID, nil); err != nil {
			t.Fatal(err)
		}
	}
}

func TestTheLastGoodColourIsKeptFromAnyMachine(t *testing.T) {
	t.Parallel()
	dir, r := setLab(t)
	r.done(t, "service.deploy", actions.Args{"image": "2"})
	killBefore(t, dir, r, "service.swap", "watch")

	next := r.withNewLedger(t)
	retire := next.build(t, "service.retire", nil)
	finds(t, retire, "hold/unproven", actions.Warn)
	if text := said(retire.Findings); strings.Contains(text, "resume") {
		t.Errorf("want no advice for a run of another ledger:\n%s", text)
	}

	stale := next.build(t, "service.deploy", release("3"))
	next.stopWeb(t, fleet.Green)
	finds(t, next.build(t, "service.deploy", actions.Args{"image": "3"}), "hold/unproven", actions.Block)
	id, err := next.Start(t.Context(), stale, confirmed)
	fails(t, next.ended(t, id, err), "needs a new plan")
	if st := next.look(t); st.Live != fleet.Blue || st.Blue.Record().Run == stale.ID {
		t.Errorf("a plan from before the failure left %s, want users on the last good release", next.picture(t))
	}
}

// A deploy that has taken users back is killed in its own watch. Its resume must not take them back again.
func TestADeployThatEndsASwapIsKilledToo(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	for _, way := range []string{"resume", "rollback"} {
		dir, r := setLab(t)
		killBefore(t, dir, r, "service.deploy", "watch")
		r.stopWeb(t, fleet.Green)

		dir, next := stage(t, r.fleet)
		killBefore(t, dir, next, "service.deploy", "watch")
		if way == "resume" {
			id, err := next.Resume(t.Context(), left(t, next).ID, confirmed)
			complete(t, next, next.ended(t, id, err), actions.Succeeded)
			next.expectReleases(t, "2", "1")
		} else {
			id, err := next.Rollback(t.Context(), left(t, next).ID, confirmed)
			complete(t, next, next.ended(t, id, err), actions.RolledBack)
			next.expectReleases(t, "1", "")
		}
	}
}

func TestWaitingDeploysEndOnTheNewest(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		rivalBegan time.Duration // from the start of the deploy of 2
		live, idle string
		want       error
	}{
		"a newer one is faster":  {time.Minute, "3", "1", actions.ErrBlocked},
		"an older one is faster": {-time.Minute, "2", "3", nil},
	} {
		_, r := newLab(t, shape{})
		began := time.Now().Add(-2 * time.Minute)
		deploy := func(r *rig, tag string, began time.Time, afterPlanning func()) error {
			q := lock.Queue{Env: r.env, World: r.world, Service: r.s, Began: began, Limit: time.Hour, Report: func(string) {}}
			return q.Deploy(t.Context(), func(ctx context.Context) (bool, error) {
				p, err := r.reg.Build(ctx, r.env, "service.deploy", []fleet.Target{r.s.Target()}, release(tag))
				if err != nil {
					return true, err
				}
				afterPlanning()
				id, err := r.Start(ctx, p, confirmed)
				if err == nil {
					r.ended(t, id, nil)
				}
				return err != nil, err
			})
		}

		err := deploy(r, "2", began, sync.OnceFunc(func() {
			if err := deploy(r.withNewLedger(t), "3", began.Add(c.rivalBegan), func() {}); err != nil {
				t.Error(err)
			}
		}))
		if !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
		r.expectReleases(t, c.live, c.idle)
	}
}
