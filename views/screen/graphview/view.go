package graphview

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions/store/timeline"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/keymap"
	"ringside/views/kit"
)

// View implements kit.Overlay. It fills the page and its footer.
func (p *Page) View(w, h int) string {
	p.width = w
	var lines []string
	switch {
	case p.showsKeys:
		lines = p.listKeys()
	case p.showsRanking:
		lines = p.drawRanking(w, h-1)
	default:
		lines = p.drawGraphs(w, h-1)
	}
	body := kit.Lines(strings.Join(lines, "\n"), w, max(0, h-1))
	return strings.Join(append(body, kit.Fit(" "+p.theme.Keys(w-1, p.listHints()...), w, false, "")), "\n")
}

func (p *Page) drawTitle(what string, span time.Duration, note string, w int) string {
	t := p.theme
	when := "last " + human.Span(span)
	if !p.end.IsZero() {
		when = human.Span(span) + " to " + timeline.ShortClock(p.end, p.snap.Now)
	}
	return kit.Join(" "+t.Strong.Paint(what)+" "+t.Glyph.Bullet+" "+when, t.Dim.Paint(" "+note+" "), w, t.Glyph.Ellipsis)
}

// drawInstead returns what stands in place of an answer, or nil if there is one.
func drawInstead[T any](t *kit.Theme, l *loading[T], w int) []string {
	switch {
	case l.err != nil:
		return append([]string{""}, wrap(t.Bad, t.Glyph.Bad, l.err.Error(), w)...)
	case !l.hasAnswer:
		return []string{"", t.Dim.Paint(" reading")}
	}
	return nil
}

func wrap(style kit.Style, glyph, text string, w int) (lines []string) {
	for _, line := range kit.Wrap(sanitize.Line(text), w-4) {
		lines = append(lines, style.Paint(" "+glyph+" "+line))
		glyph = " "
	}
	return lines
}

func (p *Page) drawNotes(notes []string, w int) (lines []string) {
	const maxLines = 4
	t := p.theme
	for i, note := range notes {
		if len(lines) >= maxLines {
			return append(lines, t.Dim.Paint(fmt.Sprintf("   and %d more; \"ringside graph\" prints all", len(notes)-i)))
		}
		lines = append(lines, wrap(t.Unknown, t.Glyph.Unknown, note, w)...)
	}
	return lines
}

func (p *Page) drawGraphs(w, h int) []string {
	t, a := p.theme, p.graphs.answer
	title := Title(p.snap.Fleet, p.targets)
	if instead := drawInstead(t, &p.graphs, w); instead != nil {
		return append([]string{p.drawTitle(title, spans[p.span], "", w)}, instead...)
	}

	// While the next answer is read, the chart keeps the range of the last one.
	chart := Chart{Answer: a, Theme: t, Fleet: p.snap.Fleet, Width: w, Cursor: p.cursorIn(a.Range), ShowsCursor: true, IsSlowLink: p.IsSlowLink}
	chart.HasHeadings = len(p.targets) > 1
	note := chart.DescribeColumn(p.snap.Now)
	if p.graphs.pending != nil && (a.Step != p.graphs.asked.within.Step || !p.end.IsZero()) {
		note = "reading"
	}
	head := []string{p.drawTitle(title, spans[p.span], note, w)}

	notes := a.Notes
	if p.leftOut > 0 {
		notes = append(slices.Clip(notes), fmt.Sprintf("only the first %d of the selection are shown", maxTargets))
	}
	foot := slices.Concat(chart.DrawAxis(), p.drawMarks(chart, w, max(2, h/12)), p.drawNotes(notes, w))
	body, hidden := p.drawSome(chart, h-len(head)-len(foot))
	if hidden > 0 {
		foot[0] = t.Dim.Paint(kit.Fit(fmt.Sprintf(" %s%s %d more", t.Glyph.Up, t.Glyph.Down, hidden), margin(w)-1, false, "")) + foot[0][margin(w)-1:]
	}
	return slices.Concat(head, body, foot)
}

// drawSome draws as many graphs as fit, from the topmost on, and counts the others.
func (p *Page) drawSome(chart Chart, room int) (lines []string, hidden int) {
	const minRows, maxRows = 2, 16
	count := len(chart.Graphs)
	headings := 0
	for i := range count {
		if chart.startsSubject(i) {
			headings++
		}
	}
	rows := max(minRows, min((room-headings)/max(1, count), maxRows))

	// The last graph must come into view, even if each has a heading.
	if count*rows+headings <= room {
		p.first = 0
	}
	p.first = max(0, min(p.first, count-max(1, room/(rows+min(1, headings)))))

	hidden = count
	chart.Graphs = chart.Graphs[p.first:]
	for i := range chart.Graphs {
		graph := chart.Draw(i, rows)
		if len(lines)+len(graph) > room {
			break
		}
		lines = append(lines, graph...)
		hidden--
	}
	return lines, hidden
}

// drawMarks says what ran and what was wrong at the cursor, and where the numbers are from.
func (p *Page) drawMarks(chart Chart, w, rows int) []string {
	t := p.theme
	marks := p.marksAt(chart.Range, chart.Cursor)
	lines := make([]string, rows)
	for i, m := range marks[:min(len(marks), rows)] {
		lines[i] = " " + DescribeMark(t, m, p.snap.Now)
	}

	right := "from " + chart.From
	if len(marks) > rows {
		right = fmt.Sprintf("and %d more", len(marks)-rows)
	}
	lines[rows-1] = kit.Join(lines[rows-1], t.Dim.Paint(" "+right+" "), w, t.Glyph.Ellipsis)
	return lines
}

func (p *Page) ownBindings() []keymap.Binding {
	scope := p.Scopes()[0]
	return slices.DeleteFunc(p.Keys.In(scope), func(b keymap.Binding) bool { return b.Scope != scope || len(b.Keys) == 0 })
}

func (p *Page) listHints() []string {
	if p.showsKeys {
		return []string{p.Keys.Key(keymap.Back), "back"}
	}

	isSwiftDisk := false
	if r, isChosen := p.ranking.current(); isChosen {
		disk, _ := r.SwiftDisk(p.snap.State, p.snap.Clusters)
		isSwiftDisk = disk != nil
	}
	pairs := []string{p.Keys.Key(keymap.Help), "help"}
	for _, b := range p.ownBindings() {
		needsSwiftDisk := b.ID == keymap.WhatIf || b.ID == keymap.ReplaceDisk
		if b.Short != "" && (isSwiftDisk || !needsSwiftDisk) {
			pairs = append(pairs, keymap.Label(b.Keys[0]), b.Short)
		}
	}
	return pairs
}

// keyOf returns the key that a binding has on this page.
func (p *Page) keyOf(id keymap.ID) string {
	for _, b := range p.ownBindings() {
		if b.ID == id {
			return keymap.Label(b.Keys[0])
		}
	}
	return p.Keys.Key(id)
}

func (p *Page) listKeys() []string {
	lines := []string{""}
	add := func(key, help string) { lines = append(lines, " "+p.theme.Key.Paint(kit.Fit(key, 12, false, ""))+help) }
	for _, b := range p.ownBindings() {
		add(keymap.Label(b.Keys[0]), b.Help)
	}
	if !p.showsRanking {
		add(p.keyOf(keymap.PageUp)+" "+p.keyOf(keymap.PageDown), "move by half the range")
		add(p.keyOf(keymap.Last), "return to the present")
		add(p.keyOf(keymap.Up)+" "+p.keyOf(keymap.Down), "scroll through the graphs")
	}
	return lines
}
