package backup

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"ringside/actions"
)

type unwatched struct{ actions.Progress }

func (unwatched) Amount(int64, int64, string) {}
func (unwatched) Log(string, ...any)          {}

func writeBackup(t *testing.T) (dir string) {
	dir = filepath.Join(t.TempDir(), "shop")
	d, err := beginDraft(dir, unwatched{})
	if err == nil {
		err = d.write("uploads.tar", func(w io.Writer) error { _, err := io.WriteString(w, "some uploads"); return err })
	}
	if _, early := os.Stat(dir); err != nil || early == nil {
		t.Fatalf("an unfinished backup has its name, or failed: %v", err)
	}
	if err := d.finish(Manifest{Items: []Item{{Files: []string{"uploads.tar"}}}}, dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestAnyDamageIsFound(t *testing.T) {
	check := func(dir string) error {
		f, err := openFolder(dir)
		if err != nil {
			return err
		}
		return f.check(t.Context(), unwatched{})
	}
	if err := check(writeBackup(t)); err != nil {
		t.Fatal(err)
	}

	for _, file := range []string{"uploads.tar", manifestFile, sumsFile} {
		for how, damage := range map[string]func(string) error{"removed": os.Remove, "cut": func(name string) error { return os.Truncate(name, 5) }} {
			dir := writeBackup(t)
			if err := damage(filepath.Join(dir, file)); err != nil {
				t.Fatal(err)
			}
			if err := check(dir); err == nil || !strings.Contains(err.Error(), file) {
				t.Errorf("%s was %s, and the check says: %v", file, how, err)
			}
		}
	}
}

func TestGitIgnoresABackup(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("needs git")
	}
	checkout := filepath.Dir(writeBackup(t))
	for _, args := range [][]string{{"init", "-q"}, {"status", "--porcelain"}} {
		if out, err := exec.Command("git", append([]string{"-C", checkout}, args...)...).Output(); err != nil || len(out) > 0 {
			t.Errorf("git %s: %v %s; want nothing", args, err, out)
		}
	}
}

// A manifest that passes the checks names only files that the backup has.
func FuzzManifest(f *testing.F) {
	for _, item := range []string{`"files":["uploads.tar"]`, `"files":["../uploads.tar"]`, `"files":[]`, `"kind":"postgres","files":["uploads.tar"],"catalog":{"databases":[{}]}`,
		`"snapshots":["uploads.tar"],"embedded":["../x"],"roles":"/etc/passwd"`} {
		f.Add(`{"format":2,"items":[{` + item + `}]}`)
	}

	f.Fuzz(func(t *testing.T, manifest string) {
		dir, sums := filepath.Join(t.TempDir(), "shop"), ""
		write := func(name, text string) {
			if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600)); err != nil {
				t.Fatal(err)
			}
			sums += fmt.Sprintf("%x  %s\n", sha256.Sum256([]byte(text)), name)
		}
		write("uploads.tar", "inside")
		write("../uploads.tar", "outside")
		write(manifestFile, manifest)
		write(sumsFile, sums)

		opened, err := openFolder(dir)
		if err != nil || opened.check(t.Context(), unwatched{}) != nil {
			return
		}
		for _, it := range opened.Items {
			for _, name := range it.allFiles() {
				if name != "uploads.tar" && name != manifestFile {
					t.Errorf("a restore would read %q", name)
				}
			}
		}
	})
}
