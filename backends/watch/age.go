package watch

import (
	"cmp"
	"slices"
	"time"
)

// StaleAfter is the age at which facts are considered stale even if no poll failed. A
// healthy source reports several times in this period.
const StaleAfter = 30 * time.Second

// IsStale reports whether a source's facts are out of date: the last poll failed, or the last
// update is too old.
func (e Entry) IsStale(now time.Time) bool {
	age, ok := e.Age(e.JudgedAt(now))
	return e.Err != nil || (ok && age > StaleAfter)
}

// JudgedAt returns the time against which the facts count as fresh or stale. A source that was read only
// once could not report again while the command waited for slower ones, so that wait does not count.
func (e Entry) JudgedAt(now time.Time) time.Time { return now.Add(-e.Waited) }

// finalState returns the result of reading all sources once, from began until now.
func (s *Store) finalState(began time.Time) *State {
	s.mu.Lock()
	for source, e := range s.entries {
		e.Waited = max(0, min(time.Since(e.At), time.Since(began)))
		s.entries[source] = e
	}
	s.state = nil
	s.mu.Unlock()

	return s.State()
}

// Earlier returns the earlier of two times, ignoring a zero time.
func Earlier(a, b time.Time) time.Time {
	if a.IsZero() || b.IsZero() {
		return cmp.Or(a, b)
	}
	return slices.MinFunc([]time.Time{a, b}, time.Time.Compare)
}
