package docker

import (
	"archive/tar"
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/moby/moby/api/types/mount"
)

func TestInherit(t *testing.T) {
	t.Parallel()
	s := Spec{Files: []File{{Target: "/copy"}}}
	s.Host.Binds = []string{"/srv:/bound"}
	s.Host.Mounts = []mount.Mount{{Type: "volume", Target: "/unnamed/"}, {Type: "volume", Target: "/named", Source: "data"}, {Type: "volume", Target: "/copy"}}
	want := map[string]string{"/unnamed": "old", "/declared": "old", "/named": "data", "/bound": "/srv", "/copy": "", "/dropped": ""}

	volumes := map[string]string{}
	for at := range want {
		volumes[at] = "old"
	}
	s.Inherit(volumes, []string{"/declared/", "/bound", "/copy"})
	for at, source := range want {
		if got, _ := s.SourceAt(at); got != source {
			t.Errorf("%s comes from %q, want %q", at, got, source)
		}
	}
}

func TestFindDatabase(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, content, want string
		unknown             bool
	}{
		{"data/deep/app", "SQLite format 3\x00....", "SQLite", false},
		{"data/pgdata/PG_VERSION", "16", "PostgreSQL", false},
		{"data/Thumbs.db", "a picture", "", false},
		{"data/film", strings.Repeat("x", 9000), "", true},
	} {
		var b bytes.Buffer
		w := tar.NewWriter(&b)
		_ = w.WriteHeader(&tar.Header{Name: c.name, Size: int64(len(c.content))})
		_, _ = io.WriteString(w, c.content)
		_ = w.Close()
		if got, err := findDatabase(&io.LimitedReader{R: &b, N: 4096}); got != c.want || (err != nil) != c.unknown {
			t.Errorf("%s: got %q, %v; want %q", c.name, got, err, c.want)
		}
	}
}
