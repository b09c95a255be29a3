package ssh

import (
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
)

var plainWord = lazyregexp.New(`^[\w./=:,@+-]+$`)

// Quote quotes words for a shell.
func Quote(words ...string) string {
	out := slices.Clone(words)
	for i, w := range words {
		if !plainWord.MatchString(w) {
			out[i] = "'" + strings.ReplaceAll(w, "'", `'\''`) + "'"
		}
	}
	return strings.Join(out, " ")
}
