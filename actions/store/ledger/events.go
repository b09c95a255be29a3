package ledger

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/store/timeline"
)

// Record implements timeline.Store.
func (l *Ledger) Record(ctx context.Context, events ...timeline.Event) error {
	return l.wrap("record events", l.change(ctx, func(tx *sql.Tx) error {
		for _, e := range events {
			isNews, err := observe(ctx, tx, e)
			if err == nil && isNews && e.Kind != "" {
				err = insertEvent(ctx, tx, e)
			}
			if err != nil {
				return err
			}
		}

		if err := expireHolds(ctx, tx); err != nil {
			return err
		}
		return pruneEvents(ctx, tx, time.Now(), pruneBatch+len(events))
	}))
}

// observe makes an event the latest of its key. It reports false if a later one is there, or if another
// watcher has already recorded the same value.
func observe(ctx context.Context, tx *sql.Tx, e timeline.Event) (isNews bool, err error) {
	if e.Key == "" {
		return true, nil
	}

	res, err := tx.ExecContext(ctx, `INSERT OR REPLACE INTO observations (key, value, at, ours, body) SELECT ?1, ?2, ?3, 1, ?4
		WHERE NOT EXISTS (SELECT 1 FROM observations WHERE key = ?1 AND (value = ?2 OR at > ?3))`, e.Key, e.Value, stamp(e.At), text(e))
	if err != nil {
		return false, err
	}
	n, err := res.RowsAffected()
	return n > 0, err
}

func insertEvent(ctx context.Context, tx *sql.Tx, e timeline.Event) error {
	e.Sources = nil // only the latest observation needs them

	var seq int64
	err := tx.QueryRowContext(ctx, "INSERT OR IGNORE INTO events (id, at, kind, body) VALUES (?,?,?,?) RETURNING seq", e.ID, stamp(e.At), e.Kind, text(e)).Scan(&seq)
	if errors.Is(err, sql.ErrNoRows) {
		return nil
	} else if err != nil {
		return err
	}

	_, err = tx.ExecContext(ctx, "INSERT OR IGNORE INTO event_subjects SELECT value, ?, ? FROM json_each(?)", stamp(e.At), seq, text(timeline.SubjectsOf(e.Targets)))
	return err
}

// recordEnd adds the end of a run's latest execution to the timeline.
func recordEnd(ctx context.Context, tx *sql.Tx, id string) error {
	found, err := load(ctx, tx, "WHERE id = ?", id)
	if err != nil || len(found) == 0 {
		return err
	}

	run := found[0]
	run.Ended = cmp.Or(run.Ended, time.Now())
	if err := insertEvent(ctx, tx, timeline.RunEnded(run)); err != nil {
		return err
	}
	return pruneEvents(ctx, tx, time.Now(), pruneBatch)
}

// pruneEvents deletes up to batch events for each limit of the retention. It also forgets the
// observations of what has been over for a week.
func pruneEvents(ctx context.Context, tx *sql.Tx, now time.Time, batch int) error {
	_, err := tx.ExecContext(ctx, `DELETE FROM events WHERE seq IN (
		SELECT * FROM (SELECT seq FROM events WHERE at < ?1 LIMIT ?3) UNION ALL
		SELECT * FROM (SELECT seq FROM events WHERE seq <= (SELECT max(seq) FROM events) - ?2 LIMIT ?3))`,
		stamp(now.Add(-timeline.KeepFor)), timeline.KeepEvents, batch)
	if err != nil {
		return err
	}

	_, err = tx.ExecContext(ctx, "DELETE FROM observations WHERE value = '' AND at < ?", stamp(now.AddDate(0, 0, -7)))
	return err
}

// Events implements timeline.Store.
func (l *Ledger) Events(ctx context.Context, q timeline.Query) ([]timeline.Event, error) {
	since, until := q.Range()
	where, args := "at BETWEEN ?1 AND ?2", []any{since, until, q.Kind, cmp.Or(q.Limit, -1)}
	if q.Subjects != nil {
		where = "seq IN (SELECT seq FROM event_subjects WHERE subject IN (SELECT value FROM json_each(?5)) AND " + where + ")"
		args = append(args, text(q.Subjects))
	}

	order := "at DESC, seq DESC"
	if q.Oldest {
		order = "at, seq"
	}
	events, _, err := l.loadEvents(ctx, 0, "events WHERE "+where+" AND ?3 IN ('', kind) ORDER BY "+order+" LIMIT ?4", args...)
	return events, err
}

// Observations implements timeline.Store.
func (l *Ledger) Observations(ctx context.Context, after int64, keys ...string) ([]timeline.Event, int64, error) {
	if keys != nil {
		return l.loadEvents(ctx, after, "observations WHERE key IN (SELECT value FROM json_each(?)) AND seq > ? ORDER BY seq", text(keys), after)
	}
	return l.loadEvents(ctx, after, "observations WHERE seq > ? ORDER BY seq", after)
}

// loadEvents returns rows of events or observations, and the last one's seq, or else after.
func (l *Ledger) loadEvents(ctx context.Context, after int64, from string, args ...any) (events []timeline.Event, last int64, err error) {
	last = after
	err = each(ctx, l.read, func(scan func(...any) error) error {
		var e timeline.Event
		err := scan(&last, into(&e))
		events = append(events, e)
		return err
	}, "SELECT seq, body FROM "+from, args...)
	return events, last, l.wrap("read the timeline", err)
}

// earlierRuns is how many runs a new timeline starts with. A rollback may be waiting for the migration.
const earlierRuns = 500

// startTimeline fills the timeline with what an earlier schema knew. A record that cannot be read
// is left out, so that it does not keep the ledger from opening.
func startTimeline(ctx context.Context, tx *sql.Tx) error {
	var events []timeline.Event
	runs, _ := load(ctx, tx, "ORDER BY created DESC LIMIT ?", earlierRuns)
	for _, run := range slices.Backward(runs) {
		first := run
		if len(run.Earlier) > 0 { // the reason may be that of a later execution
			first.Actor, first.Earlier = run.Earlier[0], nil
			first.Reason, first.Override = "", ""
		}
		events = append(events, timeline.RunBegan(first, run.Created, first.Reason, first.Override))
		if at := firstUndo(run); len(run.Earlier) > 0 && run.Back && !at.IsZero() {
			events = append(events, timeline.RunBegan(run, at, run.Reason, run.Override))
		}
		if !run.Ended.IsZero() {
			events = append(events, timeline.RunEnded(run))
		}
	}

	holds, _ := loadHolds(ctx, tx, standing)
	for _, h := range holds {
		events = append(events, timeline.HoldPlaced(h))
	}

	for _, e := range events {
		if err := insertEvent(ctx, tx, e); err != nil {
			return err
		}
	}
	return nil
}

// firstUndo returns when a run began to undo its steps, or zero.
func firstUndo(run actions.RunRecord) (at time.Time) {
	for _, s := range run.Steps {
		if s.Undoing && (at.IsZero() || s.Started.Before(at)) {
			at = s.Started
		}
	}
	return at
}
