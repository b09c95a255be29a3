package sandbox

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"ringside/backends/base/databases"
	"ringside/backends/build"
	"ringside/backends/docker/compose"
)

// Labels with the checksums of what a container was made from. They are the same in every checkout.
const (
	labelSettings = Label + ".settings"
	labelSources  = Label + ".sources" // of its build
	labelFiles    = Label + ".files"   // that are copied in for it
)

// definitions has those labels for each container of a recipe, by its name.
type definitions map[string]map[string]string

// prepareDefinitions reads the settings before a plan changes them, and the files only once they are needed.
func (r *Recipe) prepareDefinitions(template string) {
	r.dir, _ = filepath.Abs(template)
	if info, err := os.Stat(r.dir); err != nil || !info.IsDir() {
		r.dir = filepath.Dir(r.dir)
	}
	written := r.dir
	if resolved, err := filepath.EvalSymlinks(r.dir); err == nil {
		r.dir = resolved
	}
	anywhere := strings.NewReplacer(written+"/", "./", r.dir+"/", "./")

	all := definitions{}
	members := slices.Clone(r.project.Members)
	for i, m := range members {
		members[i].Copies = slices.Clone(m.Copies)
		settings, _ := json.Marshal([]any{m.Spec, m.After, m.Supply.Image}) // these types cannot fail
		all[m.Name] = map[string]string{labelSettings: checksum(anywhere.Replace(string(settings)))}
	}

	r.definitions = sync.OnceValue(func() definitions {
		for _, m := range members {
			all[m.Name][labelFiles] = sumCopies(m)
			all[m.Name][labelSources] = ""
			if m.Supply.Build != nil {
				all[m.Name][labelSources], _ = build.SumSources(*m.Supply.Build) // a URL counts as unchanged
			}
		}
		return all
	})
}

func checksum(text string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(text))) }

func isDatabase(m compose.Member) bool { return databases.IsImage(m.Supply.Image) }

// holdsDatabase reports whether a copy is a database server's own directory. It is filled only once.
func holdsDatabase(m compose.Member, c compose.Copy) bool {
	return isDatabase(m) && !c.File && !c.ReadOnly && !strings.HasPrefix(c.Target, "/etc/")
}

func sumCopies(m compose.Member) string {
	var text strings.Builder
	for _, c := range m.Copies {
		fmt.Fprintln(&text, c.Target, c.ReadOnly)
		if holdsDatabase(m, c) {
			continue
		}
		sums := sumTree(c.Source, nil)
		for _, name := range slices.Sorted(maps.Keys(sums)) {
			fmt.Fprintln(&text, name, sums[name])
		}
	}
	return checksum(text.String())
}

// sumTree identifies the files below root by their relative paths. A single file is ".".
func sumTree(root string, except []string) map[string]string {
	sums := map[string]string{}
	_ = filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error { // the copy reports what is unreadable
		switch {
		case err != nil:
		case d.IsDir() && (d.Name() == ".git" || slices.Contains(except, name)):
			return fs.SkipDir
		case d.Type().IsRegular() || d.Type() == fs.ModeSymlink:
			rel, _ := filepath.Rel(root, name) // it is below root
			sums[filepath.ToSlash(rel)] = build.SumEntry(name)
		}
		return nil
	})
	return sums
}
