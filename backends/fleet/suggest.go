package fleet

import (
	"fmt"
	"iter"
	"strings"

	"ringside/backends/base/match"
)

// DidYouMean returns ` (did you mean "address"?)`, or "" if no known word is close to word.
func DidYouMean(word string, known iter.Seq[string]) string {
	if s := nearest(word, known); s != "" {
		return fmt.Sprintf(" (did you mean %q?)", s)
	}
	return ""
}

// nearest returns the closest known word, allowing one edit per three characters.
func nearest(word string, known iter.Seq[string]) string {
	if len(word) > 64 {
		return ""
	}
	w := []rune(strings.ToLower(word))
	best, limit := "", max(1, len(w)/3)
	for k := range known {
		r := []rune(strings.ToLower(k))
		if len(r) > len(w)+limit || len(w) > len(r)+limit {
			continue
		}
		d := match.Edits(w, r)
		if d < limit || d == limit && (best == "" || k < best) {
			best, limit = k, d
		}
	}
	return best
}
