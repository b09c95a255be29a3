package ledger

import (
	"cmp"
	"context"
	"time"

	"ringside/actions"
)

// Hold puts a target on hold, replacing any existing hold on it.
func (l *Ledger) Hold(ctx context.Context, h actions.Hold) error {
	_, err := l.write.ExecContext(ctx, "INSERT OR REPLACE INTO holds (key, target, by, why, since, until, purpose) VALUES (?,?,?,?,?,?,?)",
		h.Target.Key(), text(h.Target), h.By, h.Why, stamp(h.Since), stamp(h.Until), h.Purpose)
	return l.wrap("hold "+h.Target.String(), err)
}

// Release removes the hold, if any, on the target with the given key.
func (l *Ledger) Release(ctx context.Context, target string) error {
	_, err := l.write.ExecContext(ctx, "DELETE FROM holds WHERE key = ?", target)
	return l.wrap("release "+target, err)
}

// Holds returns the unexpired holds, oldest first.
func (l *Ledger) Holds(ctx context.Context) (out []actions.Hold, err error) {
	err = each(ctx, l.read, func(scan func(...any) error) error {
		var h actions.Hold
		var since, until int64
		err := scan(into(&h.Target), &h.By, &h.Why, &since, &until, &h.Purpose)
		h.Since, h.Until, h.Purpose = moment(since), moment(until), cmp.Or(h.Purpose, ReleasedPurpose(h.Why))
		out = append(out, h)
		return err
	}, "SELECT target, by, why, since, until, purpose FROM holds WHERE until = 0 OR until > ? ORDER BY since, key", time.Now().UnixNano())
	return out, l.wrap("read holds", err)
}
