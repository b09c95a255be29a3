package proxyconf

import (
	"strings"

	"ringside/backends/base/lazyregexp"
)

var lineWord = lazyregexp.New(`#.*|"(?:\\.|[^"\\])*"|'[^']*'|\S+`)

// SplitLines returns the words of each line of a configuration, without quotes and comments.
func SplitLines(text string) (lines [][]string) {
	for line := range strings.Lines(strings.NewReplacer("\\\r\n", " ", "\\\n", " ").Replace(text)) {
		var words []string
		for _, w := range lineWord.FindAllString(line, -1) {
			if w[0] != '#' {
				words = append(words, strings.Trim(w, `"'`))
			}
		}
		if words != nil {
			lines = append(lines, words)
		}
	}
	return lines
}
