package ledger

import (
	"database/sql"
	"fmt"
	"path/filepath"
	"testing"
)

// TestOldLedgers opens and uses a ledger from every earlier schema version.
func TestOldLedgers(t *testing.T) {
	for version := 1; version < len(migrations); version++ {
		t.Run(fmt.Sprint(version), func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "ledger.db")
			db, err := sql.Open("sqlite", path)
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range migrations[:version] {
				if _, err := db.Exec(m); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := db.Exec(fmt.Sprintf("PRAGMA user_version = %d", version)); err != nil {
				t.Fatal(err)
			}
			db.Close()
			l, run := open(t, path), record("remove tokyo-1/web", 2, web)
			if err := l.Begin(t.Context(), run); err != nil {
				t.Fatal(err)
			}
			for _, log := range []string{"first", "second"} { // a resumed step saves it again
				if err := l.SaveLog(t.Context(), run.ID, 1, []string{log}); err != nil {
					t.Fatal(err)
				}
			}
			got, err := l.Run(t.Context(), run.ID)
			if err != nil || len(got.Steps) != 2 || got.Steps[0].Log != nil || fmt.Sprint(got.Steps[1].Log) != "[second]" {
				t.Errorf("%+v %v", got.Steps, err)
			}
		})
	}
}
