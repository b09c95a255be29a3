package fleet

import (
	"os"
	"path/filepath"
	"slices"

	"ringside/backends/base/ownfile"
)

// maxNeighbours bounds the search of ServicesBeside.
const maxNeighbours = 50

// ServicesBeside returns the services of the other configurations in a configuration's directory.
func ServicesBeside(config string) (found []Service) {
	entries, _ := os.ReadDir(filepath.Dir(config)) // then there are none
	entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool {
		return e.Name() == filepath.Base(config) || !slices.Contains([]string{".yaml", ".yml"}, filepath.Ext(e.Name()))
	})

	for _, e := range entries[:min(len(entries), maxNeighbours)] {
		file := filepath.Join(filepath.Dir(config), e.Name())
		text, err := ownfile.Read(file)
		if err != nil {
			continue
		}
		if f, err := parseWith(&decoder{isForeign: true}, file, text); err == nil { // most are no configuration
			found = append(found, f.Services...)
		}
	}
	return found
}

// MayCopy reports whether a service in one environment may be a copy of a service in the other.
func MayCopy(environment, original string) bool {
	if environment == "" {
		return IsProduction(original)
	}
	return !IsProduction(environment) && !SameEnvironment(environment, original)
}
