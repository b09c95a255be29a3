package swap_test

import (
	"errors"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/running/verdict"
	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
)

// stopBlue stops the first release on both engines.
func stopBlue(t *testing.T, r *rig) {
	t.Helper()
	for _, name := range r.s.Engines {
		e, _ := r.world.Engine(name)
		if err := e.Stop(soon(t), "web-blue-1", nil); err != nil {
			t.Error(err)
		}
	}
}

// Promise (way back): Rolling back a run never sends users to a colour that is dead or retired, and never removes the healthy one.
func TestRunRollbackNeedsTheOldColour(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	retire := func(t *testing.T, r *rig) { r.done(t, "service.retire", nil) }
	replace := func(t *testing.T, r *rig) { r.done(t, "service.deploy", actions.Args{"image": "3"}) }
	for name, c := range map[string]struct {
		swapAlone bool
		then      func(*testing.T, *rig)
		says      string
		dead      bool // users are not moved even with an override
	}{
		"deploy, blue is dead":     {false, stopBlue, "blue is not ready", true},
		"deploy, blue is retired":  {false, retire, "blue is not ready", true},
		"swap, blue is dead":       {true, stopBlue, "blue is not ready", true},
		"deploy, blue is replaced": {false, replace, "blue now has 3, not 1", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, r := newLab(t, shape{proxies: 2, keepsOld: true})
			var run actions.RunRecord
			if c.swapAlone {
				r.done(t, "service.deploy", actions.Args{"image": "2"})
				run = r.done(t, "service.swap", nil)
			} else {
				run = r.done(t, "service.deploy", argsOf("service.deploy"))
			}
			c.then(t, r)
			id, err := r.Rollback(t.Context(), run.ID, confirmed)
			if err == nil {
				rec := r.ended(t, id, err)
				t.Fatalf("not blocked: %s; %s", rec.Status, r.picture(t))
			}
			if !errors.Is(err, actions.ErrBlocked) || !strings.Contains(err.Error(), c.says) {
				t.Errorf("want a block that says %q, got %v", c.says, err)
			}
			if !c.dead {
				return
			}
			id, err = r.Rollback(t.Context(), run.ID, actions.Approval{Confirmed: true, Override: "in a hurry"})
			rec := r.ended(t, id, err)
			st := r.look(t)
			if up, _ := st.Green.Up(); rec.Status != actions.Failed || on(l) != "green green" || !up {
				t.Errorf("%s; %s\n%s", rec.Status, r.picture(t), steps(rec))
			}
		})
	}
}

// The watch fails, and the old colour has died in the meantime. A release that still
// responds on one engine is better than nothing, so users stay on it.
func TestFailedWatchWithDeadOldColour(t *testing.T) {
	t.Parallel()
	l, r := hooked(t, shape{proxies: 2}, func(_ *lab.Lab, r *rig, point string, i int) {
		if point == "before" && stepNamed(r, i, "watch") {
			stopBlue(t, r)
			e, _ := r.world.Engine("tokyo-2")
			if err := e.Stop(soon(t), "web-green-"+r.Live()[0].ID, nil); err != nil {
				t.Error(err)
			}
		}
	})
	rec := r.act(t, "service.deploy", argsOf("service.deploy"))
	if rec.Status != actions.Failed || on(l) != "green green" || !strings.Contains(rec.Error, "NOT ROLLED BACK") ||
		!strings.Contains(steps(rec), "users stay on green") {
		t.Errorf("%s: %s; users are on %s\n%s", rec.Status, rec.Error, on(l), steps(rec))
	}
}

// Promise (way back): An automatic rollback leaves users on a release that serves them, if the old one fails its home page.
func TestFailedWatchWithBrokenOldHomePage(t *testing.T) {
	t.Parallel()
	releases := map[string]lab.Release{"team/web:1": {Errors: 100}}
	l, r := hooked(t, shape{proxies: 2, releases: releases}, func(_ *lab.Lab, r *rig, point string, i int) {
		if point == "before" && stepNamed(r, i, "watch") {
			e, _ := r.world.Engine("tokyo-2")
			if err := e.Stop(soon(t), "web-green-"+r.Live()[0].ID, nil); err != nil {
				t.Error(err)
			}
		}
	})

	rec := r.act(t, "service.deploy", argsOf("service.deploy"))
	if on(l) != "green green" || !strings.Contains(rec.Error, "NOT ROLLED BACK") || !strings.Contains(steps(rec), "GET / returns 500") {
		t.Errorf("users are on %s, want green; the run says: %s\n%s", on(l), rec.Error, steps(rec))
	}
	if st := r.look(t); len(st.Green.Serving()) != 1 {
		t.Errorf("got %s, want that green still runs on one engine", r.picture(t))
	}
	if verdict.UndoingHelps(&rec) || verdict.ContinuingHelps(&rec) {
		t.Error("the verdict advises a rollback or a resume, want neither")
	}
}
