package backup

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringside/actions"
)

type unwatched struct{ actions.Progress }

func (unwatched) Amount(int64, int64, string) {}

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
