package build

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
)

func TestTemplateBase(t *testing.T) {
	t.Parallel()
	for text, want := range map[template]string{
		`{"image": "debian:12", "disk_image": "x"}`:  "debian:12",
		"source {\n  image  = \"debian:12\"\n}":      "debian:12",
		"{\"image\": \"{{user `base`}}\"}":           "",
		`[{"image": "debian"}, {"image": "alpine"}]`: "",
		"image = var.base\nimage = \"debian\"":       "",
	} {
		if got := text.base(); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func write(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(dir, name)
		os.MkdirAll(filepath.Dir(path), 0o700)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestStrippedPaths(t *testing.T) {
	t.Parallel()
	for made, want := range map[string]string{
		"out/disk":          filepath.Join("out", "disk") + " 5 2cf24dba5fb0",
		"out/disk tmp/disk": "turn off strip_path",
		"out/other":         "no such file",
	} {
		source := t.TempDir()
		write(t, source, map[string]string{"x.pkr.hcl": "strip_path = true", "in/disk": "input"})
		os.Chtimes(filepath.Join(source, "in/disk"), time.Time{}, time.Unix(1e9, 0))
		a, err := NewStore(&fleet.Fleet{}, t.TempDir(), nil).Begin(fleet.Build{Name: "x", Packer: source}, "1", nil)
		if err != nil {
			t.Fatal(err)
		}
		defer a.Close()
		_, dir, err := a.preparePacker(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for name := range strings.FieldsSeq(made) {
			write(t, dir, map[string]string{name: "hello", "packer-manifest.json": `{"builds": [{"files": [{"name": "disk", "size": 5}]}]}`})
		}
		if r, err := a.Result(t.Context()); !strings.Contains(fmt.Sprint(r, err), want) {
			t.Errorf("%s: %v, %v", made, r, err)
		}
	}
}
