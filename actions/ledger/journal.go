package ledger

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"ringside/actions"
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
