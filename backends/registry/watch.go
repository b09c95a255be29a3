package registry

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// Polling intervals.
const (
	sweepEvery   = time.Minute
	sweepPerTime = 20          // average requests per second; large syncs are swept less often
	firstReports = time.Second // interval between progress reports in the first sweep, which may be slow
)

// Watch reports the sync as *Facts under Name, and its running transfers as
// *Activity under Name + "/activity", until ctx is done.
func (s *Sync) Watch(ctx context.Context, report func(fleet.Reading)) {
	var wg safe.Group
	wg.Go("activity "+s.Name(), func() { s.activity.watch(ctx, s.Name()+activitySuffix, report) })
	defer wg.Wait()

	w := &watcher{Sync: s, report: report, byName: map[string]*Repository{}}
	back := retry.Backoff{Min: time.Second, Max: 15 * time.Second}
	slow := retry.Backoff{Min: 10 * time.Second, Max: 2 * time.Minute}
	for {
		wait, err := w.all(ctx)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			back.Reset()
			slow.Reset()
		case lasting(err):
			wait = slow.Next() // repeated login failures can lock the account
		default:
			wait = back.Next()
		}
		if !w.pause(ctx, wait) {
			return
		}
	}
}

// lasting reports whether retrying soon would be useless or harmful.
func lasting(err error) bool {
	switch fleet.TroubleOf(err) {
	case NoLogin, Forbidden, NoSecret, BadTLS, Limited, Unsupported:
		return true
	}
	return false
}

// watcher holds a sync's state between sweeps.
type watcher struct {
	*Sync
	report func(fleet.Reading)
	byName map[string]*Repository
	facts  Facts
	ever   bool // a full sweep has succeeded
}

// all runs a full sweep and returns the time until the next one.
func (w *watcher) all(ctx context.Context) (next time.Duration, err error) {
	began := time.Now()
	var mu sync.Mutex
	looked := map[string]bool{}
	told := began
	first := !w.ever
	requests, err := w.look(ctx, nil, func(r *Repository) {
		mu.Lock()
		defer mu.Unlock()
		looked[r.Name] = true
		w.take(r, began, first)
		if now := time.Now(); first && now.Sub(told) > firstReports {
			told = now
			w.tell(began)
		}
	})
	if err != nil {
		if ctx.Err() == nil {
			w.report(fleet.Reading{Source: w.Name(), At: time.Now(), Took: time.Since(began), Err: err})
		}
		return 0, err
	}
	for name := range w.byName {
		if !looked[name] {
			delete(w.byName, name)
		}
	}
	next = max(sweepEvery, time.Duration(requests)*time.Second/sweepPerTime)
	next += rand.N(next / 5) // jitter, so that consoles do not sweep in lockstep
	w.ever = true
	w.facts.Requests, w.facts.Swept = requests, time.Now()
	w.facts.Next = w.facts.Swept.Add(next)
	w.findCurrent(ctx)
	w.tell(began)
	return next, nil
}

// take stores the result for one repository.
func (w *watcher) take(r *Repository, now time.Time, first bool) {
	var before []Tag
	if old := w.byName[r.Name]; old != nil {
		before = old.Tags
		r.Name, r.Target = old.Name, old.Target
	}
	remember(r.Tags, before, now, first)
	w.byName[r.Name] = r
}

func (w *watcher) findCurrent(ctx context.Context) {
	if w.FindCurrent != nil {
		w.facts.Current = w.FindCurrent(ctx, new(w.assemble()))
	}
}

func (w *watcher) assemble() Facts {
	f := w.facts
	f.Sync, f.Environment = w.spec.Name, w.spec.Environment
	f.From, f.To = w.from.side(), w.to.side()
	f.picks = w.Picks
	f.Repositories = make([]*Repository, 0, len(w.byName))
	for _, r := range w.byName {
		f.Repositories = append(f.Repositories, r)
	}
	slices.SortFunc(f.Repositories, func(a, b *Repository) int { return strings.Compare(a.Name, b.Name) })
	f.Counts = count(f.Repositories)
	if w.ever {
		f.Unmatched = w.findUnmatched(f.Repositories, nil)
	}
	return f
}

// tell reports the current facts.
func (w *watcher) tell(began time.Time) {
	f := w.assemble()
	now := time.Now()
	if w.ever && f.IsUpToDate() {
		f.LastMatch = now
		w.facts.LastMatch = now
	}
	w.Sync.mu.Lock()
	w.latest = &f
	w.Sync.mu.Unlock()
	w.report(fleet.Reading{Source: w.Name(), At: now, Took: now.Sub(began), Facts: &f})
}

func (r *Registry) side() Side {
	return Side{Registry: r.spec.Name, Address: r.spec.Address, Site: r.spec.Site, Insecure: r.Insecure()}
}

// pause waits for the next full sweep, rechecking touched repositories in the meantime. It
// reports whether to continue.
func (w *watcher) pause(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return false
		case <-t.C:
			return true
		case <-w.refresh:
			return true
		case <-w.wake:
			if !w.some(ctx) {
				return ctx.Err() == nil // a full sweep will report the error
			}
		}
	}
}

// some rechecks the touched repositories and reports whether it succeeded.
func (w *watcher) some(ctx context.Context) bool {
	w.Sync.mu.Lock()
	var names []string
	for n := range w.touched {
		if w.repositories.Match(n) {
			names = append(names, n)
		}
	}
	clear(w.touched)
	w.Sync.mu.Unlock()
	if len(names) == 0 || !w.ever {
		return true
	}
	began := time.Now()
	var mu sync.Mutex
	_, err := w.lookAt(ctx, names, func(r *Repository) {
		mu.Lock()
		defer mu.Unlock()
		w.take(r, began, false)
	})
	if err == nil {
		w.findCurrent(ctx)
		w.tell(began)
	}
	return err == nil
}

// onceLimit is the timeout for Read.
const onceLimit = 5 * time.Minute

// Read compares the registries once and reports the result as Watch does.
func (s *Sync) Read(ctx context.Context, report func(fleet.Reading)) {
	ctx, cancel := bound.Within(ctx, onceLimit)
	defer cancel()
	began := time.Now()
	r := fleet.Reading{Source: s.Name()}
	if f, err := s.Compare(ctx); err != nil {
		r.Err = err
	} else {
		if s.FindCurrent != nil {
			f.Current = s.FindCurrent(ctx, f)
		}
		r.Facts = f
	}
	r.At, r.Took = time.Now(), time.Since(began)
	report(r)
}

// Compare compares all repositories once and returns the result.
func (s *Sync) Compare(ctx context.Context) (*Facts, error) { return s.Look(ctx, nil) }

// Look compares the source repositories selected by only, or all of them if only is nil. It
// does not affect Watch. An error means that one of the registries is unreadable.
func (s *Sync) Look(ctx context.Context, only func(repository string) bool) (*Facts, error) {
	began := time.Now()
	var mu sync.Mutex
	var found []*Repository
	requests, err := s.look(ctx, only, func(r *Repository) {
		mu.Lock()
		defer mu.Unlock()
		remember(r.Tags, nil, began, true)
		found = append(found, r)
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(found, func(a, b *Repository) int { return strings.Compare(a.Name, b.Name) })
	f := NewFacts(s.spec.Name, s.from.side(), s.to.side(), found, s.Picks)
	f.Environment, f.Requests, f.Swept = s.spec.Environment, requests, time.Now()
	f.Unmatched = s.findUnmatched(found, only)
	if f.IsUpToDate() {
		f.LastMatch = f.Swept
	}
	return f, nil
}

// Latest returns the facts that Watch last reported, or nil if there are none yet.
func (s *Sync) Latest() *Facts {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.latest
}
