package series

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"ringside/backends/base/human"
	"ringside/backends/base/ownfile"
	"ringside/backends/docker"
)

const (
	maxFileSize = 512 << 20
	pageSize    = 4096
	minFree     = 256_000_000 // the ledger shares the disk, and matters more
)

// The table state has one row. Its times are in Unix seconds.
const schema = `
CREATE TABLE IF NOT EXISTS series (id INTEGER PRIMARY KEY, subject TEXT NOT NULL, metric TEXT NOT NULL, part TEXT NOT NULL, UNIQUE (subject, metric, part));
CREATE TABLE IF NOT EXISTS periods (age_order INTEGER PRIMARY KEY, base INTEGER NOT NULL UNIQUE);
CREATE TABLE IF NOT EXISTS blocks (key INTEGER PRIMARY KEY, data BLOB NOT NULL);
CREATE TABLE IF NOT EXISTS state (id INTEGER PRIMARY KEY, last_minute INTEGER DEFAULT 0, left_out INTEGER DEFAULT 0,
	writer TEXT DEFAULT '', is_serve INTEGER DEFAULT 0, claimed INTEGER DEFAULT 0, loss TEXT DEFAULT '', lost INTEGER DEFAULT 0);
INSERT OR IGNORE INTO state (id) VALUES (1)`

// The values of state.loss, which is the latest reason for missing numbers.
const (
	lossByDeletion = "deleted"
	lossByDamage   = "damaged"
	lossByClock    = "clock"
)

// Store is one SQLite file. Each call opens it, so a file that was deleted or replaced needs no restart.
// It is safe for concurrent use, also by several processes.
type Store struct {
	path   string
	freeAt func(dir string) (bytes int64, isKnown bool)

	hasWritten atomic.Bool
	hasFailed  atomic.Bool // in this process's last write
}

// NewStore does not touch the disk.
func NewStore(path string) *Store { return &Store{path: path, freeAt: docker.FreeAt} }

// inTransaction runs f on the file, which must exist.
func (s *Store) inTransaction(ctx context.Context, lock string, f func(*sql.Tx) error) error {
	u := url.URL{Scheme: "file", Path: "/" + strings.TrimPrefix(filepath.ToSlash(s.path), "/")}
	options := fmt.Sprintf("?mode=rw&_txlock=%s&_pragma=busy_timeout(5000)&_pragma=max_page_count(%d)", lock, maxFileSize/pageSize)
	db, err := sql.Open("sqlite", u.String()+options)
	if err != nil {
		return err
	}
	defer db.Close()

	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }() // it does nothing after a commit
	if err := f(tx); err != nil {
		return err
	}
	return tx.Commit()
}

// change runs f with the write lock. If the file is damaged, it starts an empty one.
func (s *Store) change(ctx context.Context, now time.Time, f func(*sql.Tx) error) error {
	if ctx.Err() != nil { // its directory may have been removed on purpose
		return ctx.Err()
	}

	var loss string
	if _, err := os.Stat(s.path); errors.Is(err, fs.ErrNotExist) && s.hasWritten.Load() {
		loss = lossByDeletion
	}

	err := s.write(ctx, now, loss, f)
	if isDamaged(err) {
		if err = os.Remove(s.path); err == nil {
			err = s.write(ctx, now, lossByDamage, f)
		}
	}
	s.hasFailed.Store(err != nil)
	return err
}

func (s *Store) write(ctx context.Context, now time.Time, loss string, f func(*sql.Tx) error) error {
	if err := ownfile.Dir(filepath.Dir(s.path)); err != nil {
		return err
	}
	if err := s.checkRoom(); err != nil {
		return err
	}
	// Closing any descriptor of a file drops all of this process's locks on it, so only a new one is opened here.
	if _, err := os.Stat(s.path); err != nil {
		file, err := ownfile.Append(s.path)
		if err != nil {
			return err
		}
		file.Close()
	}

	return s.inTransaction(ctx, "immediate", func(tx *sql.Tx) error {
		if _, err := tx.ExecContext(ctx, schema); err != nil {
			return err
		}
		if loss != "" {
			if _, err := tx.ExecContext(ctx, `UPDATE state SET loss = ?, lost = ?`, loss, now.Unix()); err != nil {
				return err
			}
		}
		s.hasWritten.Store(true)
		return f(tx)
	})
}

func (s *Store) checkRoom() error {
	if free, isKnown := s.freeAt(filepath.Dir(s.path)); isKnown && free < minFree {
		return fmt.Errorf("its disk has less than %s free", human.Size(minFree))
	}
	return nil
}

func isDamaged(err error) bool {
	e, isSQLite := errors.AsType[*sqlite.Error](err)
	return isSQLite && (e.Code()&0xff == sqlite3.SQLITE_CORRUPT || e.Code()&0xff == sqlite3.SQLITE_NOTADB)
}

// Writer is a process that records.
type Writer struct {
	ID      string
	IsServe bool
}

// claimLength outlasts one pause between two claims. So the successor of a killed writer misses one minute.
const claimLength = 90 * time.Second

// Claim reports whether it is this writer's turn for the next minute. serve takes over from a console.
func (s *Store) Claim(ctx context.Context, w Writer, now time.Time) (isGranted bool, err error) {
	err = s.change(ctx, now, func(tx *sql.Tx) error {
		result, err := tx.ExecContext(ctx, `UPDATE state SET writer = ?1, is_serve = ?2, claimed = ?3
			WHERE writer = ?1 OR is_serve < ?2 OR abs(claimed - ?3) > ?4`, w.ID, w.IsServe, now.Unix(), claimLength.Seconds())
		if err != nil {
			return err
		}
		changed, err := result.RowsAffected()
		isGranted = changed > 0
		return err
	})
	return isGranted && err == nil, err
}

// IsWrittenByServe reports whether the latest writer was a serve.
func (s *Store) IsWrittenByServe(ctx context.Context) (isServe bool) {
	err := s.inTransaction(ctx, "deferred", func(tx *sql.Tx) error { return tx.QueryRowContext(ctx, `SELECT is_serve FROM state`).Scan(&isServe) })
	return err == nil && isServe
}

// eachRow scans each row of a query into the same variables, and calls f.
func eachRow(ctx context.Context, tx *sql.Tx, into []any, f func(), query string, args ...any) error {
	rows, err := tx.QueryContext(ctx, query, args...)
	if err != nil {
		return err
	}
	defer rows.Close()

	for rows.Next() {
		if err := rows.Scan(into...); err != nil {
			return err
		}
		f()
	}
	return rows.Err()
}
