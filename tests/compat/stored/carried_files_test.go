//go:build linux

package stored

import (
	"archive/tar"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"time"

	"ringside/backends/lab"
)

// The wiki has these files outside volumes.
const (
	wikiUpload   = "/app/uploads/photo.jpg"
	wikiSettings = "/etc/wiki.conf"
	wikiNotes    = "/app/notes.txt"  // 0.7 carries it for its time alone
	wikiKey      = "/app/secret.key" // its start wrote it, so 0.7 leaves it in the old container
)

const updateWiki = "containers recreate wiki --image team/app:2 --verify 10ms --keep 1d"

func wikiWithFiles(w *world) {
	engines(w)
	w.lab.Engine("e").Add(lab.ContainerSpec{Name: "wiki", Image: "team/app:1", Age: time.Hour})
	w.callEngine("POST", "/images/create?fromImage=team/app&tag=2", nil, nil)

	var wiki savedContainer
	w.callEngine("GET", "/containers/wiki/json", nil, &wiki)
	atStart := wiki.Created.Truncate(time.Second).Add(1500 * time.Millisecond)
	later := atStart.Add(30 * time.Minute)

	files := map[string]time.Time{wikiUpload: later, wikiSettings: later, wikiNotes: later, wikiKey: atStart}
	w.putFiles("wiki", files)
	w.trackedFiles = slices.Collect(maps.Keys(files))
}

// putFiles adds files with the given times to a container. The lab keeps no contents.
func (w *world) putFiles(container string, files map[string]time.Time) {
	const size = 2000

	for name, written := range files {
		var packed bytes.Buffer
		archive := tar.NewWriter(&packed)
		w.must(archive.WriteHeader(&tar.Header{Name: name[1:], Size: size, ModTime: written, Format: tar.FormatPAX}))
		_, err := archive.Write(make([]byte, size))
		w.must(err)
		w.must(archive.Close())

		if response, answer := w.requestEngine("PUT", "/containers/"+container+"/archive?path=/", &packed); response.StatusCode != http.StatusOK {
			w.t.Fatalf("copying %s into %s: %s: %s", name, container, response.Status, answer)
		}
	}
}

// statFiles returns the tracked files that a container has, with their times.
func (w *world) statFiles(container string) map[string]time.Time {
	files := map[string]time.Time{}
	for _, name := range w.trackedFiles {
		response, _ := w.requestEngine("HEAD", "/containers/"+container+"/archive?path="+name, nil)
		if response.StatusCode == http.StatusNotFound {
			continue
		}

		var stat struct{ Mtime time.Time }
		text, err := base64.StdEncoding.DecodeString(response.Header.Get("X-Docker-Container-Path-Stat"))
		w.must(err)
		w.must(json.Unmarshal(text, &stat))
		files[name] = stat.Mtime
	}
	return files
}

// wikiRuns reports whether the wiki runs an image, and has at least the given files.
func wikiRuns(tag string, files ...string) func(*world) bool {
	return func(w *world) bool {
		has := w.statFiles("wiki")
		for _, name := range files {
			if _, isThere := has[name]; !isThere {
				w.t.Logf("the wiki lacks %s", name)
				return false
			}
		}
		return container("name=wiki", "tag="+tag, "state=running")(w)
	}
}

var (
	isWikiAsBefore = wikiRuns("1", wikiUpload, wikiSettings, wikiNotes, wikiKey)
	isWikiUpdated  = wikiRuns("2", wikiUpload, wikiSettings, wikiNotes) // with all that the plan of 0.7 promised
)

// keepsOnlyCopy checks that the old container outlasts its day, since no other has its key.
func keepsOnlyCopy(w *world) {
	w.ageRuns(25 * time.Hour)
	r := w.succeed("", "containers recreate wiki --verify 10ms")
	if !isWikiUpdated(w) || countKept(w) != 1 {
		w.t.Fatalf("the next update: %+v, want the wiki with its files, and the old container", r)
	}

	if r := w.succeed("", "containers rollback wiki"); !isWikiAsBefore(w) {
		w.t.Errorf("the rollback: %+v, want tag 1 with all its files", r)
	}
}

// returnsToOldCopy checks that status tells of the files that only the old container has, and that a
// rollback brings them back.
func returnsToOldCopy(w *world) {
	if !wikiRuns("2", wikiUpload)(w) || !lists("status", "kind=kept")(w) {
		w.t.Errorf("got %v, want the updated wiki, and a row for its old container", w.rows("", "status"))
	}

	if r := w.succeed("", "containers rollback wiki"); !isWikiAsBefore(w) {
		w.t.Errorf("the rollback: %+v, want tag 1 with all its files", r)
	}
}
