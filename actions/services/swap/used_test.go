package swap_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Rolling back an old deploy whose release is now live stops nothing, even with an override.
// Once users have moved off it, the rollback works.
//
// Promise (way back): Taking an old deploy back never stops containers that users have by now.
func TestRollbackOfALiveDeploy(t *testing.T) {
	t.Parallel()
	_, r := newLab(t, shape{})
	stop := r.load(t)
	rec := r.done(t, "service.deploy", actions.Args{"image": "2"})
	r.done(t, "service.swap", nil)
	if _, err := r.Rollback(t.Context(), rec.ID, confirmed); !errors.Is(err, actions.ErrBlocked) {
		t.Errorf("it is not blocked: %v", err)
	}
	id, err := r.Rollback(t.Context(), rec.ID, actions.Approval{Confirmed: true, Override: "no idea"})
	if rec := r.ended(t, id, err); rec.Status == actions.RolledBack {
		t.Errorf("%s\n%s", rec.Status, steps(rec))
	}
	r.expect(t, blueStopped)
	r.done(t, "service.rollback", nil)
	if res := stop(); res.Failed > 0 {
		t.Errorf("%v, first %s", res, res.First)
	}
	id, err = r.Rollback(t.Context(), rec.ID, confirmed)
	if rec := r.ended(t, id, err); rec.Status != actions.RolledBack {
		t.Errorf("%s %s\n%s", rec.Status, rec.Error, steps(rec))
	}
	r.expect(t, atFirst)
}

// A container that has restarted once and runs is not a crash loop, and is not removed.
func TestRemovalNeedsAStoppedContainer(t *testing.T) {
	t.Parallel()
	l, r := newLab(t, shape{})
	e, _ := r.world.Engine("tokyo-1")
	name := r.look(t).Blue.Engines[0].Container.Name
	holds := services.Remove(e, fleet.Target{Name: name}, "remove").Requires[0].Holds
	l.Engine("tokyo-1").Crash(name)
	until(t, "the engine restarted it", func() bool {
		c, err := e.Get(t.Context(), name)
		return err == nil && c.Restarts > 0 && c.State == docker.Running
	})
	short, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if holds(short) == nil {
		t.Error("a running container may be removed")
	}
	l.Engine("tokyo-1").CrashLoop(name, true)
	if err := holds(t.Context()); err != nil {
		t.Errorf("a crash loop may not be removed: %v", err)
	}
}

// Resuming a deploy says so if a proxy cannot tell where its users are.
func TestResumeWithASilentProxy(t *testing.T) {
	t.Parallel()
	l, r := newLab(t, shape{})
	l.Engine("tokyo-1").Refuse("POST /containers/*/start", 500, "no", 1)
	rec := r.act(t, "service.deploy", actions.Args{"image": "2"})
	l.Proxies("web")[0].Stop()
	plan, err := runner.Rebuild(t.Context(), r.env, r.reg, rec, false)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(plan.Findings, func(f actions.Finding) bool { return f.ID() == "live/unread" && f.Unchecked }) {
		t.Errorf("findings: %v", plan.Findings)
	}
}
