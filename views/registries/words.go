package registries

import (
	"fmt"
	"strings"

	"ringside/views/kit"
)

// signCell renders the sign followed by text. Healthy cells are unstyled.
func signCell(t *kit.Theme, s sign, text string) kit.Cell {
	glyph, style := s.Look(t)
	if s == good {
		style = ""
	}
	return kit.Cell{Text: glyph + " " + text, Style: style}
}

// short abbreviates a digest for display, without its algorithm.
func short(digest string) string {
	if i := strings.IndexByte(digest, ':'); i >= 0 {
		digest = digest[i+1:]
	}
	return digest[:min(len(digest), 7)]
}

// A tally is the number of items in one state.
type tally struct {
	sign sign
	n    int
	word string
}

// tallies formats the nonzero counts and the total.
func tallies(t *kit.Theme, total int, list []tally) string {
	var parts []string
	for _, c := range list {
		if c.n > 0 {
			glyph, style := c.sign.Look(t)
			parts = append(parts, style.Paint(glyph)+fmt.Sprintf(" %d %s", c.n, c.word))
		}
	}
	if parts == nil {
		return t.Dim.Paint("none")
	}
	return strings.Join(parts, " "+t.Glyph.Bullet+" ") + t.Dim.Paint(fmt.Sprintf(" of %d", total))
}
