package lists

import (
	"slices"
	"strings"

	"ringside/views/kit"
	"ringside/views/screen/summary"
)

// Page builds lines of facts. Each fact has a sign, a name, and text that wraps with a
// hanging indent.
type Page struct {
	Theme *kit.Theme
	Width int
	Names int // width of the name column
	Lines []string
}

// Fact adds a line such as "● nodes 118 up". A problem sign also colours the text.
func (p *Page) Fact(sign summary.Sign, name, text string) {
	glyph, style := sign.Look(p.Theme)
	head := " " + style.Paint(glyph) + " " + p.name(name)
	if sign == summary.Good || sign == summary.Busy || sign == summary.Off {
		style = ""
	}
	p.Hang(head, text, style)
}

// Plain adds a fact without a sign.
func (p *Page) Plain(name, text string) { p.Hang("   "+p.name(name), text, "") }

func (p *Page) name(name string) string {
	return p.Theme.Dim.Paint(kit.Fit(name, p.Names, false, p.Theme.Glyph.Ellipsis)) + " "
}

// Hang adds head followed by text, wrapped with a hanging indent.
func (p *Page) Hang(head, text string, style kit.Style) {
	indent := kit.Width(head)
	for i, line := range kit.Wrap(text, max(16, p.Width-indent-1)) {
		if i > 0 {
			head = strings.Repeat(" ", indent)
		}
		p.Lines = append(p.Lines, head+style.Paint(line))
	}
}

// Head starts a section.
func (p *Page) Head(title string) {
	if len(p.Lines) > 0 {
		p.Lines = append(p.Lines, "")
	}
	p.Lines = append(p.Lines, " "+p.Theme.Strong.Paint(title))
}

// Dim adds a note.
func (p *Page) Dim(text string) { p.Hang("   ", text, p.Theme.Dim) }

// Line adds one line, truncated to the page's width.
func (p *Page) Line(text string) {
	p.Lines = append(p.Lines, kit.Cut(text, p.Width, p.Theme.Glyph.Ellipsis))
}

// Dot joins the non-empty parts with bullets.
func (p *Page) Dot(parts ...string) string {
	parts = slices.DeleteFunc(slices.Clone(parts), func(s string) bool { return s == "" })
	return strings.Join(parts, " "+p.Theme.Glyph.Bullet+" ")
}

// Rule returns a line with a title on the left and a note on the right.
func Rule(t *kit.Theme, title, note string, w int) string {
	if note != "" {
		note = " " + note + " "
	}
	title = " " + kit.Middle(title, max(0, w-7-kit.Width(note)), t.Glyph.Ellipsis) + " "
	line := func(n int) string { return t.Border.Paint(strings.Repeat(t.Glyph.H, max(0, n))) }
	return line(2) + t.Strong.Paint(title) + line(w-4-kit.Width(title)-kit.Width(note)) + t.Dim.Paint(note) + line(2)
}

// Exact pads or crops view to the size of the screen, however small.
func Exact(view string, w, h int) string {
	if strings.Count(view, "\n")+1 == h && w >= 8 {
		return view
	}
	return strings.Join(kit.Lines(view, w, h), "\n")
}
