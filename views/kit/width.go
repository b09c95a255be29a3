package kit

import (
	"sync/atomic"

	"github.com/charmbracelet/x/ansi"
)

var graphemes atomic.Bool

// SetGraphemes sets whether the terminal measures text by grapheme cluster (DEC mode 2027)
// or, as most do, by code point. The two differ for multi-code-point emoji. Bubble Tea lays
// out cells by the same rule, so the console must call this whenever Bubble Tea switches, on
// a tea.ModeReportMsg for mode 2027. Otherwise such emoji misalign the frame.
func SetGraphemes(on bool) { graphemes.Store(on) }

func method() ansi.Method {
	if graphemes.Load() {
		return ansi.GraphemeWidth
	}
	return ansi.WcWidth
}

// Width returns the display width of text, ignoring our own style sequences.
func Width(text string) int {
	if plain(text) {
		return len(text)
	}
	total := 0
	for i := 0; i < len(text); {
		n, w := unit(text[i:])
		i += n
		total += w
	}
	return total
}

// plain reports whether every byte of text is one column wide.
func plain(text string) bool {
	for i := range len(text) {
		if c := text[i]; c < 0x20 || c >= 0x7f {
			return false
		}
	}
	return true
}

// unit returns the length and width of the first indivisible piece of text. The text must
// not be empty. A style sequence is a unit of width zero.
func unit(text string) (bytes, columns int) {
	c := text[0]
	switch {
	case c == 0x1b:
		return sequence(text), 0
	case c < 0x20 || c == 0x7f:
		return 1, 0
	case c < 0x7f && (len(text) == 1 || text[1] < 0x80):
		return 1, 1
	}
	cluster, w := ansi.FirstGraphemeCluster(text, method())
	return max(1, len(cluster)), w
}

// sequence returns the length of the style sequence at the start of text, or 1 for a lone
// escape.
func sequence(text string) int {
	if len(text) < 2 || text[1] != '[' {
		return 1
	}
	for i := 2; i < len(text); i++ {
		if c := text[i]; c >= 0x40 && c <= 0x7e {
			return i + 1
		} else if c < 0x20 || c > 0x7e {
			return i
		}
	}
	return len(text)
}
