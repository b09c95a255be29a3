package ledger

import (
	"errors"
	"fmt"

	"ringside/actions"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"
)

// newerError reports a schema version newer than this program supports.
type newerError int

func (v newerError) Error() string {
	return fmt.Sprintf("it was written by a newer ringside (schema %d, this version supports %d): upgrade ringside, or set XDG_STATE_HOME to another directory",
		int(v), len(migrations))
}

// remedies maps SQLite primary result codes (https://www.sqlite.org/rescode.html) to suggested
// fixes.
var remedies = map[int]string{
	sqlite3.SQLITE_BUSY:     "locked by another console; retry",
	sqlite3.SQLITE_IOERR:    "disk error: check free space and the kernel log",
	sqlite3.SQLITE_READONLY: "not writable: check its owner and mode",
	sqlite3.SQLITE_CANTOPEN: "cannot open it: check the directory's owner, mode and free space",
	sqlite3.SQLITE_PERM:     "cannot open it: check its owner and mode",
}

// wrap adds the file path and a suggested fix to err.
func (l *Ledger) wrap(doing string, err error) error {
	if err == nil || errors.As(err, new(actions.TakenOver)) {
		return err
	}
	code := code(err)
	if code == sqlite3.SQLITE_CORRUPT || code == sqlite3.SQLITE_NOTADB {
		return broken{fmt.Errorf("ledger %s is damaged (%w): quit every ringside, move the file away with its -wal and -shm files (mv %[1]s %[1]s.damaged), and start again; its history stays in the moved file", l.path, err)}
	}
	if isDiskFull(err) {
		return broken{fmt.Errorf("ledger %s: %s: %w", l.path, doing, diskFull{err})}
	}
	if a, ok := remedies[code]; ok {
		return broken{fmt.Errorf("ledger %s: %s: %w; %s", l.path, doing, err, a)}
	}
	return fmt.Errorf("ledger %s: %s: %w", l.path, doing, err)
}

// isDiskFull includes a failure to enlarge the -shm file, which is how opening a ledger fails on a full disk.
func isDiskFull(err error) bool {
	e, isSQLite := errors.AsType[*sqlite.Error](err)
	return isSQLite && (code(err) == sqlite3.SQLITE_FULL || e.Code() == sqlite3.SQLITE_IOERR_SHMSIZE)
}

// diskFull replaces SQLite's words, such as "disk I/O error (4874)".
type diskFull struct{ cause error }

func (d diskFull) Error() string {
	return "the disk is full on this machine: free some space there and try again"
}
func (d diskFull) Unwrap() error { return d.cause }

// broken marks an error caused by the ledger file, its disk, or a lock that another process
// holds on the file.
type broken struct{ error }

func (b broken) Unwrap() error        { return b.error }
func (b broken) Is(target error) bool { return target == actions.ErrBrokenLedger }

func isBusy(err error) bool { return code(err) == sqlite3.SQLITE_BUSY }

// code returns the primary result code of an SQLite error, or 0 for other errors.
func code(err error) int {
	var e *sqlite.Error
	if errors.As(err, &e) {
		return e.Code() & 0xff
	}
	return 0
}
