package carryover

import (
	"archive/tar"
	"fmt"
	"path"
	"testing"
	"time"

	"ringside/backends/docker"
	"ringside/backends/docker/layer"
)

func TestSessionsAndCachesAreNoData(t *testing.T) {
	for name, want := range map[string]bool{
		"/app/storage/framework/sessions/a1":              true,
		"/app/data/flask_session/a1":                      true,
		"/app/data/sess_a1":                               true,
		"/app/http_cache.sqlite-wal":                      true,
		"/app/sessions.db":                                true,
		"/root/.pki/nssdb/cert9.db":                       true,
		"/app/uploads/.gitkeep":                           true,
		"/app/uploads/sessions/keynote.pdf":               false,
		"/app/data/therapy-sessions/1.txt":                false,
		"/app/geocache.db":                                false,
		"/app/db.sqlite3":                                 false,
		"/app/data/events.log":                            false,
		"/app/storage/debugbar/a.json":                    true,
		"/src/documents/__pycache__/views.cpython-39.pyc": true,
		"/app/celerybeat-schedule":                        true,
		"/tmp/prometheus/counter_7.db":                    true,
		"/app/data/counter.db":                            false,
	} {
		if got := isDisposable(name); got != want {
			t.Errorf("%s is disposable: %t, want %t", name, got, want)
		}
	}
}

// filesOf selects files that a container has added to its image's /app.
func filesOf(t *testing.T, names ...string) layer.Files {
	left := docker.Left{Changes: []docker.Change{{Path: "/app"}}}
	for _, name := range names {
		for ; name != "/app"; name = path.Dir(name) {
			left.Changes = append(left.Changes, docker.Change{Path: name, Added: true})
		}
	}
	files, err := layer.Select(left, func(string) bool { return true })
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestOnlyTheFirstStartExplainsAFile(t *testing.T) {
	created := time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC)
	old := created.Add(-time.Hour)
	starting := created.Add(5 * time.Second)
	later := created.Add(time.Minute)

	for _, c := range []struct {
		what, name        string
		file, dir, others time.Time // of itself, of /app/data, and of all other directories
		want              bool
	}{
		{"made by the start", "/app/data/a", starting, later, later, true},
		{"written later", "/app/data/a", later, starting, starting, false},
		{"unpacked by the start", "/app/data/a", old, old, later, true},
		{"copied in with its old time", "/app/data/a", old, later, starting, false},
		{"unpacked later with its directory", "/app/data/album/a", old, later, old, false},
		{"copied in beside the code", "/app/a.db", old, old, later, false},
		{"of an unread directory", "/app/a.db", old, old, time.Time{}, false},
		{"without a time", "/app/data/a", time.Unix(0, 0), starting, starting, false},
		{"touched by a reader", "/app/data/a.db-shm", later, later, later, true},
	} {
		headers := map[string]*tar.Header{c.name: {ModTime: c.file, Size: 1}, "/app/data": {ModTime: c.dir}}
		start := firstStart{
			created:         created,
			end:             created.Add(10 * time.Second),
			files:           filesOf(t, c.name),
			headerOf:        func(name string) *tar.Header { return headers[name] },
			timeOfDirectory: func(string) time.Time { return c.others },
		}
		if got := start.explains(c.name); got != c.want {
			t.Errorf("a file %s is the start's: %t, want %t", c.what, got, c.want)
		}
	}
}

func TestNoVolumeIsProposedOverCode(t *testing.T) {
	found := Data{
		Files: filesOf(t, "/app/db.sqlite3", "/app/db.sqlite3-wal", "/app/instance/a.db", "/app/public/uploads/2026/a.jpg"),
		rule:  Rule{Databases: []string{"/app/db.sqlite3", "/app/instance/a.db"}, Extra: []string{"/app", "/app/instance"}},
	}
	const want = "[{/app/db.sqlite3 [/app/db.sqlite3 /app/db.sqlite3-wal] true 0 0} {/app/instance [] true 0 0} {/app/public/uploads [] false 0 0}]"
	if got := fmt.Sprint(found.ListPlaces()); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAVolumeGoesBelowADirectoryWithTheImagesCode(t *testing.T) {
	const upload = "/app/documents/incoming/2027/a.pdf"
	for hasCode, want := range map[bool]string{false: "/app/documents", true: "/app/documents/incoming"} {
		if got := (Data{hasCode: map[string]bool{"/app/documents": hasCode}}).findDirectory(upload); got != want {
			t.Errorf("with code: %t; got %s, want %s", hasCode, got, want)
		}
	}
}
