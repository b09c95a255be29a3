package ledger

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"ringside/backends/fleet"
)

// copyLimit is how long a migration waits for the copy. A rollback may be waiting too, and
// other processes wait no longer than busy.
const copyLimit = 4 * time.Second

// Upgraded returns a message if Open migrated the ledger, and otherwise "". It says where the
// copy for older versions is, or why there is none.
func (l *Ledger) Upgraded() string { return l.upgraded }

// copyAside copies the ledger before it is migrated from the given schema, and returns the
// message for Upgraded. The caller must hold the write lock, so that the copy misses nothing.
func (l *Ledger) copyAside(ctx context.Context, schema int) string {
	to := fmt.Sprintf("%s.schema%d-%s", l.path, schema, time.Now().UTC().Format("20060102T150405Z"))
	said := fmt.Sprintf("upgraded the ledger from schema %d to %d", schema, len(migrations))
	if err := l.copyTo(ctx, to); err != nil {
		return fmt.Sprintf("%s, without a copy: %v. Older versions of ringside cannot open it", said, err)
	}
	return fmt.Sprintf("%s; the copy for older versions of ringside is %s", said, to)
}

// copyTo writes the whole database, including what is still in its write-ahead log, to a
// file that only its owner can read. The file is complete or absent.
func (l *Ledger) copyTo(ctx context.Context, to string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, copyLimit)
	defer cancel()
	partial := l.path + ".partial"
	_ = os.Remove(partial) // left by a process that was killed
	f, err := fleet.AppendOwn(partial)
	if err != nil {
		return err
	}
	defer os.Remove(partial)
	db := openDB(dsn(l.path, "_pragma=synchronous(FULL)"))
	_, err = db.ExecContext(ctx, "VACUUM INTO CAST(? AS TEXT)", []byte(partial)) // as bytes, which are never masked
	if err = errors.Join(err, db.Close(), f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(partial, to)
}
