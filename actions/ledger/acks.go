package ledger

import (
	"context"
	"database/sql"
	"time"

	"ringside/actions"
)

// Acknowledge records an acknowledgement, replacing any earlier one for the same
// problem. It also deletes those that have expired.
func (l *Ledger) Acknowledge(ctx context.Context, a actions.Ack) error {
	return l.wrap("acknowledge "+a.Subject.String(), l.change(ctx, func(tx *sql.Tx) error {
		if _, err := tx.ExecContext(ctx, "DELETE FROM acks WHERE until <= ?", stamp(a.Since)); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, "INSERT OR REPLACE INTO acks (problem, ack, until) VALUES (?,?,?)", a.Problem, text(a), stamp(a.Until))
		return err
	}))
}

// Unacknowledge deletes the acknowledgement of a problem, if there is one.
func (l *Ledger) Unacknowledge(ctx context.Context, problem string) error {
	_, err := l.write.ExecContext(ctx, "DELETE FROM acks WHERE problem = ?", problem)
	return l.wrap("remove acknowledgement", err)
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
