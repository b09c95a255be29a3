package watch

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// Source reads one system. The console and one-shot commands get the same readings from it.
// A failed attempt is a reading with Err set.
type Source interface {
	Name() string
	// Read reads the system once, using its own timeout unless ctx has a deadline.
	Read(ctx context.Context, report func(fleet.Reading))
	// Watch reports readings until ctx is done, then cleans up and returns. It reconnects
	// automatically, with backoff and jitter.
	Watch(ctx context.Context, report func(fleet.Reading))
}

// Sources converts a slice of a backend's concrete source type to []Source.
func Sources[T Source](list []T) []Source {
	out := make([]Source, len(list))
	for i, s := range list {
		out[i] = s
	}
	return out
}

// Once reads the sources concurrently and returns the result.
func Once(ctx context.Context, sources ...Source) *State {
	began := time.Now()
	store := NewStore()
	var wg safe.Group
	for _, src := range sources {
		wg.Go("read "+src.Name(), func() { src.Read(ctx, store.Put) })
	}
	wg.Wait()
	return store.finalState(began)
}

// Looker is a source that fetches more detail for the subjects on screen. Look must not
// block; nil means that nothing is on screen.
type Looker interface{ Look(subjects []string) }

// Refresher is a source that can refresh on demand. Refresh must not block and may be called
// often.
type Refresher interface{ Refresh() }

// Starter is a source that needs no goroutine between its readings, which matters if there are
// thousands. StartWatch is like Watch, but returns at once. Once ctx is done, wait cleans up.
type Starter interface {
	StartWatch(ctx context.Context, report func(fleet.Reading)) (wait func())
}

// Set is a group of running sources.
type Set struct {
	store   *Store
	cancel  context.CancelFunc
	ctx     context.Context
	wg      safe.Group
	mu      sync.Mutex
	sources map[string]Source
	started []func() // each waits for a Starter
}

// Run starts the sources. They run until ctx is done or Close is called.
func Run(ctx context.Context, store *Store, sources ...Source) *Set {
	ctx, cancel := context.WithCancel(ctx)
	s := &Set{store: store, ctx: ctx, cancel: cancel, sources: map[string]Source{}}
	for _, src := range sources {
		s.Add(src)
	}
	return s
}

// Add starts another source. It panics if the name is already in use.
func (s *Set) Add(src Source) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.sources[src.Name()]; ok {
		panic("watch: two sources named " + src.Name())
	}
	s.sources[src.Name()] = src

	if starter, ok := src.(Starter); ok {
		s.started = append(s.started, starter.StartWatch(s.ctx, s.store.Put))
		return
	}
	s.wg.Go("watch "+src.Name(), func() { src.Watch(s.ctx, s.store.Put) })
}

// Look tells each Looker which subjects are on screen. interest is keyed by source name;
// sources not in it get nil.
func (s *Set) Look(interest map[string][]string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, src := range s.sources {
		if l, ok := src.(Looker); ok {
			l.Look(interest[name])
		}
	}
}

// Refresh refreshes the named sources, or all of them if none is named.
func (s *Set) Refresh(names ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, src := range s.sources {
		r, ok := src.(Refresher)
		if ok && (len(names) == 0 || slices.Contains(names, name)) {
			r.Refresh()
		}
	}
}

// Close stops all sources and waits up to limit for them to return. An error indicates a bug
// in a source.
func (s *Set) Close(limit time.Duration) error {
	s.cancel()
	done := make(chan struct{})
	safe.Go("watch close", func() { s.wait(); close(done) })
	t := time.NewTimer(limit)
	defer t.Stop()
	select {
	case <-done:
		return nil
	case <-t.C:
		return fmt.Errorf("watch: some of the %d sources had not stopped after %v", len(s.sources), limit)
	}
}

func (s *Set) wait() {
	s.mu.Lock()
	started := s.started
	s.started = nil
	s.mu.Unlock()

	for _, wait := range started {
		wait()
	}
	s.wg.Wait()
}
