// Package ledger stores runs, locks and holds in one SQLite file that several consoles on a
// machine can share. It records only how far a run got; the managed systems remain the
// source of truth.
package ledger

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"ringside/backends/base/ownfile"
	"ringside/backends/base/retry"
)

// Ledger implements actions.Ledger.
type Ledger struct {
	path  string
	write *sql.DB  // a single connection, so writers queue here rather than on the file lock
	read  *sql.DB  // readers never wait for a writer (WAL)
	owned sync.Map // run ID → session of the local actor that started or adopted it

	upgraded string // set while opening
}

// Path returns the ledger's location: $XDG_STATE_HOME/ringside/ledger.db, or the same path
// under this account's ~/.local/state. It returns "" if there is no home directory. Values
// that sudo -E preserved from another user are ignored.
func Path(getenv func(string) string) string {
	state := getenv("XDG_STATE_HOME")
	kept := getenv("SUDO_UID") != "" && ownfile.Home(state) != state
	if !filepath.IsAbs(state) || kept { // the XDG specification ignores relative paths
		home := ownfile.Home(getenv("HOME"))
		if home == "" {
			home = getenv("USERPROFILE")
		}
		if home == "" {
			return ""
		}
		state = filepath.Join(home, ".local", "state")
	}
	return filepath.Join(state, "ringside", "ledger.db")
}

// Open opens the ledger, creating it if necessary. It rejects a damaged file, or one written
// by a newer version, with an error that says what to do.
func Open(ctx context.Context, path string) (*Ledger, error) {
	return asBroken(openFile(ctx, path, options{upgrade: true}))
}

// OpenCurrent is like Open, but rejects a ledger that it would have to migrate. It is for
// callers that cannot show the message of Upgraded.
func OpenCurrent(ctx context.Context, path string) (*Ledger, error) {
	return asBroken(openFile(ctx, path, options{}))
}

// OpenTemporary is like Open, for a file that is removed when the program ends. It never waits for the
// disk, where one sync can take many seconds while other programs write.
func OpenTemporary(ctx context.Context, path string) (*Ledger, error) {
	return asBroken(openFile(ctx, path, options{temporary: true}))
}

type options struct {
	upgrade   bool // migrate a ledger that an older version wrote
	temporary bool // a loss of power may damage it
}

func asBroken(l *Ledger, err error) (*Ledger, error) {
	if err != nil {
		return nil, broken{err}
	}
	return l, nil
}

func openFile(ctx context.Context, path string, o options) (*Ledger, error) {
	if path == "" {
		return nil, errors.New("ledger: no home directory; set XDG_STATE_HOME to a writable directory")
	}
	if err := prepare(path); err != nil {
		return nil, fmt.Errorf("ledger %s cannot be written: %w; fix the path or its owner, or set XDG_STATE_HOME to another directory", path, err)
	}
	l := &Ledger{path: path}
	syncing := "FULL"
	if o.temporary {
		syncing = "OFF"
	}
	l.write = openDB(dsn(path, "_txlock=immediate", "_pragma=synchronous("+syncing+")"))
	l.write.SetMaxOpenConns(1)
	l.read = openDB(dsn(path, "_pragma=query_only(1)"))
	l.read.SetMaxOpenConns(2)

	// Switching to WAL needs an exclusive lock and ignores the busy timeout, so consoles that
	// start simultaneously must retry. The migration itself may take longer than the busy
	// timeout if the ledger is large or the disk is slow.
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	retries, stop := context.WithTimeout(ctx, busy)
	defer stop()
	pause := retry.Backoff{Min: 5 * time.Millisecond, Max: 100 * time.Millisecond}
	var err error
	for {
		// Among the options, the driver would switch first, and sync for it.
		if _, err = l.write.ExecContext(ctx, "PRAGMA journal_mode = WAL"); err == nil {
			err = l.migrate(ctx, o.upgrade)
		}
		if !isBusy(err) || !pause.Wait(retries) {
			break
		}
	}
	if err != nil {
		return nil, errors.Join(l.wrap("open", err), l.Close())
	}
	return l, nil
}

// Close closes the database. Unfinished runs keep their locks.
func (l *Ledger) Close() error { return errors.Join(l.read.Close(), l.write.Close()) }

// busy is how long a writer waits for writers in other processes.
const busy = 5 * time.Second

// prepare creates the directory and the file, readable only by their owner. SQLite gives its
// auxiliary files the same mode as the main file.
func prepare(path string) error {
	dir := filepath.Dir(path)
	if err := ownfile.Dir(dir); err != nil {
		return err
	}
	f, err := ownfile.Append(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return errors.Join(os.Chmod(dir, 0o700), f.Chmod(0o600))
}

func dsn(path string, options ...string) string {
	path = filepath.ToSlash(path)
	if !strings.HasPrefix(path, "/") {
		path = "/" + path // C:/Users/… becomes file:///C:/Users/…
	}
	u := url.URL{Scheme: "file", Path: path}
	options = append(options, fmt.Sprintf("_pragma=busy_timeout(%d)", busy.Milliseconds()), "_pragma=foreign_keys(1)")
	return u.String() + "?" + strings.Join(options, "&")
}

// change runs f in a transaction that takes the write lock up front (BEGIN IMMEDIATE), so
// the data that f reads cannot change before it writes.
func (l *Ledger) change(ctx context.Context, f func(*sql.Tx) error) error {
	tx, err := l.write.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	if err := f(tx); err != nil {
		return errors.Join(err, ignoreDone(tx.Rollback()))
	}
	return tx.Commit()
}

func ignoreDone(err error) error {
	if errors.Is(err, sql.ErrTxDone) {
		return nil
	}
	return err
}
