package whyview

import (
	"fmt"
	"strings"

	"ringside/actions/why"
	"ringside/views/kit"
	"ringside/views/screen"
)

// painter draws a sheet at one width.
type painter struct {
	Sheet
	theme *kit.Theme
	width int
}

// Draw returns the whole sheet, with the most telling entries of each section.
func (s Sheet) Draw(t *kit.Theme, width int) []string {
	const maxEntries, maxTroubles = 12, 6
	p := painter{s, t, width}
	lines := p.drawHead(maxTroubles)
	for _, x := range s.listSections() {
		lines = append(lines, p.drawHeading(x.title, len(x.entries)-maxEntries))
		for _, e := range x.entries[:min(len(x.entries), maxEntries)] {
			lines = append(lines, p.drawEntry(e, false)...)
		}
	}
	return append(lines, p.drawRest()...)
}

// DrawWithin is Draw for one screen, without the gaps.
func (s Sheet) DrawWithin(t *kit.Theme, width, height int) []string {
	return painter{s, t, width}.drawSections(s.listSections(), place{section: -1}, height)
}

func (p painter) wrap(style kit.Style, glyph, text string, most int) (lines []string) {
	for _, line := range wrapWithin(text, p.width-4, most, p.theme.Glyph.Ellipsis) {
		lines = append(lines, " "+style.Paint(glyph+" "+line))
		glyph = " "
	}
	return lines
}

// wrapWithin keeps the end of a text that is too long, since an error names its reason last.
func wrapWithin(text string, width, most int, ellipsis string) []string {
	lines := kit.Wrap(text, max(10, width))
	if len(lines) > most {
		lines = append(lines[:most-1], kit.Middle(strings.Join(lines[most-1:], " "), width, ellipsis))
	}
	return lines
}

// drawHead says what users get, and since when.
func (p painter) drawHead(maxTroubles int) (lines []string) {
	t, troubles := p.theme, p.Report.Troubles
	if !p.hasOwnTrouble() {
		lines = p.wrap(t.Strong, " ", p.describeCalm(), 2)
	}
	for i, trouble := range troubles[:min(len(troubles), maxTroubles)] {
		style, glyph := t.Warn, t.Glyph.Warn
		if trouble.IsCritical {
			style, glyph = t.Bad, t.Glyph.Bad
		}
		if i > 0 {
			lines = append(lines, p.wrap(style, glyph, p.describeTrouble(trouble), 1)...)
			continue
		}
		lines = append(lines, p.wrap(style, glyph, p.describeTrouble(trouble), 2)...)
		if trouble.Detail != "" {
			lines = append(lines, p.wrap(t.Text, " ", p.tell(trouble.Detail), 2)...)
		}
	}

	if traffic := p.describeTraffic(); traffic != "" {
		lines = append(lines, p.wrap(t.Text, " ", traffic, 2)...)
	}

	period := p.describePeriod()
	if more := len(troubles) - maxTroubles; more > 0 {
		period = fmt.Sprintf("and %d more; %s", more, period)
	}
	return append(lines, "   "+t.Dim.Paint(period))
}

func (p painter) drawHeading(title string, hidden int) string {
	t, more := p.theme, ""
	if hidden > 0 {
		more = fmt.Sprintf(" %d more ", hidden)
	}
	rule := strings.Repeat(t.Glyph.H, max(0, p.width-len(title)-len(more)-4))
	return t.Border.Paint(t.Glyph.H) + " " + t.Title.Paint(title) + " " + t.Border.Paint(rule) + t.Dim.Paint(more) + t.Border.Paint(t.Glyph.H)
}

func (p painter) drawEntry(e entry, isChosen bool) (lines []string) {
	t, marker := p.theme, "  "
	if isChosen {
		marker = t.Focus.Paint(t.Glyph.Cursor) + " "
	}
	if m, isMove := e.of.(why.Move); isMove {
		return []string{marker + p.drawMove(e, m)}
	}

	style := t.Text
	if e.isBad {
		style = t.Warn
	}
	label := kit.Fit(e.label, max(8, len(e.label))+2, false, "")
	room := p.width - 3 - len(label)
	if !e.wraps {
		return []string{marker + t.Dim.Paint(label) + kit.Join(style.Paint(e.text), t.Dim.Paint(" "+e.aside), room, t.Glyph.Ellipsis)}
	}

	// The reason may be anywhere in a line, so nothing is cut. The rest begins further left, which saves rows.
	const indent = 12
	text := strings.Join(strings.Fields(e.text), " ")
	first := kit.Wrap(text, max(10, room))[0]
	lines = []string{marker + t.Dim.Paint(label) + style.Paint(first)}
	if rest := strings.TrimSpace(strings.TrimPrefix(text, first)); rest != "" {
		for _, line := range kit.Wrap(rest, max(10, p.width-1-indent)) {
			lines = append(lines, kit.Fit(marker, indent, false, "")+style.Paint(line))
		}
	}
	return lines
}

// drawMove leaves out the time before the first number, and marks where the period starts.
func (p painter) drawMove(e entry, m why.Move) string {
	const valuesWidth = 22
	t := p.theme
	nameWidth := min(44, 3*p.width/8)
	cells := max(10, p.width-4-nameWidth-valuesWidth)

	bars := screen.GraphBars(t, m.Graph, cells)
	at := min(cells-1, p.Report.Columns.ColumnOf(p.Report.Start)*cells/p.Report.Columns.Columns)
	plot := t.Plot(bars[:at], 1, m.Top())[0] + t.Busy.Paint(t.Glyph.V) + t.Plot(bars[at:], 1, m.Top())[0]
	name := kit.Fit(kit.Middle(e.label, nameWidth-1, t.Glyph.Ellipsis), nameWidth, false, "")
	return name + plot + kit.Fit(e.aside, valuesWidth, true, t.Glyph.Ellipsis)
}

func (p painter) drawRest() []string {
	if rest := p.describeRest(); rest != "" {
		return []string{"  " + p.theme.Dim.Paint(rest)}
	}
	return nil
}

func (p painter) drawGaps(most int) (lines []string) {
	t, gaps := p.theme, p.ListGaps()
	for i, text := range gaps[:min(len(gaps), most)] {
		more := ""
		if i == most-1 && len(gaps) > most {
			more = fmt.Sprintf(" and %d more", len(gaps)-most)
		}
		lines = append(lines, " "+t.Unknown.Paint(kit.Join(t.Glyph.Unknown+" "+text, more, p.width-2, t.Glyph.Ellipsis)))
	}
	return lines
}

// place is an entry among the sections.
type place struct{ section, entry int }

// drawWithin gives the sections their lines in turn, so that each shows its first entries. The one with the
// cursor scrolls.
func (p painter) drawWithin(sections []section, cursor place, height int) []string {
	brief := p.drawGaps(max(1, height/10))
	lines := p.drawSections(sections, cursor, height-len(brief))

	var whole []string
	for _, text := range p.ListGaps() {
		whole = append(whole, p.wrap(p.theme.Unknown, p.theme.Glyph.Unknown, text, 3)...)
	}
	if len(lines)+len(whole) <= height {
		return append(lines, whole...)
	}
	return append(lines, brief...)
}

func (p painter) drawSections(sections []section, cursor place, height int) []string {
	head, foot := p.drawHead(max(2, height/8)), p.drawRest()
	room := height - len(head) - len(foot) - len(sections)

	shown, rows := make([]int, len(sections)), make([]int, len(sections))
	for hasGrown := true; hasGrown; {
		hasGrown = false
		for i, x := range sections {
			if shown[i] == len(x.entries) {
				continue
			}
			if needs := len(p.drawEntry(x.entries[shown[i]], false)); needs <= room {
				room -= needs
				rows[i] += needs
				shown[i]++
				hasGrown = true
			}
		}
	}

	lines := head
	for i, x := range sections {
		var body []string
		last := shown[i]
		if i == cursor.section {
			last = max(last, cursor.entry+1)
		}
		for j, e := range x.entries[:last] {
			body = append(body, p.drawEntry(e, cursor == place{i, j})...)
		}
		lines = append(lines, p.drawHeading(x.title, len(x.entries)-shown[i]))
		lines = append(lines, body[len(body)-rows[i]:]...)
	}
	return append(lines, foot...)
}
