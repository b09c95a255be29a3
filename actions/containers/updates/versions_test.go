package updates

import (
	"strings"
	"testing"
	"time"

	"ringside/backends/base/records"
	"ringside/backends/docker"
)

func TestNewerTagsHaveTheSameShape(t *testing.T) {
	tags := strings.Fields("latest 16 17 16.4 16.6 16.10 17.2 18.0-rc1 16.4-alpine 16.6-alpine 16.6-alpine3.20 16.6-alpine3.21 v1.2.3 v1.10.0 20240807")
	for own, want := range map[string]Versions{
		"16.4":            {Newer: "16.10", NewMajor: "17.2"},
		"16":              {NewMajor: "17"},
		"16.4-alpine":     {Newer: "16.6-alpine"},
		"16.4-alpine3.19": {Newer: "16.6-alpine3.21"},
		"v1.2.3":          {Newer: "v1.10.0"},
		"17.2":            {},
	} {
		if got := findVersions(own, tags); got != want {
			t.Errorf("%s: got %+v, want %+v", own, got, want)
		}
	}
}

func TestTagsAreListedOnceADay(t *testing.T) {
	t.Parallel()
	w, dir := newWorld(t), t.TempDir()
	results := w.Check(t.Context(), []*docker.Container{w.current(t, "a", "1.0")})
	wantNewer := func(want string) {
		t.Helper()
		if got := w.CheckVersions(t.Context(), results, dir)[0]; got != (Versions{Newer: want}) {
			t.Errorf("got %+v, want the tag %s", got, want)
		}
	}

	w.push("1.1", "", "linux/amd64")
	wantNewer("1.1")
	w.push("1.2", "", "linux/amd64")
	wantNewer("1.1")

	if err := records.Save(tagFile(dir, repository), tagList{At: time.Now().Add(-tagsLast)}); err != nil {
		t.Fatal(err)
	}
	wantNewer("1.2")
}
