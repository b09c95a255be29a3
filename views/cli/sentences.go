package cli

import (
	"fmt"
	"io"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/secrets"
	"ringside/views/kit"
)

// Sayf is Printf for whole lines of prose: a terminal breaks them only between words.
func (w *Output) Sayf(format string, args ...any) { w.SayTof(w.Out, format, args...) }

// SayTof is Sayf for either stream.
func (w *Output) SayTof(stream io.Writer, format string, args ...any) {
	fmt.Fprint(stream, w.keepWordsWhole(stream, fmt.Sprintf(format, args...)))
}

// tell writes a line of prose to stderr.
func (w *Output) tell(line string) { fmt.Fprintln(w.Err, w.keepWordsWhole(w.Err, line)) }

func (w *Output) keepWordsWhole(stream any, text string) string {
	width := w.widthOf(stream)
	if width == 0 {
		return text
	}

	lines := strings.Split(secrets.Mask(text), "\n") // a secret with padding in it would not be recognised
	for i, line := range lines {
		lines[i] = padToEdge(line, width)
	}
	return strings.Join(lines, "\n")
}

// spacedWord matches a word and the spaces before it. A shell's quoted argument is one word.
var spacedWord = lazyregexp.New(`( *)((?:[^ '"=]*=)?(?:'[^']*'|"[^"]*"|\\')+[^ ]*|[^ ]+)`)

// padToEdge moves each word that would cross the terminal's edge to the next row. It uses spaces,
// because a newline would cut a command that is copied from the line in two, and the first half
// might run without its --dry-run.
func padToEdge(line string, width int) string {
	if kit.Width(line) <= width {
		return line
	}
	indent := len(line) - len(strings.TrimLeft(line, " ")) + 2

	var out strings.Builder
	column := 0
	for _, found := range spacedWord.FindAllStringSubmatch(line, -1) {
		spaces, word := len(found[1]), found[2]
		length := kit.Width(word)

		crossesEdge := column+spaces+length > width
		if crossesEdge && indent+length <= width {
			spaces = width - column + indent
		}
		out.WriteString(strings.Repeat(" ", spaces) + word)
		column = (column+spaces+length-1)%width + 1
	}
	return out.String()
}
