package backup

import (
	"archive/tar"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"ringside/actions"
	"ringside/backends/base/sanitize"
)

// verifyFiles reads an item's archives, and has SQLite check the databases that were copied under writes.
// It does so on this machine, since a second copy of all files could fill the server.
func verifyFiles(ctx context.Context, pr actions.Progress, from *folder, it Item) error {
	for _, name := range it.Files {
		if err := from.walk(name, pr, func(*tar.Header, io.Reader) error { return ctx.Err() }); err != nil {
			return err
		}
	}

	unpacked, err := beginDraft(from.dir, pr)
	if err != nil {
		return err
	}
	defer os.RemoveAll(unpacked.dir)

	for _, name := range it.Snapshots {
		err := from.walk(name, pr, func(file *tar.Header, content io.Reader) error {
			for i, embedded := range it.Embedded {
				ending, isOfIt := strings.CutPrefix(file.Name, embedded)
				if isOfIt && file.Typeflag == tar.TypeReg && slices.Contains(companions, ending) {
					return unpacked.write(fmt.Sprint(i, ending), func(w io.Writer) error { _, err := io.Copy(w, content); return err })
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}

	for i, embedded := range it.Embedded {
		if err := checkSQLite(ctx, filepath.Join(unpacked.dir, strconv.Itoa(i))); err != nil {
			return fmt.Errorf("%s is damaged: %w", sanitize.Line(withinVolume(embedded)), err)
		}
	}
	return ctx.Err()
}

// checkSQLite passes what it cannot judge: another kind of database, or one that needs the application's own functions.
func checkSQLite(ctx context.Context, file string) error {
	db, err := sql.Open("sqlite", file)
	if err != nil {
		return err
	}
	defer db.Close()

	var result string
	err = db.QueryRowContext(ctx, "PRAGMA quick_check(1)").Scan(&result)
	if failure, ok := errors.AsType[*sqlite.Error](err); ok && failure.Code()&0xff == sqlite3.SQLITE_CORRUPT {
		return err
	}
	if err == nil && result != "ok" {
		return errors.New(sanitize.Line(result))
	}
	return nil
}
