package runner_test

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"ringside/actions"
	"ringside/actions/planning/guards"
	"ringside/actions/running/runner"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// changing is a world of four steps in as many waves, with a guard whose findings a test sets.
type changing struct {
	*world
	*rig
	findings atomic.Pointer[[]actions.Finding]
}

func newChanging(t *testing.T, asked actions.Moments) *changing {
	c := &changing{world: &world{Dir: t.TempDir(), Steps: 4, Lanes: 4, Fail: -1, Staged: true}}
	c.find()
	c.rig = newRig(t, filepath.Join(t.TempDir(), "ledger.db"), c.world, runner.Options{}, actions.Guard{Name: "test", Asked: asked,
		Check: func(context.Context, *actions.Env, *actions.Plan) actions.Answer {
			return actions.FoundIfAny(*c.findings.Load())
		}})
	return c
}

func (c *changing) find(findings ...actions.Finding) { c.findings.Store(&findings) }

// findAt has the guard report findings once a step has reached a point.
func (c *changing) findAt(point string, step int, findings ...actions.Finding) {
	c.at = func(p string, i int) {
		if p == point && i == step {
			c.find(findings...)
		}
	}
}

func (c *changing) want(t *testing.T, rec actions.RunRecord, files string, paused ...string) {
	t.Helper()
	if c.files() != files || !slices.Equal(rec.Paused(), paused) {
		t.Fatalf("got the files %q, paused for %q (%s); want %q and %q", c.files(), rec.Paused(), rec.Error, files, paused)
	}
}

var (
	known = actions.NewFinding("test/known", actions.Warn, "a", "known")
	news  = actions.NewFinding("test/new", actions.Warn, "b", "new")
)

// Promise (consent): Anything new or worse pauses a run before its next wave, and the resume asks about just that.
func TestNewsPausesTheNextWave(t *testing.T) {
	c := newChanging(t, actions.EveryWave)
	c.find(known)
	c.findAt("after", 1, known, news)
	p := c.plan()
	p.Findings = []actions.Finding{known}

	rec, err := c.led.Run(t.Context(), c.run(t, p).ID)
	if err != nil {
		t.Fatal(err)
	}
	c.want(t, rec, "01", "b: new")

	if p, err = runner.Rebuild(t.Context(), c.env, c.reg, rec, false); err != nil {
		t.Fatal(err)
	}
	if got, want := p.Confirm.Why+"; "+p.Findings[0].Says()+"; "+p.Findings[1].Says(), "1 warning; new; accepted before: known"; got != want {
		t.Errorf("the resume shows %q, want %q", got, want)
	}
	c.want(t, c.run(t, p), "0123")
}

// Promise (consent): The override of a resume or rollback does not cover a block that appeared after its plan was shown.
func TestOverrideCoversOnlyWhatWasShown(t *testing.T) {
	for _, undo := range []bool{false, true} {
		c := newChanging(t, actions.EveryWave)
		shown, unseen := actions.NewFinding("test", actions.Block, "a", "no"), actions.NewFinding("test", actions.Block, "b", "no")
		c.findAt("after", 0, shown)
		p, err := runner.Rebuild(t.Context(), c.env, c.reg, c.run(t, c.plan()), undo)
		if err != nil {
			t.Fatal(err)
		}

		c.find(shown, unseen)
		if _, err := c.Start(t.Context(), p, actions.Approval{Confirmed: true, Override: "a is repaired"}); !errors.Is(err, actions.ErrBlocked) || c.files() != "0" {
			t.Errorf("undo %v: got %v and the files %q, want it blocked after 0", undo, err, c.files())
		}
		if rec, _ := c.led.Run(t.Context(), p.ID); !rec.Unfinished() {
			t.Errorf("undo %v: the run is %s, want it still unfinished", undo, rec.Status)
		}
	}
}

func TestSomeGuardsAreAskedBeforeEachStep(t *testing.T) {
	c := newChanging(t, actions.EveryStep)
	c.Lanes, c.Staged = 1, false
	c.findAt("after", 2, news)
	c.want(t, c.run(t, c.plan()), "012", "b: new")
}

// Promise (consent): A run never pauses inside an all-or-nothing group.
func TestAGroupEndsBeforeThePause(t *testing.T) {
	c := newChanging(t, actions.EveryStep)
	c.From, c.To = 0, 3
	c.findAt("after", 0, news)
	c.want(t, c.run(t, c.plan()), "012", "b: new")
}

// Promise (way back): Nothing that changes meanwhile pauses a run that takes users back.
func TestTheWayBackNeverPauses(t *testing.T) {
	c := newChanging(t, actions.EveryStep)
	c.find(news)
	c.findAt("after", 0, actions.NewFinding("test", actions.Block, "a", "no"))
	p := c.plan()
	p.Urgent = true
	c.want(t, c.run(t, p), "0123")
}

func TestARollbackByHandPausesToo(t *testing.T) {
	c := newChanging(t, actions.EveryWave)
	c.findAt("undone", 3, news)
	id, err := c.Rollback(t.Context(), c.run(t, c.plan()).ID, confirmed)
	c.want(t, c.ended(t, id, err), "012", "b: new")

	id, err = c.Rollback(t.Context(), id, confirmed)
	c.want(t, c.ended(t, id, err), "")
}

func TestASilentSourceGetsSomeTime(t *testing.T) {
	for silence, files := range map[time.Duration]string{10 * time.Second: "0123", time.Minute: "0"} {
		synctest.Test(t, func(t *testing.T) {
			c := newChanging(t, actions.EveryWave)
			c.findAt("after", 0, actions.NotChecked("test/unread", "a", "no answer"))
			defer time.AfterFunc(silence, func() { c.find() }).Stop()

			if rec := c.run(t, c.plan()); c.files() != files {
				t.Errorf("silent for %v: got the files %q (%s), want %q", silence, c.files(), rec.Error, files)
			}
		})
	}
}

// Promise (consent): A run that is taken over stops in mid-step, undoes nothing behind the other's back, and records why.
func TestATakeoverLeavesTheGroupAlone(t *testing.T) {
	w := &world{Dir: t.TempDir(), Steps: 2, Lanes: 1, Fail: -1, To: 2}
	path := filepath.Join(t.TempDir(), "ledger.db")
	first, second := newRig(t, path, w, runner.Options{}), newRig(t, path, w, runner.Options{}, guards.Common()...)
	rescue := actions.Action{ID: "test.rescue", TakesOver: []string{"test.files"},
		Build: func(context.Context, *actions.Env, []fleet.Target, actions.Args) (*actions.Plan, error) {
			p := w.plan()
			p.Kind, p.Title, p.Steps = "test.rescue", "rescue", p.Steps[:1]
			return p, nil
		}}
	first.reg.Add(rescue)
	second.reg.Add(rescue)

	slow, stuck := w.plan(), make(chan struct{})
	slow.Steps[1].Timeout = time.Hour
	slow.Steps[1].Do = func(ctx context.Context, _ actions.Progress) error {
		close(stuck)
		<-ctx.Done()
		return ctx.Err()
	}
	id, err := first.Start(t.Context(), slow, confirmed)
	if err != nil {
		t.Fatal(err)
	}
	<-stuck

	p, err := second.reg.Build(t.Context(), second.env, rescue.ID, slow.Targets, nil)
	if err != nil {
		t.Fatal(err)
	}
	taker := second.run(t, p)

	ended, _ := first.Wait(t.Context(), id)
	stored, _ := first.led.Run(t.Context(), id)
	if why := "run " + taker.ID + " (rescue)"; w.files() != "0" || !strings.Contains(ended.Error, why) || !strings.Contains(stored.Error, why) {
		t.Errorf("got the files %q, %q and on record %q; want 0 and %q", w.files(), ended.Error, stored.Error, why)
	}
}

// A console plans from its last snapshot. If that is behind, the next plan must not be.
func TestThePlanAfterARefusalShowsWhy(t *testing.T) {
	stateOf := func(facts string) *watch.State {
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: "node", Facts: facts})
		return store.State()
	}
	w := &world{Dir: t.TempDir(), Steps: 1, Lanes: 1, Fail: -1}
	r := newRig(t, filepath.Join(t.TempDir(), "ledger.db"), w, runner.Options{}, actions.Guard{Name: "test",
		Check: func(_ context.Context, env *actions.Env, _ *actions.Plan) actions.Answer {
			if e, _ := env.State().Entry("node"); e.Facts == "down" {
				return actions.Found(news)
			}
			return actions.DoesNotApply
		}})
	r.env.State = func() *watch.State { return stateOf("up") }
	r.env.Read = func(_ context.Context, _ []fleet.Target, known *watch.State) *watch.State {
		if known.Heard("node") {
			return nil
		}
		return stateOf("down")
	}
	r.reg.Add(actions.Action{ID: "test.stop", Build: func(context.Context, *actions.Env, []fleet.Target, actions.Args) (*actions.Plan, error) {
		p := w.plan()
		p.Steps[0].Effects = actions.TakesDown.On(p.Targets...)
		return p, nil
	}})
	build := func() *actions.Plan {
		p, err := r.reg.Build(t.Context(), r.env, "test.stop", w.plan().Targets, nil)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}

	if _, err := r.Start(t.Context(), build(), confirmed); !errors.Is(err, actions.ErrBlocked) {
		t.Fatalf("the plan from the old snapshot: %v, want it blocked", err)
	}
	if rec := r.run(t, build()); rec.Status != actions.Succeeded || len(rec.Findings) != 1 {
		t.Errorf("the next plan is %s with %v, want it done with the warning", rec.Status, rec.Findings)
	}
}
