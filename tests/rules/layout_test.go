package rules

import (
	"io/fs"
	"os"
	"path"
	"strings"
	"testing"
)

// foldersInTrees returns the folders that a page's trees name. A line of a tree begins with names that
// end in a slash, two spaces deeper than their parent.
func foldersInTrees(page string) map[string]bool {
	folders := map[string]bool{}
	latest := map[int]string{} // by indentation
	for line := range strings.Lines(page) {
		indent := len(line) - len(strings.TrimLeft(line, " "))
		for _, word := range strings.Fields(line) {
			if !strings.HasSuffix(word, "/") {
				break
			}
			latest[indent] = path.Join(latest[indent-2], word)
			for folder := latest[indent]; folder != "." && folder != "/"; folder = path.Dir(folder) {
				folders[folder] = true
			}
		}
	}
	return folders
}

func TestArchitectureNamesEveryFolder(t *testing.T) {
	page, err := os.ReadFile(root + "docs/development/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	named := foldersInTrees(string(page))

	for _, layer := range []string{"actions", "backends", "views", "tests"} {
		err := fs.WalkDir(repository, layer, func(folder string, d fs.DirEntry, err error) error {
			switch {
			case err != nil || !d.IsDir():
				return err
			case d.Name() == "testdata", d.Name() == "__pycache__":
				return fs.SkipDir
			case !named[folder]:
				t.Errorf("docs/development/architecture.md does not name %s", folder)
			}
			delete(named, folder)
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}

	for folder := range named {
		t.Errorf("docs/development/architecture.md names %s, which does not exist", folder)
	}
}
