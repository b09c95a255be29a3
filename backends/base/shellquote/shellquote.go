// Package shellquote quotes words for a POSIX shell.
package shellquote

import (
	"strings"

	"ringside/backends/base/lazyregexp"
)

// plainWord does not begin with "=", which zsh expands.
var plainWord = lazyregexp.New(`^[\w./:,@+-][\w./=:,@+-]*$`)

// Join returns words as they are typed into a shell, with quotes only where they are needed.
func Join(words ...string) string {
	typed := make([]string, len(words))
	for i, word := range words {
		if !plainWord.MatchString(word) {
			word = Quote(word)
		}
		typed[i] = word
	}
	return strings.Join(typed, " ")
}

// Quote puts a word in single quotes, whether it needs them or not.
func Quote(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }
