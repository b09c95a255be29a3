package install

import (
	"cmp"
	"slices"
	"time"
)

// ShowsNothingFetched reports whether the logs cover all of a host's attempt up to now, and show that no
// installer has reached it.
func (e *Evidence) ShowsNothingFetched(r *Record) bool {
	if r == nil || r.Began.IsZero() || r.Stage > Kernel {
		return false
	}

	isOfInstaller := func(v Event) bool {
		return (v.worked() && e.profile.asks(v) >= Kernel) || e.profile.isReport(v) || v.isInitrd() || v.isPackage()
	}
	events, err := e.During(r)
	if err != nil || e.Blind(r) != nil || slices.ContainsFunc(events, isOfInstaller) {
		return false
	}

	e.mu.Lock()
	defer e.mu.Unlock()
	mayBeIts := e.unowned.After(r.Began) || slices.ContainsFunc(e.strays, func(v Event) bool { return e.profile.asks(v) >= Answers })
	beginsLater := func(t tail) bool { return !t.covers(cmp.Or(r.QuietUntil, r.Began)) }
	return !mayBeIts && !slices.ContainsFunc(e.tails, beginsLater)
}

// covers reports whether all that was logged since a time has been read.
func (t *tail) covers(since time.Time) bool { return !t.begins.IsZero() && !t.begins.After(since) }

// noteBegin takes a time at which the log is known to have been this file.
func (t *tail) noteBegin(at time.Time) {
	if !at.IsZero() && (t.begins.IsZero() || at.Before(t.begins)) {
		t.begins = at
	}
}
