package carryover

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"ringside/backends/docker"
	"ringside/backends/docker/layer"
)

// disposable matches files that programs can recreate.
var disposable = regexp.MustCompile(`^/(tmp|run|dev|proc|sys|var/(tmp|run|lock|log|cache))(/|$)|/(\.cache|__pycache__|logs?)/|\.(pid|log|pyc|sock|lock)$`)

// places returns the paths where a container has written data, sorted by file count,
// largest first. more reports whether it also wrote disposable files.
func places(left docker.Left) (where []string, more bool) {
	added, parent := map[string]bool{}, map[string]bool{}
	for _, c := range left.Changes {
		parent[path.Dir(c.Path)] = true
		added[c.Path] = c.Added
	}
	count := map[string]int{}
	for _, c := range left.Changes {
		switch {
		case parent[c.Path] || slices.Contains(left.Mounts, c.Path):
		case disposable.MatchString(c.Path):
			more = true
		default:
			count[layer.Top(c.Path, added)]++
		}
	}
	// Group sibling files under their directory.
	beside := map[string][]string{}
	for p := range count {
		beside[path.Dir(p)] = append(beside[path.Dir(p)], p)
	}
	for dir, all := range beside {
		if len(all) > 1 && dir != "/" {
			for _, p := range all {
				count[dir] += count[p]
				delete(count, p)
			}
		}
	}
	for p := range count {
		where = append(where, p)
	}
	slices.SortFunc(where, func(a, b string) int {
		if d := count[b] - count[a]; d != 0 {
			return d
		}
		return strings.Compare(a, b)
	})
	return where, more
}
