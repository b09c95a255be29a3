package ledger

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"ringside/backends/base/ownfile"
)

// copyLimit is how long a migration waits for the copy. A rollback may be waiting too, and
// other processes wait no longer than busy.
const copyLimit = 4 * time.Second

// Upgraded returns a message if Open migrated the ledger, and otherwise "". It says where the
// copy for older versions is, or why there is none.
func (l *Ledger) Upgraded() string { return l.upgraded }

// withCopy runs a migration, and copies the ledger aside when the migration calls before. It
// must hold the write lock by then, so that the copy misses nothing.
//
// A failed migration changes nothing, so its copy is removed: otherwise every command would add
// one. That may also free the space that was missing, so the migration gets a second try.
func (l *Ledger) withCopy(ctx context.Context, migrate func(ctx context.Context, before func(schema int)) error) error {
	var hasMigrated bool // false if the ledger is current, also because another process was faster
	var oldSchema int
	var copyPath string
	var whyNoCopy error
	noteSchema := func(schema int) {
		hasMigrated = schema > 0 // a new ledger has none
		oldSchema = schema
	}

	err := migrate(ctx, func(schema int) {
		noteSchema(schema)
		copyPath = fmt.Sprintf("%s.schema%d-%s", l.path, schema, time.Now().UTC().Format("20060102T150405Z"))
		whyNoCopy = l.copyTo(ctx, copyPath)
	})
	if hasCopy := hasMigrated && whyNoCopy == nil; err != nil && hasCopy {
		_ = os.Remove(copyPath)
		whyNoCopy = err
		hasMigrated = false
		err = migrate(ctx, noteSchema)
	}
	if err != nil || !hasMigrated {
		return err
	}

	said := fmt.Sprintf("upgraded the ledger from schema %d to %d", oldSchema, len(migrations))
	if whyNoCopy != nil {
		l.upgraded = fmt.Sprintf("%s, without a copy: %v. Older versions of ringside cannot open it", said, whyNoCopy)
	} else {
		l.upgraded = fmt.Sprintf("%s; the copy for older versions of ringside is %s", said, copyPath)
	}
	return nil
}

// copyTo writes the whole database, including what is still in its write-ahead log, to a
// file that only its owner can read. The file is complete or absent.
func (l *Ledger) copyTo(ctx context.Context, to string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, copyLimit)
	defer cancel()
	partial := l.path + ".partial"
	_ = os.Remove(partial) // left by a process that was killed
	f, err := ownfile.Append(partial)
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
