package ledger

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"ringside/actions"
	"ringside/actions/store/timeline"
)

// What a team needs of the ledger, which is then one bastion's journal.

// Import stores a run that is not running, as another bastion left it. It replaces our record of
// that run, unless ours is as far.
func (l *Ledger) Import(ctx context.Context, run actions.RunRecord) error {
	if !run.Status.Final() {
		run.Status = actions.Interrupted // its process cannot be checked from here
	}
	return l.wrap("import run "+run.ID, l.change(ctx, func(tx *sql.Tx) error {
		ours, err := load(ctx, tx, "WHERE id = ?", run.ID)
		if err != nil || len(ours) > 0 && (len(ours[0].Earlier) > len(run.Earlier) || ours[0].Actor.Session == run.Actor.Session && len(ours[0].Earlier) == len(run.Earlier)) {
			return err
		}
		if len(ours) > 0 && ours[0].Alive {
			return actions.InProgress(ours[0])
		}
		for _, where := range []string{"locks WHERE run", "logs WHERE run", "steps WHERE run", "run_targets WHERE run", "runs WHERE id"} {
			if _, err := tx.ExecContext(ctx, "DELETE FROM "+where+" = ?", run.ID); err != nil {
				return err
			}
		}
		if err := insertRun(ctx, tx, run); err != nil {
			return err
		}
		for _, s := range run.Steps {
			if s.Log == nil {
				continue
			}
			if _, err := tx.ExecContext(ctx, "INSERT INTO logs (run, idx, lines) VALUES (?,?,?)", run.ID, s.Index, text(s.Log)); err != nil {
				return err
			}
		}
		return nil
	}))
}

// Before returns up to limit runs whose IDs sort before the given one, last first, with their logs.
func (l *Ledger) Before(ctx context.Context, id string, limit int) ([]actions.RunRecord, error) {
	runs, err := l.load(ctx, "WHERE id < ? ORDER BY id DESC LIMIT ?", id, limit)
	for i := 0; i < len(runs) && err == nil; i++ {
		err = l.logs(ctx, &runs[i])
	}
	return runs, l.wrap(fmt.Sprintf("read the runs before %s", id), err)
}

// Alive reports whether an actor's process, last heard of at the given time, still exists.
func Alive(a actions.Actor, heard time.Time) bool { return liveness{}.of(a, heard) }

// Cursor says how far the timeline has been exchanged with a team's database.
type Cursor struct {
	Era          string `json:"Era"`          // of the database; another one starts the exchange over
	Events       int64  `json:"Events"`       // the last that was sent
	Observations int64  `json:"Observations"` // likewise
	Fetched      int64  `json:"Fetched"`      // the database's version of the last observation that it sent
}

// Unsent is a part of the timeline that a team's database lacks.
type Unsent struct {
	Events, Observations []timeline.Event
	Next                 Cursor // once the database has them
}

// Unsent returns up to limit events and observations. Observations wait until all events are sent,
// since the database would take an event for a repeat of its own observation.
func (l *Ledger) Unsent(ctx context.Context, team, era string, limit int) (u Unsent, err error) {
	c := &u.Next
	err = each(ctx, l.read, func(scan func(...any) error) error { return scan(into(c)) }, "SELECT cursor FROM cursors WHERE team = ?", team)
	if err != nil {
		return u, l.wrap("read the timeline", err)
	}
	if c.Era != era {
		*c = Cursor{Era: era}
	}

	observations, last, err := l.loadEvents(ctx, c.Observations, "observations WHERE seq > ? AND ours ORDER BY seq LIMIT ?", c.Observations, limit)
	if err != nil {
		return u, err
	}
	u.Events, c.Events, err = l.loadEvents(ctx, c.Events, "events WHERE seq > ? ORDER BY seq LIMIT ?", c.Events, limit)
	if len(u.Events) < limit {
		u.Observations, c.Observations = observations, last
	}
	return u, err
}

// Exchanged stores a team's observations, and how far the exchange has come.
func (l *Ledger) Exchanged(ctx context.Context, team string, c Cursor, theirs []timeline.Event) error {
	return l.wrap("record the team's observations", l.change(ctx, func(tx *sql.Tx) error {
		for _, e := range theirs {
			_, err := tx.ExecContext(ctx, `INSERT OR REPLACE INTO observations (key, value, at, ours, body) SELECT ?1, ?2, ?3, 0, ?4
				WHERE NOT EXISTS (SELECT 1 FROM observations WHERE key = ?1 AND (at = ?3 OR at > ?3 AND value <> ?2))`, e.Key, e.Value, stamp(e.At), text(e))
			if err != nil {
				return err
			}
		}

		_, err := tx.ExecContext(ctx, "INSERT OR REPLACE INTO cursors VALUES (?,?)", team, text(c))
		return err
	}))
}
