package runner_test

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/actions/running/runner/runnertest"
)

// waves returns a plan of n steps, each on its own target, in waves of the given size.
func (w *world) waves(n, size int, pause time.Duration) *actions.Plan {
	w.Steps, w.Lanes = n, n
	p := w.plan()
	p.Waves, p.Pause, p.Parallel = true, pause, size
	for i := range p.Steps {
		p.Steps[i].Stage = i / size
	}
	return p
}

// A wave starts despite earlier failures, up to the limit.
func TestWavesStopAfter(t *testing.T) {
	for _, tt := range []struct {
		stop int
		want string
	}{{1, "dfnnnn"}, {2, "dfdddd"}} {
		w, r := newWorld(t, 6, 6)
		w.Fail = 1
		p := w.waves(6, 2, 0)
		p.StopAt = tt.stop

		// No step starts after the limit is reached, so the failure waits for its neighbour.
		succeed, fail, hasActed := p.Steps[0].Do, p.Steps[1].Do, make(chan struct{})
		p.Steps[0].Do = func(ctx context.Context, pr actions.Progress) error {
			defer close(hasActed)
			return succeed(ctx, pr)
		}
		p.Steps[1].Do = func(ctx context.Context, pr actions.Progress) error {
			<-hasActed
			return fail(ctx, pr)
		}

		if rec := r.run(t, p); statuses(rec) != tt.want || rec.Status != actions.Failed {
			t.Errorf("stop after %d: %s %s, want %s", tt.stop, rec.Status, statuses(rec), tt.want)
		}
	}
}

func TestPauseBetweenWaves(t *testing.T) {
	const pause = 60 * time.Millisecond
	w, r := newWorld(t, 4, 4)
	rec := r.run(t, w.waves(4, 2, pause))
	first, second := rec.Steps[:2], rec.Steps[2:]
	for _, a := range first {
		for _, b := range second {
			if gap := b.Started.Sub(a.Ended); gap < pause {
				t.Errorf("the second wave started %v after the first", gap)
			}
		}
	}
	// The first wave changed nothing, so there is no pause after it.
	w, r = newWorld(t, 4, 4)
	p := w.waves(4, 2, time.Hour)
	for i := range 2 {
		p.Steps[i].Done = func(context.Context) (bool, error) { return true, nil }
	}
	if rec := r.run(t, p); statuses(rec) != "ssdd" {
		t.Errorf("%s %s", rec.Status, statuses(rec))
	}
}

// A pause reports its end time, and is cut short when the run is stopped.
func TestPauseEndsEarly(t *testing.T) {
	for name, end := range map[string]func(*rig, string){
		"cancel":    func(r *rig, id string) { r.Cancel(id) },
		"interrupt": func(r *rig, _ string) { r.Interrupt(context.Background()) },
	} {
		t.Run(name, func(t *testing.T) {
			w := &world{Dir: t.TempDir(), Steps: 4, Lanes: 4, Fail: -1}
			resting := make(chan time.Time, 1)
			var r *rig
			r = newRig(t, t.TempDir()+"/ledger.db", w, runner.Options{Changed: func() {
				if r == nil {
					return
				}
				for _, rec := range r.Live() {
					if !rec.Resting.IsZero() {
						select {
						case resting <- rec.Resting:
						default:
						}
					}
				}
			}})
			id, err := r.Start(t.Context(), w.waves(4, 2, time.Hour), confirmed)
			until := <-resting
			if left := time.Until(until); left < 50*time.Minute || left > time.Hour {
				t.Errorf("the next wave is told for %v from now", left)
			}
			end(r, id)
			rec := r.ended(t, id, err)
			want := map[string]string{"cancel": "ddcc", "interrupt": "ddpp"}[name]
			if statuses(rec) != want || !rec.Resting.IsZero() {
				t.Errorf("%s %s %v", rec.Status, statuses(rec), rec.Resting)
			}
			if name == "cancel" {
				return
			}
			// When another process resumes the run, it does not pause after a completed wave.
			reg := actions.NewRegistry()
			reg.Add(actions.Action{ID: "test.files", Rebuild: func(context.Context, *actions.Env, json.RawMessage) (*actions.Plan, error) {
				return w.waves(4, 2, time.Hour), nil
			}})
			two := runnertest.New(r.env, reg, runner.Options{})
			if id, err = two.Resume(t.Context(), id, confirmed); err != nil {
				t.Fatal(err)
			}
			if rec, err = two.Wait(t.Context(), id); err != nil || statuses(rec) != "dddd" {
				t.Errorf("resumed: %v %s", err, statuses(rec))
			}
		})
	}
}

// A Once step is never restarted, whatever its outcome.
func TestOnce(t *testing.T) {
	w, r := newWorld(t, 4, 4)
	did := map[int]int{}
	lost := errors.New("the answer was lost")
	plan := func() *actions.Plan {
		p := w.waves(4, 1, 0)
		for i := range p.Steps {
			sent := false // per process, as in a rebuilt plan
			p.Steps[i].Once, p.Steps[i].Timeout = true, 80*time.Millisecond
			p.Steps[i].Done = func(context.Context) (bool, error) { return sent, actions.Observed("on") }
			p.Steps[i].Do = func(context.Context, actions.Progress) error {
				did[i]++
				switch {
				case did[i] == 1 && i == 1:
					return lost
				case did[i] == 1 && i == 2:
					return actions.NothingDone(errors.New("refused"))
				}
				sent = true
				return nil
			}
		}
		p.StopAt = 2
		return p
	}
	rec := r.run(t, plan())
	if statuses(rec) != "dffn" || !rec.Steps[1].Acted || rec.Steps[2].Acted || rec.Steps[1].Saw != "on" {
		t.Fatalf("%s %+v", statuses(rec), rec.Steps)
	}
	reg := actions.NewRegistry()
	reg.Add(actions.Action{ID: "test.files", Rebuild: func(context.Context, *actions.Env, json.RawMessage) (*actions.Plan, error) { return plan(), nil },
		Next: func(run actions.RunRecord) (n actions.Next, ok bool) {
			for _, s := range run.Steps {
				if s.Status == actions.Failed && s.Acted {
					n.Targets = append(n.Targets, s.Target)
				}
			}
			return n, true
		}})
	for again := range 2 {
		two := runnertest.New(r.env, reg, runner.Options{})
		id, err := two.Resume(t.Context(), rec.ID, confirmed)
		if err != nil {
			t.Fatal(err)
		}
		rec, _ = two.Wait(t.Context(), id)
		e := rec.Steps[1].Error
		if statuses(rec) != "dfdd" || strings.Count(e, "not repeated") != 1 || !strings.Contains(e, lost.Error()) {
			t.Errorf("resume %d: %s: %s", again, statuses(rec), e)
		}
		if n, ok := reg.Next(rec); !ok || len(n.Targets) != 1 || n.Targets[0].Name != "lane1" {
			t.Errorf("suggested: %+v, %v", n, ok)
		}
	}
	if did[0] != 1 || did[1] != 1 || did[2] != 2 || did[3] != 1 {
		t.Errorf("done so often: %v", did)
	}
}
