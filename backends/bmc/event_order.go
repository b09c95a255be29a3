package bmc

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// ClockSlack is how far a BMC's clock may be from ours and still count as right.
const ClockSlack = 5 * time.Minute

func isNumbered(e Event) bool {
	_, err := strconv.ParseUint(e.ID, 16, 64) // decimal numbers pass too
	return err == nil
}

func compareIDs(a, b Event) int { return cmp.Or(len(a.ID)-len(b.ID), strings.Compare(a.ID, b.ID)) }

// isLoggedAfter goes by the entries' numbers, since a BMC's clock may fall back by years.
func isLoggedAfter(a, b Event) bool {
	if isNumbered(a) && isNumbered(b) {
		return compareIDs(a, b) > 0
	}
	return a.At.After(b.At)
}

// isNewestFirst goes by most neighbours, since numbers wrap around, and some BMCs use the time as the number.
func isNewestFirst(events []Event) bool {
	votes := 0
	for i := 1; i < len(events); i++ {
		if isLoggedAfter(events[i-1], events[i]) {
			votes++
		} else if isLoggedAfter(events[i], events[i-1]) {
			votes--
		}
	}
	return votes > 0
}

// isSortedAsText recognises counters in the order 1, 10, 2, as some BMCs list them.
func isSortedAsText(events []Event) bool {
	const longestCounter = 8 // a time has more digits
	isOther := func(e Event) bool { return !isNumbered(e) || len(e.ID) > longestCounter }
	return !slices.ContainsFunc(events, isOther) && slices.IsSortedFunc(events, func(a, b Event) int { return strings.Compare(a.ID, b.ID) })
}

// sortNewestFirst keeps the BMC's own order of events, from its newer end on.
func sortNewestFirst(events []Event) {
	if isSortedAsText(events) {
		slices.SortFunc(events, compareIDs)
	}
	if !isNewestFirst(events) {
		slices.Reverse(events)
	}

	// A repeated event moves past those that were logged between its first and its last time.
	for i := range events {
		for e := events[i]; i > 0 && !e.First.IsZero(); i-- {
			next := events[i-1].At
			isBetween := !next.Before(e.First) && next.Before(e.At)
			if !isBetween && !next.IsZero() {
				break
			}
			events[i], events[i-1] = events[i-1], e
		}
	}
}

// KeepSince cuts a list, newest first, at the newest event that is surely older than since. ahead is
// that of the BMC's clock. An event whose time is missing, or has fallen back, proves nothing.
func KeepSince(events []Event, since, now time.Time, ahead time.Duration) []Event {
	const longestStepBack = 24 * time.Hour // as when the clock changes its zone
	if ahead.Abs() < ClockSlack {
		ahead = 0
	}
	isFuture := func(t time.Time) bool { return t.After(now.Add(ClockSlack)) }

	kept := events
	var latest time.Time
	for i, e := range slices.Backward(events) {
		at := e.At.Add(-ahead)
		if isFuture(at) { // it was logged before the clock went wrong
			at = e.At
		}
		hasFallenBack := at.Before(latest.Add(-longestStepBack))
		if e.At.IsZero() || isFuture(at) || hasFallenBack {
			continue
		}
		if mayPredateJump := !isFuture(e.At) && !e.At.Before(since); mayPredateJump && at.Before(since) {
			continue
		}

		if at.After(latest) {
			latest = at
		}
		if latest.Before(since) {
			kept = events[:i]
		}
	}
	return kept
}
