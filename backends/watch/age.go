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
	age, ok := e.Age(now)
	return e.Err != nil || ok && age > StaleAfter
}

// Earlier returns the earlier of two times, ignoring a zero time.
func Earlier(a, b time.Time) time.Time {
	if a.IsZero() || b.IsZero() {
		return cmp.Or(a, b)
	}
	return slices.MinFunc([]time.Time{a, b}, time.Time.Compare)
}
