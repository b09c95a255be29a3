package ledger

import (
	"context"
	"database/sql"

	"ringside/actions"
)

// MissedSwitches returns the proxies that missed a switch, oldest first.
func (l *Ledger) MissedSwitches(ctx context.Context) (out []actions.MissedSwitch, err error) {
	err = each(ctx, l.read, func(scan func(...any) error) error {
		var x actions.MissedSwitch
		err := scan(into(&x))
		out = append(out, x)
		return err
	}, "SELECT late FROM late ORDER BY since, key")
	return out, l.wrap("read late proxies", err)
}

// SetMissedSwitches replaces the late proxies of a service.
func (l *Ledger) SetMissedSwitches(ctx context.Context, service string, list []actions.MissedSwitch) error {
	return l.wrap("record late proxies", l.change(ctx, func(tx *sql.Tx) error {
		if _, err := tx.ExecContext(ctx, "DELETE FROM late WHERE service = ?", service); err != nil {
			return err
		}
		for _, x := range list {
			if _, err := tx.ExecContext(ctx, "INSERT INTO late (key, service, late, since) VALUES (?,?,?,?)", x.Proxy.Key(), service, text(x), stamp(x.Since)); err != nil {
				return err
			}
		}
		return nil
	}))
}
