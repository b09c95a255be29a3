// Package watch runs the sources of a fleet and keeps the latest reading of each.
//
// Sources write at their own pace and never block: Put holds a mutex only for a map write.
// Readers call State to get an immutable snapshot, which is built at most once per change
// and shared. The package knows nothing about its readers.
package watch

import (
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/backends/fleet"
)

// Entry is the latest state of one source: its last good facts and, if later polls failed,
// the error and when the failures began.
type Entry struct {
	Source string
	Facts  any           // last good facts; nil if there are none
	At     time.Time     // when Facts were read; zero if there are none
	Took   time.Duration // how long that poll took
	Err    error         // error of the latest poll; nil if it succeeded
	Since  time.Time     // when the current series of failures began; zero if Err is nil
	Heard  bool          // the source has delivered a reading, even a failed one
	Polled time.Time     // when the latest poll was made, whether or not it succeeded

	Waited time.Duration // for slower sources, if all were read once
}

// Age returns the age of the facts at now. ok is false if there are none.
func (e Entry) Age(now time.Time) (age time.Duration, ok bool) {
	if e.At.IsZero() {
		return 0, false
	}
	return max(0, now.Sub(e.At)), true
}

// State is an immutable snapshot of all entries. The zero value is empty.
type State struct {
	Seq     uint64 // increases with every change; equal Seq means equal state
	entries map[string]Entry
	order   []string
}

// Entry returns a source's entry. ok is false if it has never been polled.
func (s *State) Entry(source string) (e Entry, ok bool) {
	if s != nil {
		e, ok = s.entries[source]
	}
	e.Source = source
	return e, ok
}

// Heard reports whether a source, or any part of it, has delivered a reading yet, even a
// failed one.
func (s *State) Heard(source string) bool {
	if _, ok := s.Entry(source); ok || s == nil {
		return ok
	}
	i, _ := slices.BinarySearch(s.order, source+"/")
	return i < len(s.order) && strings.HasPrefix(s.order[i], source+"/")
}

// All yields every entry, sorted by source name.
func (s *State) All() iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		if s == nil {
			return
		}
		for _, n := range s.order {
			if !yield(s.entries[n]) {
				return
			}
		}
	}
}

// With returns the state with the entries of a newer reading in place of its own. A source that was
// failing already, and still is, keeps its last good facts.
func (s *State) With(newer *State) *State {
	if s == nil {
		return newer
	}

	merged := &State{Seq: s.Seq, entries: make(map[string]Entry, len(s.entries))}
	maps.Copy(merged.entries, s.entries)
	for e := range newer.All() {
		if old := s.entries[e.Source]; e.Err != nil && old.Err != nil {
			old.Err = e.Err
			e = old
		} else {
			merged.Seq++
		}
		merged.entries[e.Source] = e
	}
	merged.order = slices.Sorted(maps.Keys(merged.entries))
	return merged
}

// Get returns a source's last good facts, which are zero if there are none, and its entry. Each backend
// wraps it in a function Latest, so that only the backend knows its sources' names and types.
func Get[T any](s *State, source string) (T, Entry) {
	e, _ := s.Entry(source)
	facts, _ := e.Facts.(T)
	return facts, e
}

// Latest yields the entries whose facts have type T, with those facts.
func Latest[T any](s *State) iter.Seq2[Entry, T] {
	return func(yield func(Entry, T) bool) {
		for e := range s.All() {
			if f, ok := e.Facts.(T); ok && !yield(e, f) {
				return
			}
		}
	}
}

// Store collects readings. It is safe for concurrent use.
type Store struct {
	mu      sync.Mutex
	entries map[string]Entry
	order   []string // sorted names
	shared  []string // the copy of order that snapshots share; renewed once it is too short
	seq     uint64
	state   *State // cached snapshot at seq, or nil
	wake    map[chan struct{}]struct{}
}

// NewStore returns an empty store.
func NewStore() *Store {
	return &Store{entries: map[string]Entry{}, wake: map[chan struct{}]struct{}{}}
}

// Put stores a reading, unless it is older than the current facts. For a failed reading, it
// keeps the old facts and records the error and when the failures began.
func (s *Store) Put(r fleet.Reading) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e, known := s.entries[r.Source]
	switch {
	case r.Err != nil:
		if e.Err == nil {
			e.Since = r.At
		}
		e.Err = r.Err
	case r.At.Before(e.At):
		return
	default:
		e.Facts, e.At, e.Took, e.Err, e.Since = r.Facts, r.At, r.Took, nil, time.Time{}
	}
	e.Source = r.Source
	e.Heard = true
	e.Polled = r.At
	s.entries[r.Source] = e
	if !known {
		i, _ := slices.BinarySearch(s.order, r.Source)
		s.order = slices.Insert(s.order, i, r.Source)
	}
	s.changed()
}

// Touch notifies subscribers of a change outside the store, such as new log lines or the
// progress of a run.
func (s *Store) Touch() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.changed()
}

func (s *Store) changed() {
	s.seq++
	s.state = nil
	for c := range s.wake {
		select {
		case c <- struct{}{}:
		default:
		}
	}
}

// State returns a snapshot of the store.
func (s *Store) State() *State {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state == nil {
		if len(s.shared) < len(s.order) {
			s.shared = slices.Clone(s.order)
		}
		s.state = &State{Seq: s.seq, entries: maps.Clone(s.entries), order: s.shared}
	}
	return s.state
}

// Subscribe returns a channel that is ready whenever something has changed since the last
// receive, and a function to unsubscribe.
func (s *Store) Subscribe() (<-chan struct{}, func()) {
	c := make(chan struct{}, 1)
	s.mu.Lock()
	s.wake[c] = struct{}{}
	s.mu.Unlock()
	return c, func() {
		s.mu.Lock()
		delete(s.wake, c)
		s.mu.Unlock()
	}
}

// WithFacts returns the state with other facts for some of its sources.
func (s *State) WithFacts(facts map[string]any) *State {
	if len(facts) == 0 {
		return s
	}

	changed := &State{Seq: s.Seq, entries: maps.Clone(s.entries), order: s.order}
	for source, f := range facts {
		e := changed.entries[source]
		e.Facts = f
		changed.entries[source] = e
	}
	return changed
}
