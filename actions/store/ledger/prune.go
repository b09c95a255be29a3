package ledger

import (
	"context"
	"database/sql"
	"time"

	"ringside/actions"
)

// Retention limits, by age and by count. Unfinished runs are kept until someone resumes
// them or rolls them back. The count does not apply to those that have left or mended something.
const (
	keepFor    = 400 * 24 * time.Hour // a year, plus time to review it
	keepRuns   = 10_000
	pruneBatch = 200 // per call, so that a large backlog never delays a run
)

// prune deletes one batch of the oldest expired runs.
func (l *Ledger) prune(ctx context.Context, now time.Time) error {
	expiry := now.Add(-keepFor).UnixNano()
	var old string // JSON list of IDs
	err := l.read.QueryRowContext(ctx, `SELECT json_group_array(id) FROM (
		SELECT id FROM runs
		WHERE created < max(?, coalesce((SELECT created FROM runs ORDER BY created DESC LIMIT 1 OFFSET ?), 0))
			AND status NOT IN (?, ?, ?) AND id NOT IN (SELECT run FROM locks)
			AND (created < ? OR NOT `+isMarkedLasting+`)
		ORDER BY created LIMIT ?)`,
		expiry, keepRuns-1, actions.Pending, actions.Running, actions.Interrupted, expiry, pruneBatch).Scan(&old)
	if err != nil || old == "[]" {
		return l.wrap("find old runs", err)
	}
	err = l.change(ctx, func(tx *sql.Tx) error {
		for _, where := range []string{"logs WHERE run", "steps WHERE run", "run_targets WHERE run", "runs WHERE id"} {
			if _, err := tx.ExecContext(ctx, "DELETE FROM "+where+" IN (SELECT value FROM json_each(?))", old); err != nil {
				return err
			}
		}
		return nil
	})
	return l.wrap("prune old runs", err)
}
