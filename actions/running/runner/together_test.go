package runner_test

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/backends/fleet"
)

// An incomplete group is rolled back immediately. Other steps stay in effect, and the run
// can be resumed or rolled back like any other.
func TestTogether(t *testing.T) {
	w, r := newWorld(t, 5, 1)
	w.From, w.To, w.Fail = 1, 4, 3
	rec := r.run(t, w.plan())
	if rec.Status != actions.Failed || statuses(rec) != "drrfn" || w.files() != "0" {
		t.Errorf("%s %s, files %q", rec.Status, statuses(rec), w.files())
	}
	if !strings.Contains(rec.Error, "Rolled back automatically.") || !strings.Contains(rec.Steps[3].Error, "no such luck") {
		t.Errorf("%q, %q", rec.Error, rec.Steps[3].Error)
	}
	w.Fail = -1
	id, err := r.Resume(t.Context(), rec.ID, confirmed)
	if rec := r.ended(t, id, err); rec.Status != actions.Succeeded || statuses(rec) != "ddddd" || w.files() != "01234" {
		t.Errorf("resumed: %s %s, files %q", rec.Status, statuses(rec), w.files())
	}
	id, err = r.Rollback(t.Context(), rec.ID, confirmed)
	if rec := r.ended(t, id, err); rec.Status != actions.RolledBack || w.files() != "" {
		t.Errorf("rolled back: %s %s, files %q", rec.Status, statuses(rec), w.files())
	}
}

// The same applies to a cancellation or shutdown within a group. A completed group stays in
// effect.
func TestTogetherStopped(t *testing.T) {
	for name, c := range map[string]struct {
		stop   func(*rig, string)
		from   int
		status actions.Status
		steps  string
		files  string
	}{
		"cancelled in it":      {func(r *rig, id string) { r.Cancel(id) }, 1, actions.Cancelled, "drrcc", "0"},
		"cancelled after it":   {func(r *rig, id string) { r.Cancel(id) }, 0, actions.Cancelled, "dddcc", "012"},
		"interrupted in it":    {func(r *rig, _ string) { go r.Interrupt(context.Background()) }, 1, actions.Interrupted, "drrpp", "0"},
		"interrupted after it": {func(r *rig, _ string) { go r.Interrupt(context.Background()) }, 0, actions.Interrupted, "dddpp", "012"},
	} {
		t.Run(name, func(t *testing.T) {
			w, r := newWorld(t, 5, 1)
			w.From, w.To = c.from, c.from+3
			in, out := make(chan struct{}), make(chan struct{})
			w.at = func(point string, i int) {
				if point == "after" && i == 2 {
					close(in)
					<-out
				}
			}
			id, err := r.Start(t.Context(), w.plan(), confirmed)
			<-in
			c.stop(r, id)
			halted(t, r, id)
			close(out)
			rec := r.ended(t, id, err)
			if rec.Status != c.status || statuses(rec) != c.steps || w.files() != c.files {
				t.Errorf("%s %s, files %q, %s", rec.Status, statuses(rec), w.files(), rec.Error)
			}
		})
	}
}

// short is a context whose deadline is always near but never arrives.
type short struct{ context.Context }

func (short) Deadline() (time.Time, bool) { return time.Now(), true }

// Promise (way back): Users are never left on a release that nobody watches any more, because Ringside was told to end: they go back to the old one.
func TestTogetherWatched(t *testing.T) {
	for _, c := range []struct {
		back         bool // a rollback, which is never reversed
		steps, files string
	}{{false, "rrR", ""}, {true, "ddR", "01"}} {
		w, r := newWorld(t, 3, 1)
		w.From, w.To = 0, 3
		p := w.plan()
		watched := make(chan struct{})
		p.Urgent, p.Steps[2].Looks, p.Steps[2].Timeout = c.back, true, time.Hour
		p.Steps[2].Do = func(ctx context.Context, _ actions.Progress) error { close(watched); <-ctx.Done(); return ctx.Err() }
		id, err := r.Start(t.Context(), p, confirmed)
		<-watched
		if err := r.Interrupt(short{t.Context()}); err != nil {
			t.Error(err)
		}
		if rec := r.ended(t, id, err); rec.Status != actions.Interrupted || statuses(rec) != c.steps || w.files() != c.files || strings.Contains(rec.Error, "Rolled back automatically") == c.back {
			t.Errorf("%s %s, files %q, %s", rec.Status, statuses(rec), w.files(), rec.Error)
		}
	}
}

// halted waits until a run stops starting new steps.
func halted(t testing.TB, r *rig, id string) {
	t.Helper()
	for end := time.Now().Add(60 * time.Second); !r.Halted(id); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the run goes on")
		}
	}
}

// Steps that cannot be rolled back are listed by name.
func TestTogetherStuck(t *testing.T) {
	w, r := newWorld(t, 4, 1)
	w.From, w.To, w.Fail, w.stuck = 0, 4, 3, 2
	rec := r.run(t, w.plan())
	if rec.Status != actions.Failed || statuses(rec) != "rfrf" || w.files() != "1" || !strings.Contains(rec.Error, "Could not roll back automatically: make 1.") || !strings.Contains(rec.Steps[1].Error, "could not roll back: it is stuck") {
		t.Errorf("%s %s, files %q, %q, %q", rec.Status, statuses(rec), w.files(), rec.Error, rec.Steps[1].Error)
	}
}

// mutex is a fake cross-machine mutex.
type mutex struct {
	mu     sync.Mutex
	holder string
	broken error
}

func (m *mutex) Lock(_ context.Context, run actions.RunRecord) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.holder != "" && m.holder != run.ID {
		return &actions.HeldError{Target: fleet.Target{Name: "web"}, Lock: actions.Lock{Run: m.holder}}
	}
	m.holder = run.ID
	return nil
}

func (m *mutex) Unlock(_ context.Context, run actions.RunRecord) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.holder == run.ID && m.broken == nil {
		m.holder = ""
	}
	return m.broken
}

func TestMutex(t *testing.T) {
	m := &mutex{holder: "other"}
	w, r := newWorld(t, 2, 1)
	w.mutex = m
	p := w.plan()
	p.ID = "0123456789abc"
	id, err := r.Start(t.Context(), p, confirmed)
	var held *actions.HeldError
	if !errors.As(err, &held) || id != "" || w.files() != "" {
		t.Fatalf("%q, %v, files %q", id, err, w.files())
	}
	rec, err := r.led.Run(t.Context(), p.ID)
	if err != nil || rec.Status != actions.Failed || statuses(rec) != "nn" || !strings.Contains(rec.Error, "not started: web is locked by") {
		t.Errorf("recorded as %s %s %q, %v", rec.Status, statuses(rec), rec.Error, err)
	}
	if locks, _ := r.led.Locks(t.Context()); len(locks) > 0 {
		t.Errorf("locks stay: %v", locks)
	}

	m.holder = ""
	holders := ""
	w.at = func(point string, i int) {
		if point == "before" && i == 1 {
			holders = m.holder
		}
	}
	id, err = r.Resume(t.Context(), p.ID, confirmed)
	if rec := r.ended(t, id, err); rec.Status != actions.Succeeded || holders != p.ID || m.holder != "" {
		t.Errorf("%s, held by %q while it ran, by %q after it", rec.Status, holders, m.holder)
	}
	w.at, m.broken = nil, errors.New("no answer")
	id, err = r.Rollback(t.Context(), p.ID, confirmed)
	if rec := r.ended(t, id, err); rec.Status != actions.RolledBack || !strings.Contains(rec.Error, "could not unlock its targets: no answer") {
		t.Errorf("%s %q", rec.Status, rec.Error)
	}
}

// An interrupted run keeps its mutex until it is resumed.
func TestMutexInterrupted(t *testing.T) {
	m := &mutex{}
	w := &world{Dir: t.TempDir(), Steps: 3, Lanes: 1, Fail: -1, mutex: m}
	r := newRig(t, filepath.Join(t.TempDir(), "ledger.db"), w, runner.Options{})
	in, out := make(chan struct{}), make(chan struct{})
	w.at = func(point string, i int) {
		if point == "before" && i == 1 {
			close(in)
			<-out
		}
	}
	id, err := r.Start(t.Context(), w.plan(), confirmed)
	<-in
	go r.Interrupt(context.Background())
	halted(t, r, id)
	close(out)
	if rec := r.ended(t, id, err); rec.Status != actions.Interrupted || m.holder != id {
		t.Errorf("%s, held by %q", rec.Status, m.holder)
	}
}
