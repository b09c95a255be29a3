package timeline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
)

// Watchers renew the observation WatchingKey every BeatEvery, and set its Verb to Ended when they stop.
const (
	WatchingKey = "watching"
	BeatEvery   = 15 * time.Second
)

// IsWatched reports whether the last observation of WatchingKey is from a watcher that still runs.
func IsWatched(beat Event, now time.Time) bool {
	return beat.Verb != Ended && now.Sub(beat.At) < 3*BeatEvery
}

// Unwatched returns the event for a time without a watcher. since is zero before the first.
func Unwatched(since, until time.Time) Event {
	e := Event{ID: Identify(Gap, since.UnixNano()), At: until, Since: since, Kind: Gap, Verb: Ended, Text: "nobody was monitoring before this"}
	if !since.IsZero() {
		e.Text = "nobody was monitoring for the " + Length(until.Sub(since)) + " before this"
	}
	return e
}

// Length returns a duration to the second, or from a minute on, to the minute.
func Length(d time.Duration) string {
	if d < time.Minute {
		return human.Span(max(time.Second, d.Round(time.Second)))
	}
	return human.Span(d.Round(time.Minute))
}

// Answer is a part of the timeline, as people read it.
type Answer struct {
	Entries []Entry  // oldest first
	Events  []Event  // those that were read, neither folded nor limited
	Partial []string // why entries may be missing
}

// LimitGapsToAccount rewords the gaps of a timeline that no team shares: it knows nothing of other
// accounts and machines.
func (a Answer) LimitGapsToAccount() {
	wording := strings.NewReplacer("nobody has been", "this account has not been", "nobody was", "this account was not", ": no serve and no console", "")
	for i, e := range a.Entries {
		if e.Kind != Gap {
			continue
		}

		a.Entries[i].Text = wording.Replace(e.Text)
		if e.Verb == Opened {
			a.Entries[i].Reason = "a serve elsewhere keeps its own history"
		}
	}
}

// maxRead bounds the events that one answer is folded from.
const maxRead = 20_000

// Read answers a query. It adds the events of the whole fleet and the gaps that reach into the range,
// and applies the limit after folding.
func Read(ctx context.Context, store Store, q Query, now time.Time) (a Answer, err error) {
	beats, _, err := store.Observations(ctx, 0, WatchingKey)
	if err != nil {
		return a, err
	}

	limit := q.Limit
	q.Limit = maxRead
	if q.Subjects != nil {
		parts, err := findSubjectsOfParts(ctx, store, q.Subjects)
		if err != nil {
			return a, err
		}
		q.Subjects = slices.Concat(q.Subjects, parts, []string{WholeFleet})
	}
	events, err := store.Events(ctx, q)
	if errors.Is(err, actions.ErrNoTeam) {
		a.Partial = append(a.Partial, fmt.Sprintf("events from other workstations are missing: %v", err))
	} else if err != nil {
		return a, err
	}

	slices.Reverse(events)
	if len(events) == maxRead {
		a.Partial = append(a.Partial, "too many events: those before "+events[0].At.Local().Format(time.DateTime)+" are missing")
	}
	if !q.Since.IsZero() && now.Sub(q.Since) > KeepFor {
		a.Partial = append(a.Partial, "events are kept for "+human.Span(KeepFor))
	}

	a.Events = events
	a.Entries = Fold(events)
	if extra := len(a.Entries) - limit; limit > 0 && extra > 0 {
		a.Entries = a.Entries[extra:]
		a.Partial = append(a.Partial, "the limit hides "+human.Count(extra, "earlier event"))
	}
	if q.Kind == "" || q.Kind == Gap {
		a.Entries = append(a.Entries, Fold(findGapAtEnd(ctx, store, cmp.Or(q.Until, now), append(beats, Event{})[0], now))...)
	}
	return a, nil
}

// findGapAtEnd returns the gap in which a range ends, if any. A gap is stored only when it is over.
func findGapAtEnd(ctx context.Context, store Store, end time.Time, beat Event, now time.Time) []Event {
	if !IsWatched(beat, now) && beat.At.Before(end) {
		gap := Unwatched(beat.At, now)
		gap.Verb, gap.Text = Opened, "nobody has been monitoring: no serve and no console"
		if !beat.At.IsZero() {
			gap.Text = "nobody has been monitoring for " + Length(now.Sub(beat.At))
		}
		return []Event{gap}
	}

	next, _ := store.Events(ctx, Query{Subjects: []string{WholeFleet}, Kind: Gap, Since: end.Add(1), Limit: 1, Oldest: true}) // the query before has reported errors
	return slices.DeleteFunc(next, func(gap Event) bool { return gap.Since.After(end) })
}
