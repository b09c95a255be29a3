package sandbox

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"ringside/backends/docker/compose"
)

// Unreadable is a mount that this account cannot copy.
type Unreadable struct {
	compose.Copy
	Err error
}

// FindUnreadable opens every file that the sandbox would copy.
func (r Recipe) FindUnreadable() (found []Unreadable) {
	if r.project == nil {
		return nil
	}

	copies := map[string]compose.Copy{}
	for _, m := range r.project.Members {
		for _, c := range m.Copies {
			if !c.Missing {
				copies[c.Source] = c
			}
		}
	}

	for _, source := range slices.Sorted(maps.Keys(copies)) {
		err := filepath.WalkDir(source, func(name string, entry fs.DirEntry, err error) error {
			if inner, mounted := copies[name]; mounted && name != source && !inner.File {
				return fs.SkipDir // it has its own turn
			}
			return tryToOpen(name, entry, err)
		})
		if err != nil {
			found = append(found, Unreadable{copies[source], err})
		}
	}
	return found
}

func tryToOpen(name string, entry fs.DirEntry, err error) error {
	if err != nil || !entry.Type().IsRegular() {
		return err
	}
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	return f.Close()
}

// StartEmpty makes the mounts of these directories start empty.
func (r Recipe) StartEmpty(sources []string) {
	if r.project == nil {
		return
	}
	for _, m := range r.project.Members {
		for i, c := range m.Copies {
			m.Copies[i].Missing = c.Missing || slices.Contains(sources, c.Source)
		}
	}
}
