package ledger

import (
	"context"
	"database/sql"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// oldLedger returns a ledger of schema 3 with one hold, which is still in the write-ahead log.
func oldLedger(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "ledger.db")
	db, err := sql.Open("sqlite", dsn(path, "_pragma=journal_mode(WAL)"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	if _, err := db.Exec(strings.Join(migrations[:3], "") + `PRAGMA user_version = 3;
		INSERT INTO holds VALUES ('host/a', '{"kind":"host","name":"a"}', 'ops', 'new disk', 1, 0)`); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestCopyBeforeMigration(t *testing.T) {
	t.Parallel()
	path := oldLedger(t)
	said := open(t, path).Upgraded()
	copies, _ := filepath.Glob(path + ".*")
	if len(copies) != 1 || !strings.HasSuffix(said, " "+copies[0]) {
		t.Fatalf("%q, with the copies %q", said, copies)
	}
	if info, err := os.Stat(copies[0]); err != nil || info.Mode().Perm()&0o077 != 0 {
		t.Errorf("others can read the copy: %v %v", info, err)
	}
	db, err := sql.Open("sqlite", copies[0])
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	var schema int
	var why string
	if err := db.QueryRow("SELECT user_version, why FROM pragma_user_version, holds").Scan(&schema, &why); err != nil || schema != 3 || why != "new disk" {
		t.Errorf("the copy has schema %d and the hold %q: %v", schema, why, err)
	}
	for _, path := range []string{path, filepath.Join(t.TempDir(), "new.db")} {
		if said := open(t, path).Upgraded(); said != "" {
			t.Errorf("nothing was migrated, but: %s", said)
		}
	}
}

func TestFailedCopyBlocksNothing(t *testing.T) {
	t.Parallel()
	path := oldLedger(t)
	if err := os.MkdirAll(filepath.Join(path+".partial", "in the way"), 0o700); err != nil {
		t.Fatal(err)
	}
	l := open(t, path)
	if holds, err := l.Holds(t.Context()); err != nil || len(holds) != 1 || !strings.Contains(l.Upgraded(), "without a copy") {
		t.Errorf("%q, holds %v: %v", l.Upgraded(), holds, err)
	}
}

func TestFailedMigrationLeavesNoCopy(t *testing.T) {
	t.Parallel()
	path := oldLedger(t)
	db := openDB(dsn(path))
	defer db.Close()
	if _, err := db.Exec("CREATE TABLE acks (x)"); err != nil { // in the way of schema 7
		t.Fatal(err)
	}
	_, err := Open(t.Context(), path)
	if copies, _ := filepath.Glob(path + ".*"); err == nil || len(copies) > 0 {
		t.Errorf("%v, with the copies %q", err, copies)
	}
	if v, err := version(db.QueryRow("PRAGMA user_version")); err != nil || v != 3 {
		t.Errorf("schema %d: %v", v, err)
	}
}

// The disk has room for the copy or the migration, but not for both.
func TestCopyGivesWayToMigration(t *testing.T) {
	t.Parallel()
	l := &Ledger{path: oldLedger(t)}
	err := l.withCopy(t.Context(), func(_ context.Context, before func(int)) error {
		before(3)
		if copies, _ := filepath.Glob(l.path + ".*"); len(copies) > 0 {
			return errors.New("no room")
		}
		return nil
	})
	if err != nil || !strings.Contains(l.Upgraded(), "without a copy: no room") {
		t.Errorf("%q: %v", l.Upgraded(), err)
	}
}
