// Package watcher records in the timeline what a process sees of the fleet: its problems, the changes
// that no run made, and that somebody is watching. It also recalls what was seen before.
package watcher

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/alerts"
	"ringside/actions/problem"
	"ringside/actions/store/timeline"
	"ringside/backends/docker"
)

// Role says how long a process watches.
type Role int

// Roles.
const (
	Command Role = iota // looks once
	Console
	Serve
)

const (
	// lookedKey is renewed by every look at the fleet, even a command's.
	lookedKey = "looked"
	// shortestGap is longer than a reload takes.
	shortestGap = 10 * time.Second
	// maxUnwatchedRuns bounds the runs that are read to explain what changed since the last look.
	maxUnwatchedRuns = 500
)

// Watcher is one process's part in the timeline. It is not safe for concurrent use.
type Watcher struct {
	store  timeline.Store
	ledger actions.Ledger
	role   Role
	host   string

	stored map[string]timeline.Event // the latest observations, by key
	serves map[string]timeline.Event // those of other copies of serve, by machine
	cursor int64
	memory *Memory // nil before the first Recall

	began, beaten time.Time
	alone         bool // nobody else was watching when it began

	recoveries alerts.Recoveries

	problems map[string]*sighting
	agreed   map[string]time.Time // by key: the last reading of a proxy that matched the store
	differed map[string]bool      // the keys whose change waited at the last look
	stamp    string               // of the configuration's files

	partsListed   time.Time
	agreedEngines []*docker.Facts // the facts whose containers matched the store at the last look
}

// New returns a watcher. It reads nothing yet.
func New(store timeline.Store, ledger actions.Ledger, role Role) *Watcher {
	host, _ := os.Hostname()
	return &Watcher{store: store, ledger: ledger, role: role, host: host, serves: map[string]timeline.Event{},
		stored: map[string]timeline.Event{}, problems: map[string]*sighting{}, agreed: map[string]time.Time{}}
}

// Recall reads what has been recorded. After an error it returns the last memory, which may be nil.
func (w *Watcher) Recall(ctx context.Context, now time.Time) (*Memory, error) {
	news, next, err := w.store.Observations(ctx, w.cursor)
	if err != nil {
		return w.memory, err
	}

	m, changed := *cmp.Or(w.memory, &Memory{}), false
	for _, e := range news {
		w.stored[e.Key] = e
		if strings.HasPrefix(e.Key, imagePrefix) {
			w.agreedEngines = nil
		}
		for _, prefix := range []string{problemPrefix, powerPrefix, forgottenPrefix} {
			changed = changed || strings.HasPrefix(e.Key, prefix)
		}
	}
	if w.memory == nil {
		m.firstLook = now
		w.began, w.alone = now, !timeline.IsWatched(w.stored[timeline.WatchingKey], now)
		if err := m.readUnwatchedRuns(ctx, w.ledger, w.stored[lookedKey].At); err != nil {
			return nil, err
		}
	}

	if changed {
		w.indexObservations(&m, now)
	}
	w.findSilentServes(&m, news, now)
	m.watched = timeline.IsWatched(w.stored[timeline.WatchingKey], now)
	err = m.readChanges(ctx, w.store, now, changed)
	w.cursor, w.memory = next, &m
	return w.memory, err
}

// indexObservations gives a memory the open problems, the recoveries and the power states.
func (w *Watcher) indexObservations(m *Memory, now time.Time) {
	m.open, m.power = map[string]timeline.Event{}, map[string]powerState{}
	m.forgotten = map[string]time.Time{}
	m.faultyHosts = map[string]bool{}
	m.recovered = map[problem.Component]time.Time{}
	m.Edition++
	for key, e := range w.stored {
		m.indexHardware(e)
		switch {
		case e.Value == "" && now.Sub(e.At) > 7*24*time.Hour: // as in the stores
			delete(w.stored, key)
		case strings.HasPrefix(key, powerPrefix):
			m.power[key] = parsePower(e)
		case isOpenProblem(e) && !w.owns(e):
			m.open[key] = e
		case e.IsRecovery():
			if c := problem.ID(e.Problem).Component(); e.At.After(m.recovered[c]) {
				m.recovered[c] = e.At
			}
		}
	}
}

// Observe records what has changed. The moment must be made with the memory of an earlier Recall.
func (w *Watcher) Observe(ctx context.Context, m alerts.Moment) error {
	if w.memory == nil {
		return nil
	}

	return errors.Join(w.recordNews(ctx, m), w.endRecoveredAcks(ctx, m))
}

func (w *Watcher) recordNews(ctx context.Context, m alerts.Moment) error {
	changes := w.findChanges(m)
	events := slices.Concat(w.beat(m.Now), w.beatAsServe(m.Now), changes, w.compareProblems(m, changes))
	if len(events) == 0 {
		return nil
	}

	for i, e := range events {
		if e.Kind != "" && e.ID == "" {
			events[i].ID = timeline.Identify(e.Key, e.Value, e.At.UnixNano())
		}
	}
	return w.store.Record(ctx, events...)
}

// beat says that somebody is watching, and reports the gap if nobody was.
func (w *Watcher) beat(now time.Time) (events []timeline.Event) {
	if w.role == Command {
		return []timeline.Event{renewal(lookedKey, now)}
	}

	last := w.stored[timeline.WatchingKey]
	wasWatching := timeline.IsWatched(timeline.Event{At: w.beaten}, now)
	w.beaten = now.Round(0) // by the wall clock, which also counts a laptop's sleep
	if last.Verb != timeline.Ended && now.Sub(last.At) < timeline.BeatEvery {
		return nil
	}

	if !wasWatching && !timeline.IsWatched(last, now) && now.Sub(last.At) > shortestGap {
		events = append(events, timeline.Unwatched(last.At, now))
	}
	return append(events, renewal(timeline.WatchingKey, now), renewal(lookedKey, now))
}

func renewal(key string, now time.Time) timeline.Event {
	return timeline.Event{Key: key, Value: strconv.FormatInt(now.UnixNano(), 36), At: now}
}

// Stop records that this process no longer watches. Without it, a gap begins at the last beat.
func (w *Watcher) Stop(now time.Time) {
	if w.beaten.IsZero() {
		return
	}

	last := renewal(timeline.WatchingKey, now)
	last.Verb, last.Value = timeline.Ended, timeline.Ended
	events := []timeline.Event{last}
	limit := time.Second
	if w.role == Serve {
		events = append(events, timeline.Event{Key: servePrefix + w.host, At: now})
		limit = 5 * time.Second // without this record, it counts as dead
	}

	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	_ = w.store.Record(ctx, events...)
}
