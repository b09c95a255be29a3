package home

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/summary"
)

// pane is one system's frame, containing a chart, a list or both.
type pane struct {
	*screen.HomePane // usual, or its form for a small site
	usual            *screen.HomePane
	screen           string // the screen that enter opens if no row is selected, or ""
	summary.Content
	table   *kit.Table
	theme   *kit.Theme
	marker  bool
	keys    *keymap.Map // if nil, remedies are not shown
	focus   bool
	w, h    int
	shown   []summary.Row // Rows, plus as many rows from More as fit
	picture []string      // the cached chart
	cells   []kit.Cell
	unused  []bool // by cell: no row fills that column, so it is hidden
}

func newPane(name string, s *screen.HomePane) *pane {
	return &pane{HomePane: s, usual: s, screen: name, table: &kit.Table{Columns: s.Columns}, theme: kit.NewTheme(true, false)}
}

// Len, Key, Heading and At supply the table's rows.
func (p *pane) Len() int         { return len(p.shown) }
func (p *pane) Key(i int) string { return p.shown[i].Key }
func (p *pane) Heading(int) bool { return false }

func (p *pane) At(i int) kit.Row {
	r := &p.shown[i]
	switch {
	case p.folded(i) && r.Details != nil:
		return kit.Row{Line: p.theme.Dim.Paint("  " + p.listWhatFits(r.Details))}
	case p.folded(i):
		return kit.Row{Line: p.theme.Dim.Paint(p.theme.Glyph.BL+" ") + p.listWhatFits(r.Effects)}
	}
	glyph, style := r.Sign.Look(p.theme)
	p.cells = append(p.cells[:0], kit.Cell{Text: glyph, Style: style})
	for n, c := range r.Cells {
		if n < len(p.unused) && p.unused[n] {
			continue
		}

		cell := kit.Cell{Text: c}
		switch percent, isMeter := r.Meters[n]; {
		case isMeter:
			cell = p.theme.Meter(percent, meterCells, c)
		case n == r.Drawn.At && r.Drawn.Text != nil:
			cell.Text = r.Drawn.Text(p.theme, p.w)
		case n == 0:
			cell.Style = p.theme.Strong
		case n == len(r.Cells)-1:
			cell.Style = p.theme.Dim
		}
		if n == 1 && r.Remedy.Key != "" && p.keys != nil && (p.w >= allRemedies || p.focus && i == p.table.Cursor()) {
			cell.Key, cell.Does = p.keys.Key(r.Remedy.Key), r.Remedy.Does
		}
		p.cells = append(p.cells, cell)
	}
	return kit.Row{Cells: p.cells, Line: r.Line, Dim: r.Dim}
}

// meterCells is the width of a meter.
const meterCells = 5

// allRemedies is the minimum width for showing the suggested key on every row, not just the
// selected one.
const allRemedies = 110

// unfold adds a line below each row that has effects or details.
func unfold(rows []summary.Row) []summary.Row {
	if !slices.ContainsFunc(rows, hasSecondLine) {
		return rows
	}
	var out []summary.Row
	for _, r := range rows {
		if out = append(out, r); hasSecondLine(r) {
			r.Key, r.Cells = r.Key+"/effects", nil
			out = append(out, r)
		}
	}
	return out
}

func hasSecondLine(r summary.Row) bool { return r.Effects != nil || r.Details != nil }

// folded reports whether line i holds the effects or details of the line above.
func (p *pane) folded(i int) bool {
	return i >= 0 && hasSecondLine(p.shown[i]) && p.shown[i].Cells == nil
}

// listWhatFits lists as many texts as fit and counts the rest.
func (p *pane) listWhatFits(all []string) string {
	g, text := p.theme.Glyph, ""
	for n := len(all); n > 0; n-- {
		more, room := p.countRest(len(all)-n, p.w)
		named := strings.Join(all[:n], " "+g.Bullet+" ")
		if text = kit.Cut(named, room, g.Ellipsis) + more; kit.Width(named) <= room {
			break
		}
	}
	return text
}

// countRest returns the end of a second line that leaves out n entries, and the room before that end.
func (p *pane) countRest(n, paneWidth int) (more string, room int) {
	if n > 0 {
		more = fmt.Sprintf(" %s %d more", p.theme.Glyph.Bullet, n)
	}
	return more, paneWidth - 9 - kit.Width(more)
}

// continueEffect begins an explanation with what a row's second line has cut from its first effect, in whole words.
func (p *pane) continueEffect(effects []string, why string, paneWidth int) string {
	_, room := p.countRest(len(effects)-1, paneWidth)
	if len(effects) == 0 || kit.Width(effects[0]) <= room {
		return why
	}

	ellipsis := p.theme.Glyph.Ellipsis
	shown := kit.Cut(effects[0], room-kit.Width(ellipsis), "")
	wholeWords := shown[:strings.LastIndex(shown, " ")+1]
	rest := ellipsis + strings.TrimPrefix(effects[0], wholeWords)
	return strings.TrimSuffix(rest+"; "+why, "; ")
}

// move moves the cursor by calling do. The cursor never stops on a line of effects.
func (p *pane) move(do func(*kit.Table)) {
	from := p.table.Cursor()
	do(p.table)
	at := p.table.Cursor()
	switch {
	case !p.folded(at):
	case at > from && at < len(p.shown)-1:
		p.table.Move(1)
	default:
		p.table.Move(-1)
	}
}

// set replaces the pane's content. The cursor follows its row, unless that row is a problem
// that was just acknowledged. In that case the cursor stays in place, on the next problem.
func (p *pane) set(c summary.Content) {
	at, open := p.table.Cursor(), ""
	if r := p.selected(); r != nil && !r.Dim {
		open = r.Problem
	}
	c.Rows = unfold(c.Rows)
	p.Content, p.picture = c, nil
	p.chooseColumns()
	p.fit()
	if r := p.selected(); open != "" && r != nil && r.Problem == open && r.Dim {
		p.move(func(t *kit.Table) { t.Move(at - t.Cursor()) })
	}
}

// selected returns the row under the cursor, or nil.
func (p *pane) selected() *summary.Row {
	i := p.table.Cursor()
	if i < 0 || i >= len(p.shown) || p.listHeight() < 1 {
		return nil
	}
	return &p.shown[i]
}

// height returns the pane's preferred and full heights at width w.
func (p *pane) height(w int) (good, want int) {
	good = p.Good
	list := len(p.Rows) + len(p.More)
	if list > 0 && p.Pane.Heading {
		list++
	}
	if list > 0 && p.Why {
		longest := 1
		for _, r := range p.Rows[:min(len(p.Rows), 10)] { // more rows than that fill the pane anyway
			longest = max(longest, len(wrapWhy(p.continueEffect(r.Effects, r.Why, w), w)))
		}
		list += min(longest, whyLines)
	}
	want = 2 + max(list, 1)
	if p.Chart != nil {
		l, n := p.Chart.Need(w - 2)
		good, want = max(good, 2+l), 2+n+list
	}
	if p.Whole {
		good = want
	}
	return good, max(good, want)
}

func (p *pane) resize(w, h int) {
	if p.w != w || p.h != h {
		p.w, p.h, p.picture = w, h, nil
	}
	p.fit()
}

// fit draws the chart and gives the remaining lines to the list: Rows, then More as space
// allows.
func (p *pane) fit() {
	if p.w < 4 || p.h < 2 {
		return
	}
	if p.Chart != nil && p.picture == nil {
		p.picture = p.Chart.Draw(p.theme, p.w-2, p.h-2)
	}
	p.shown = p.Rows
	room := p.h - 2 - len(p.picture) - 1 + p.hidden()
	if n := min(len(p.More), room-len(p.Rows)); n > 0 && (p.Chart != nil || n == len(p.More)) {
		p.shown = append(p.Rows[:len(p.Rows):len(p.Rows)], p.More[:n]...)
	}
	p.table.Resize(max(0, p.w-2), max(1, p.listHeight())+p.hidden())
	p.table.SetRows(p)
	if p.folded(p.table.Cursor()) { // the selected row has disappeared
		p.table.Move(-1)
	}
}

// hidden returns 1 if the heading line is hidden, and 0 otherwise.
func (p *pane) hidden() int {
	if p.Pane.Heading {
		return 0
	}
	return 1
}

// listHeight returns the height available for the list, including its heading.
func (p *pane) listHeight() int {
	return p.h - 2 - len(p.picture) - len(p.says())
}

// whyLines is the most that an explanation may take from the list.
const whyLines = 3

func wrapWhy(why string, paneWidth int) []string { return kit.Wrap(why, max(10, paneWidth-6)) }

// says returns the selected row's explanation. It ends with the advice, so a long one loses its middle.
func (p *pane) says() []string {
	i, room := p.table.Cursor(), p.h-len(p.picture)-2
	most := min(whyLines, max(room/2, room-max(1, len(p.shown))))
	if !p.Why || most < 1 || i < 0 || i >= len(p.shown) {
		return nil
	}
	why := p.continueEffect(p.shown[i].Effects, p.explain(&p.shown[i]), p.w)
	if why == "" {
		return nil
	}

	lines := wrapWhy(why, p.w)
	switch extra := len(lines) - most; {
	case most == 1 || p.Chart != nil:
		return []string{why}
	case extra > 0:
		return slices.Replace(lines, 0, extra+1, strings.Join(lines[:extra+1], " "))
	}
	return lines
}

// explain begins with the end of a problem's text, if its row has no room for that.
func (p *pane) explain(r *summary.Row) string {
	const textColumn, hintGaps = 2, 4
	if r.Problem == "" || len(r.Cells) < textColumn {
		return r.Why
	}

	text, room := r.Cells[textColumn-1], p.table.WidthOf(textColumn)
	if hint := kit.Width(r.Remedy.Does) + hintGaps; r.Remedy.Key != "" && p.keys != nil && room > 2*hint {
		room -= hint
	}
	if kit.Width(text) <= room {
		return r.Why
	}

	if shown := kit.DropClauses(text, room); kit.Width(shown) <= room {
		text = strings.TrimLeft(text[len(shown):], ",;: ")
	}
	return strings.TrimSuffix(text+"; "+r.Why, "; ")
}

// whyLine returns the line of the pane at which the explanation begins: below the selected row and its effects.
func (p *pane) whyLine() int {
	top, end := p.table.Visible()
	next := p.table.Cursor() + 1
	if next < end && p.folded(next) {
		next++
	}
	return len(p.picture) + 1 - p.hidden() + next - top
}

func (p *pane) drawWhy() (lines []string) {
	for _, why := range p.says() {
		lines = append(lines, p.theme.Dim.Paint(kit.Fit("    "+why, p.w-2, false, p.theme.Glyph.Ellipsis)))
	}
	return lines
}

func (p *pane) restyle(l screen.Look) {
	p.theme, p.marker, p.keys, p.picture = l.Theme, l.GlyphCursor, l.Keys, nil
	p.fit()
}

// view draws the pane's content. The last column is left empty as a margin.
func (p *pane) view() cell {
	title, theme := p.Name, p.theme
	if p.focus {
		title = p.theme.Glyph.Fold + " " + title
	} else { // hide the cursor in an unfocused pane
		quiet := *p.theme
		quiet.Glyph.Cursor = " "
		theme = &quiet
	}
	p.fit()
	p.table.Theme, p.table.GlyphCursor = theme, p.marker || !p.focus
	lines := p.picture
	switch {
	case len(p.shown) > 0 && p.listHeight() > 0:
		lines = append(lines[:len(lines):len(lines)], strings.Split(p.table.View(), "\n")[p.hidden():]...)
		if p.focus {
			lines = slices.Insert(lines, min(p.whyLine(), len(lines)), p.drawWhy()...)
		}
	case p.Chart == nil:
		lines = []string{"  " + p.theme.Dim.Paint(shortenList(cmp.Or(p.Empty, nothingKnown), p.w-4, p.theme.Glyph.Ellipsis))}
	}
	return cell{title, p.note(), p.focus, p.w, kit.Lines(strings.Join(lines, "\n"), p.w-1, max(0, p.h-2))}
}

// note returns the longest note that fits next to the title and its focus marker.
func (p *pane) note() string {
	if p.Notes == nil {
		return ""
	}
	notes := p.Notes(p.theme)
	if unseen := p.describeUnseen(); unseen != "" && len(notes) > 0 {
		notes = append([]string{notes[0] + " " + p.theme.Glyph.Bullet + " " + unseen}, notes...)
	}
	return kit.Longest(notes, p.w-kit.Width(p.Name)-9)
}

// describeUnseen says how many problems are above and below the visible area.
func (p *pane) describeUnseen() string {
	top, end := p.table.Visible()

	var parts []string
	if n := p.countProblems(0, top); n > 0 {
		parts = append(parts, fmt.Sprintf("%d above", n))
	}
	if n := p.countProblems(end, len(p.shown)); n > 0 {
		parts = append(parts, fmt.Sprintf("%d below", n))
	}
	return strings.Join(parts, ", ")
}

func (p *pane) countProblems(from, to int) (n int) {
	for i := from; i < min(to, len(p.shown)); i++ {
		if p.shown[i].Problem != "" && !p.folded(i) {
			n++
		}
	}
	return n
}
