package ledger

import (
	"context"
	"database/sql"
	"time"

	"ringside/actions"
	"ringside/actions/store/timeline"
)

// Acknowledge records an acknowledgement, replacing any earlier one with the same
// key. It also deletes those that have expired.
func (l *Ledger) Acknowledge(ctx context.Context, a actions.Ack) error {
	return l.wrap("acknowledge "+a.Subject.String(), l.change(ctx, func(tx *sql.Tx) error {
		if _, err := tx.ExecContext(ctx, "DELETE FROM acks WHERE until <= ?", stamp(a.Since)); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, "INSERT OR REPLACE INTO acks (problem, ack, until) VALUES (?,?,?)", a.Key(), text(a), stamp(a.Until))
		if err != nil {
			return err
		}
		return insertEvent(ctx, tx, timeline.AckPlaced(a))
	}))
}

// Unacknowledge ends an acknowledgement.
func (l *Ledger) Unacknowledge(ctx context.Context, a actions.Ack, by string) error {
	return l.wrap("remove acknowledgement", l.change(ctx, func(tx *sql.Tx) error {
		if _, err := tx.ExecContext(ctx, "DELETE FROM acks WHERE problem = ?", a.Key()); err != nil {
			return err
		}
		return insertEvent(ctx, tx, timeline.AckReleased(a, by, time.Now()))
	}))
}

// Acks returns the unexpired acknowledgements, soonest to expire first.
func (l *Ledger) Acks(ctx context.Context) (out []actions.Ack, err error) {
	err = each(ctx, l.read, func(scan func(...any) error) error {
		var a actions.Ack
		err := scan(into(&a))
		out = append(out, a)
		return err
	}, "SELECT ack FROM acks WHERE until > ? ORDER BY until, problem", time.Now().UnixNano())
	return out, l.wrap("read acknowledgements", err)
}
