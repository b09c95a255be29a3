package registries

import (
	"strings"

	"ringside/views/kit"
)

// page builds a page of text w columns wide. Each fact has a sign, a name, and text that
// wraps with a hanging indent.
type page struct {
	t     *kit.Theme
	w     int
	lines []string
}

// factName is the width of the name column.
const factName = 12

// fact adds a line such as "● last match 11:50". A problem sign also colours the text.
func (p *page) fact(look sign, name, text string) {
	glyph, style := look.look(p.t)
	head := " " + style.Paint(glyph) + " " + p.name(name)
	if look == good || look == busy || look == off {
		style = ""
	}
	p.hang(head, text, style)
}

// plain adds a fact without a sign.
func (p *page) plain(name, text string) { p.hang("   "+p.name(name), text, "") }

func (p *page) name(name string) string {
	return p.t.Dim.Paint(kit.Fit(name, factName, false, p.t.Glyph.Ellipsis)) + " "
}

// hang adds head followed by text, wrapped with a hanging indent.
func (p *page) hang(head, text string, style kit.Style) {
	indent := kit.Width(head)
	for i, line := range kit.Wrap(text, max(16, p.w-indent-1)) {
		if i > 0 {
			head = strings.Repeat(" ", indent)
		}
		p.lines = append(p.lines, head+style.Paint(line))
	}
}

// head starts a section.
func (p *page) head(title string) {
	if len(p.lines) > 0 {
		p.lines = append(p.lines, "")
	}
	p.lines = append(p.lines, " "+p.t.Strong.Paint(title))
}

func (p *page) dim(text string) { p.hang("   ", text, p.t.Dim) }

// line adds a line, truncated to fit.
func (p *page) line(text string) {
	p.lines = append(p.lines, kit.Cut(text, p.w, p.t.Glyph.Ellipsis))
}

// dot joins parts with a bullet.
func (p *page) dot(parts ...string) string {
	var have []string
	for _, x := range parts {
		if x != "" {
			have = append(have, x)
		}
	}
	return strings.Join(have, " "+p.t.Glyph.Bullet+" ")
}
