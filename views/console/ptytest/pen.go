package ptytest

import (
	"fmt"

	"github.com/charmbracelet/x/ansi"
)

// cell is one column of a line. Its text is "" in the right half of a wide character.
type cell struct {
	text string
	pen
}

// pen is the style of a cell.
type pen struct {
	ink, back                string // "#rrggbb"; "" is the terminal's default
	bold, underline, reverse bool
}

// apply applies the parameters of an SGR sequence.
func (p *pen) apply(params []int) {
	for i := 0; i < len(params); i++ {
		switch n := params[i]; {
		case n == 0:
			*p = pen{}
		case n == 1 || n == 22:
			p.bold = n == 1
		case n == 4 || n == 24:
			p.underline = n == 4
		case n == 7 || n == 27:
			p.reverse = n == 7
		case n == 39:
			p.ink = ""
		case n == 49:
			p.back = ""
		case (n == 38 || n == 48) && i+2 < len(params) && params[i+1] == 5: // the theme uses only the 256-colour palette
			r, g, b, _ := ansi.IndexedColor(params[i+2]).RGBA()
			colour := fmt.Sprintf("#%02x%02x%02x", r>>8, g>>8, b>>8)
			if i += 2; n == 38 {
				p.ink = colour
			} else {
				p.back = colour
			}
		}
	}
}
