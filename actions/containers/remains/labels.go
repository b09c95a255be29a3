package remains

import (
	"path"
	"strconv"
	"strings"

	"ringside/backends/docker"
)

// Labels with the paths that a successor always gets, and never gets.
const (
	labelCarry = "ringside.update.carry"
	labelLeave = "ringside.update.leave"
)

// pathLabels is what those say. A directory stands for all that is in it, and the deepest match decides.
type pathLabels struct{ carry, leave, invalid []string }

func labelsOf(c *docker.Container) (l pathLabels) {
	l.carry = l.parse(c.Labels[labelCarry])
	l.leave = l.parse(c.Labels[labelLeave])
	return l
}

func (l *pathLabels) parse(text string) (patterns []string) {
	for _, pattern := range strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == '\n' }) {
		pattern = strings.TrimSpace(pattern)
		_, malformed := path.Match(pattern, "")
		switch {
		case pattern == "":
		case malformed != nil, !path.IsAbs(pattern), strings.Contains(pattern, " /"):
			l.invalid = append(l.invalid, strconv.Quote(pattern))
		default:
			patterns = append(patterns, path.Clean(pattern))
		}
	}
	return patterns
}

// matchLength returns how much of a path the patterns match, or 0.
func matchLength(patterns []string, name string) int {
	for ; ; name = path.Dir(name) {
		for _, pattern := range patterns {
			if matches, _ := path.Match(pattern, name); matches {
				return len(name)
			}
		}
		if name == path.Dir(name) {
			return 0
		}
	}
}

func (l pathLabels) carries(name string) bool {
	return matchLength(l.carry, name) >= max(1, matchLength(l.leave, name))
}

// wants reports whether a successor gets a file, unless a start wrote it.
func (l pathLabels) wants(name string) bool {
	return l.carries(name) || (matchLength(l.leave, name) == 0 && isWorthHandingOver(name))
}
