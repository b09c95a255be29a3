package runner_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"ringside/actions"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
)

// busyUntil is an Arbiter with one rival, which ends at a given time.
type busyUntil struct {
	actions.Arbiter
	end  time.Time
	held bool
}

func (b *busyUntil) Acquire(ctx context.Context, _ *actions.Env, q actions.AccessRequest) (func(), error) {
	if !q.NoWait && time.Now().Before(b.end) {
		q.Waiting(actions.Rival{Access: q.Accesses[0], What: "a backup"})
		if err := retry.Sleep(ctx, time.Until(b.end)); err != nil {
			return nil, err
		}
	}
	b.held = true
	return func() { b.held = false }, nil
}

var database = fleet.Target{Kind: fleet.KindContainer, Scope: "e", Name: "db"}

func TestARunWaitsForItsTurn(t *testing.T) {
	for name, c := range map[string]struct {
		busy     time.Duration
		override string
		urgent   bool
		waves    bool

		waited time.Duration
		files  string
		status actions.Status
	}{
		"until the rival ends":    {busy: time.Minute, waited: time.Minute, files: "01", status: actions.Succeeded},
		"not with an override":    {busy: time.Hour, override: "now", files: "01", status: actions.Succeeded},
		"not on the way back":     {busy: time.Hour, urgent: true, files: "01", status: actions.Succeeded},
		"in vain, before it acts": {busy: time.Hour, waited: actions.LongestWait, status: actions.Failed},
		"in vain, between waves":  {busy: time.Hour, waves: true, waited: actions.LongestWait, files: "0", status: actions.Interrupted},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, r := newWorld(t, 2, 1)
				w.Staged = true
				began := time.Now()
				r.env.Arbiter = &busyUntil{end: began.Add(c.busy)}

				p := w.plan()
				p.Urgent = c.urgent
				p.Waves = c.waves
				p.Steps[1].Effects = actions.TakesDown.On(database)
				id, err := r.Start(t.Context(), p, actions.Approval{Confirmed: true, Override: c.override})

				synctest.Wait()
				if seen, _ := r.led.Run(t.Context(), id); (seen.WaitsFor() != "") != (c.waited > 0) {
					t.Errorf("other processes see it wait for %q, though the wait is %s", seen.WaitsFor(), c.waited)
				}

				rec := r.ended(t, id, err)
				if waited := time.Since(began); waited != c.waited || w.files() != c.files || rec.Status != c.status {
					t.Errorf("%s with %q after %s, want %s with %q after %s", rec.Status, w.files(), waited, c.status, c.files, c.waited)
				}
				if want := c.status != actions.Succeeded; rec.MissedItsTurn() != want {
					t.Errorf("missed its turn: %t, want %t", !want, want)
				}
			})
		})
	}
}

func TestAUseEndsWithItsLastStep(t *testing.T) {
	for verb, want := range map[actions.Verb]string{actions.Uses: "[true true false]", actions.TakesDown: "[true true true]"} {
		w, r := newWorld(t, 3, 1)
		turns := &busyUntil{}
		r.env.Arbiter = turns

		var held []bool
		w.Staged = true
		w.at = func(point string, _ int) {
			if point == "before" {
				held = append(held, turns.held)
			}
		}
		p := w.plan()
		p.Steps[1].Effects = verb.On(database)
		r.run(t, p)

		if got := fmt.Sprint(held); got != want || turns.held {
			t.Errorf("%s: held during its steps: %s, and afterwards: %t; want %s and false", verb, got, turns.held, want)
		}
	}
}

func TestWhateverStartsSomethingIsCompared(t *testing.T) {
	for name, c := range map[string]struct {
		verb   actions.Verb
		reason string
		want   bool
	}{
		"a start":       {verb: actions.Starts, want: true},
		"with a reason": {verb: actions.Starts, reason: "it does not wait"},
		"a use":         {verb: actions.Uses},
	} {
		w, r := newWorld(t, 1, 1)
		p := w.plan()
		p.WhyUncompared = c.reason
		p.Steps[0].Effects = c.verb.On(database)

		if r.reg.Check(t.Context(), r.env, p); (p.Compare != nil) != c.want {
			t.Errorf("%s is compared by %v, want a comparison: %t", name, p.Compare, c.want)
		}
	}
}

// heldFlag is a Mutex that is true while it is held.
type heldFlag bool

func (f *heldFlag) Lock(context.Context, actions.RunRecord) error   { *f = true; return nil }
func (f *heldFlag) Unlock(context.Context, actions.RunRecord) error { *f = false; return nil }

func TestARunThatIsStoppedWhileItWaitsLeavesNoLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, r := newWorld(t, 1, 1)
		r.env.Arbiter = &busyUntil{end: time.Now().Add(time.Hour)}

		var held heldFlag
		w.mutex = &held
		p := w.plan()
		p.Steps[0].Effects = actions.Uses.On(database)
		id, err := r.Start(t.Context(), p, confirmed)

		synctest.Wait()
		if rec := r.ended(t, id, errors.Join(err, r.Interrupt(t.Context()))); rec.Status != actions.Interrupted || held {
			t.Errorf("it is %s, and has its lock: %t; want it interrupted, without the lock", rec.Status, held)
		}
	})
}
