package updates

import (
	"strings"
	"testing"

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

func TestAllNumbersOfAShapeAreCompared(t *testing.T) {
	for _, tt := range []struct {
		own, tags string
		want      Versions
	}{
		{"2025-06-03", "2025-05-30 2025-10-12 2026-01-02", Versions{Newer: "2025-10-12", NewMajor: "2026-01-02"}},
		{"20240807", "20240101 20250101 20260101", Versions{NewMajor: "20260101"}},
		{"v8.9.0-ls99", "v8.9.0-ls98 v8.9.0-ls101", Versions{Newer: "v8.9.0-ls101"}},
		{"1.43.3.10861-07dfddaeb", "1.43.4.10903-e5521bd8c 1.43.4.10903-e5521bd8c-armhf", Versions{Newer: "1.43.4.10903-e5521bd8c"}},
		{"RELEASE.2025-04-22T22-12-26Z", "RELEASE.2025-09-07T16-13-09Z", Versions{Newer: "RELEASE.2025-09-07T16-13-09Z"}},
		{"4.6.7", "20.04.1 14.3.9 5.0.4 5.1.0", Versions{NewMajor: "5.1.0"}},
		{"5.1.0", "20.04.1 4.6.7", Versions{}},
		{"24.10", "25.04 26.04", Versions{NewMajor: "26.04"}},
		{"1.9", "10.0", Versions{NewMajor: "10.0"}},
		{"1.2-special", "1.2-special 1.3", Versions{NotCompared: true}},
		{"sha-07dfdda", "sha-e5521bd", Versions{NotCompared: true}},
		{"bookworm", "bookworm trixie", Versions{NotCompared: true}},
	} {
		if got := findVersions(tt.own, strings.Fields(tt.tags)); got != tt.want {
			t.Errorf("%s: got %+v, want %+v", tt.own, got, tt.want)
		}
	}
}

func TestATagIsSeenAsSoonAsItIsPushed(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	results := w.Check(t.Context(), []*docker.Container{w.current(t, "a", "1.0")})
	wantNewer := func(want string) {
		t.Helper()
		if got := w.CheckVersions(t.Context(), results)[0]; got != (Versions{Newer: want}) {
			t.Errorf("got %+v, want the tag %s", got, want)
		}
	}

	w.push("1.1", "", "linux/amd64")
	wantNewer("1.1")
	w.push("1.2", "", "linux/amd64")
	wantNewer("1.2")
}
