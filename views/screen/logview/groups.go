package logview

import (
	"fmt"
	"slices"

	"ringside/backends/base/redact"
	"ringside/backends/logs"
	"ringside/views/kit"
)

// groupList is the patterns of an answer, with a cursor.
type groupList struct {
	all     []logs.Group
	at, top int
}

// set keeps the cursor on its pattern, unless it is on the first.
func (g *groupList) set(all []logs.Group) {
	if was, isShown := g.current(); isShown && g.at > 0 {
		g.at = max(0, slices.IndexFunc(all, func(x logs.Group) bool { return x.Key == was.Key }))
	}
	g.all = all
}

func (g *groupList) current() (_ logs.Group, isShown bool) {
	if g.at >= len(g.all) {
		return logs.Group{}, false
	}
	return g.all[g.at], true
}

func (g *groupList) move(by int) { g.at = max(0, min(g.at+by, len(g.all)-1)) }

// draw ends with the whole of the pattern under the cursor, if its row cuts that.
func (g *groupList) draw(t *kit.Theme, layout string, w, h int) []string {
	sourcesW := min(28, w/4)
	row := func(count, first, sources, pattern string) string {
		sources = kit.Fit(kit.Middle(sources, sourcesW, t.Glyph.Ellipsis), sourcesW, false, "")
		return fmt.Sprintf("%6s  %-*s  %s  %s", count, len(layout), first, sources, pattern)
	}

	var whole []string
	if at, isShown := g.current(); isShown && kit.Width(row("", "", "", at.Pattern)) >= w-1 {
		whole = kit.Wrap(redact.Log(at.Pattern), w-4)
		whole = whole[:min(len(whole), 3)]
	}

	const wholeRows = 4
	rows := max(1, h-1-wholeRows)
	g.top = max(min(g.top, g.at), g.at-rows+1)
	lines := []string{t.Dim.Paint("  " + row("LINES", "FIRST", "SOURCES", "PATTERN"))}
	for i, x := range g.all[g.top:min(len(g.all), g.top+rows)] {
		sign := "  "
		if g.top+i == g.at {
			sign = t.Focus.Paint(t.Glyph.Cursor) + " "
		}
		text := row(fmt.Sprint(x.Count), x.First.Local().Format(layout), DescribeLogs(x.Logs), redact.Log(x.Pattern))
		lines = append(lines, sign+kit.Cut(text, w-2, t.Glyph.Ellipsis))
	}

	lines = append(lines, "")
	for _, part := range whole {
		lines = append(lines, "  "+t.Dim.Paint(part))
	}
	return lines
}
