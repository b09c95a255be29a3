package databases

import (
	"bytes"
	"path"
	"slices"
)

// SQLite has no server, so it is known by its files.

// SQLiteHeader begins the file of a database, followed by a zero byte.
const SQLiteHeader = "SQLite format 3"

// SQLiteLogs end the names of the files that SQLite keeps beside a database.
var SQLiteLogs = []string{"-wal", "-shm", "-journal"}

// IsSQLite reports whether a file that begins with head is a database.
func IsSQLite(head []byte) bool { return bytes.HasPrefix(head, []byte(SQLiteHeader+"\x00")) }

// HasSQLiteName reports whether a file is named as such a database usually is.
func HasSQLiteName(file string) bool {
	return slices.Contains([]string{".db", ".sqlite", ".sqlite3"}, path.Ext(file))
}

// FindSQLite is a shell function that prints the files with such a name, or with a write-ahead log. It takes a
// directory and options of find.
const FindSQLite = `find_sqlite() {
	find "$@" -type f \( -name '*.db' -o -name '*.sqlite' -o -name '*.sqlite3' -o -name '*-wal' \) | while IFS= read -r file; do
		case $file in *.db-wal | *.sqlite-wal | *.sqlite3-wal) continue ;; esac
		[ ! -f "${file%-wal}" ] || printf '%s\n' "${file%-wal}"
	done
}
`
