package ledger

import (
	"context"
	"database/sql"
	"time"

	"ringside/actions"
	"ringside/actions/store/timeline"
	"ringside/backends/base/redact"
)

// Hold places a hold, or renews the one with the same key.
func (l *Ledger) Hold(ctx context.Context, h actions.Hold) error {
	return l.wrap("hold "+h.Target.String(), l.change(ctx, func(tx *sql.Tx) error {
		if err := expireHolds(ctx, tx); err != nil {
			return err
		}

		_, err := tx.ExecContext(ctx, "INSERT OR REPLACE INTO holds (key, target, by, why, since, until, purpose, loud, role) VALUES (?,?,?,?,?,?,?,?,?)",
			h.Key(), text(h.Target), h.By, redact.Free(h.Why), stamp(h.Since), stamp(h.Until), h.Purpose, h.Loud, h.Role)
		if err != nil {
			return err
		}
		return insertEvent(ctx, tx, timeline.HoldPlaced(h))
	}))
}

// Release ends one hold. It records the release even if the hold is in a colleague's ledger.
func (l *Ledger) Release(ctx context.Context, h actions.Hold, by string) error {
	return l.wrap("release "+h.Target.String(), l.change(ctx, func(tx *sql.Tx) error {
		if _, err := tx.ExecContext(ctx, "DELETE FROM holds WHERE key = ?", h.Key()); err != nil || by == "" {
			return err
		}
		return insertEvent(ctx, tx, timeline.HoldReleased(h, by, time.Now()))
	}))
}

// Holds returns the unexpired holds, oldest first.
func (l *Ledger) Holds(ctx context.Context) ([]actions.Hold, error) {
	holds, err := loadHolds(ctx, l.read, standing)
	return holds, l.wrap("read holds", err)
}

// Conditions for loadHolds.
const (
	standing = "until = 0 OR until > ?"
	expired  = "until <> 0 AND until <= ?"
)

func loadHolds(ctx context.Context, q querier, where string) (out []actions.Hold, err error) {
	err = each(ctx, q, func(scan func(...any) error) error {
		var h actions.Hold
		var since, until int64
		err := scan(&h.ID, into(&h.Target), &h.By, &h.Why, &since, &until, &h.Purpose, &h.Loud, &h.Role)
		h.Since, h.Until = moment(since), moment(until)
		out = append(out, h)
		return err
	}, "SELECT key, target, by, why, since, until, purpose, loud, role FROM holds WHERE "+where+" ORDER BY since, key", time.Now().UnixNano())
	return out, err
}

// expireHolds moves the holds whose time is over into the timeline.
func expireHolds(ctx context.Context, tx *sql.Tx) error {
	holds, err := loadHolds(ctx, tx, expired)
	for _, h := range holds {
		if _, err := tx.ExecContext(ctx, "DELETE FROM holds WHERE key = ?", h.ID); err != nil {
			return err
		}
		if err := insertEvent(ctx, tx, timeline.HoldExpired(h)); err != nil {
			return err
		}
	}
	return err
}
