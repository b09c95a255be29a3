package lists

import (
	"fmt"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/views/kit"
)

// Restyle sets the theme. If marker is set, the cursor is shown as a marker only.
func (l *List[S, T]) Restyle(t *kit.Theme, marker bool) {
	l.theme, l.table.Theme, l.table.GlyphCursor = t, t, marker
	l.input.Restyle(t)
	l.preview.lines = nil
	l.Recount()
}

// Recount recomputes the counts. Call it when the counted values change but the items do
// not.
func (l *List[S, T]) Recount() {
	l.counted, l.brief = l.kind.Counts(l.s, l.all), ""
	if l.kind.Brief != nil {
		l.brief = l.kind.Brief(l.s, l.all)
	}
	for i := range l.groups {
		l.groups[i].counts = nil
	}
}

// Resize sets the total size, including the status line and the footer.
func (l *List[S, T]) Resize(w, h int) {
	other := w != l.w
	l.w, l.h = w, h
	l.fit()
	if other {
		l.Recount() // the counts depend on the width
	}
}

func (l *List[S, T]) fit() {
	if l.w > 0 && l.h > 0 {
		l.table.Resize(l.fitPreview(max(2, l.h-1-l.feet()-len(l.warnings()))))
	}
}

func (l *List[S, T]) feet() int {
	if l.kind.Foot == nil || l.HasPreview() {
		return 0
	}
	return max(1, l.kind.FootLines)
}

// wrapFoot returns the footer's lines. The last one takes all that is left.
func (l *List[S, T]) wrapFoot(text string) []string {
	if l.feet() == 1 {
		return []string{text}
	}

	lines := make([]string, l.feet())
	for i, line := range kit.Wrap(text, max(1, l.w-2)) {
		at := min(i, len(lines)-1)
		lines[at] = strings.TrimSpace(lines[at] + " " + line)
	}
	return lines
}

// warnings returns the filter's errors and the screen's own warnings.
func (l *List[S, T]) warnings() (out []string) {
	if l.filterHint != "" {
		out = append(out, l.filterHint)
	}
	if l.kind.Warnings != nil {
		out = append(out, l.kind.Warnings(l.s)...)
	}
	return out
}

// View draws the list, with a footer for the item under the cursor.
func (l *List[S, T]) View() string { return l.ViewBelow(l.Status()) }

// ViewBelow is like View, but draws lines in place of the status line. Each extra line makes
// the frame taller.
func (l *List[S, T]) ViewBelow(lines ...string) string {
	t, h := l.theme, l.h-1+len(lines)
	l.table.Empty = l.empty
	if l.query != "" {
		l.table.Empty = "nothing matches the filter; esc clears it"
	}
	for _, w := range l.warnings() {
		lines = append(lines, t.Warn.Paint(kit.Fit(" "+t.Glyph.Warn+" "+w, l.w, false, t.Glyph.Ellipsis)))
	}
	small := len(lines)+max(2, h-len(lines)-l.feet())+l.feet() != h
	l.measureColumns()
	lines = append(lines, l.withPreview(l.table.View()))
	if l.feet() > 0 {
		text, style := "", t.Text
		if it, ok := l.Current(); ok {
			text, style = l.kind.Foot(l.s, it)
		}
		for _, line := range l.wrapFoot(text) {
			lines = append(lines, style.Paint(kit.Fit("  "+line, l.w, false, t.Glyph.Ellipsis)))
		}
	}
	out := strings.Join(lines, "\n")
	if small { // too short for the minimum layout
		return strings.Join(kit.Lines(out, l.w, h), "\n")
	}
	return out
}

// Status returns the first line: the filter, the selected item's hold or the counts, then the sort order and grouping.
func (l *List[S, T]) Status() string {
	t := l.theme
	bullet := " " + t.Glyph.Bullet + " "
	marked := ""
	if len(l.marked) > 0 {
		marked = fmt.Sprintf("%d marked", len(l.marked))
	}
	right := strings.TrimPrefix(marked+bullet, bullet) + "sorted by " + l.order.ID
	if l.reverse {
		right += " reversed"
	}
	if l.group != nil {
		right += bullet + "by " + l.group.ID
	}
	right += " "
	if l.input.Focused() || l.query != "" {
		right = fmt.Sprintf("%d/%d shown", len(l.shown), len(l.all)) + bullet + right
		room := max(10, l.w-kit.Width(right)-2)
		return kit.Fit(" "+l.input.View(room)+" "+t.Dim.Paint(kit.Cut(right, l.w-room-2, t.Glyph.Ellipsis)), l.w, false, "")
	}
	if it, ok := l.Current(); ok && marked == "" && l.describeHold(it) != "" {
		return kit.Fit(" "+t.Glyph.Paused+" "+l.describeHold(it), l.w, false, t.Glyph.Ellipsis)
	}
	left := " " + l.counted
	if l.brief != "" && kit.Width(left)+1+kit.Width(marked) > l.w {
		left = " " + l.brief
	}
	if hidden := len(l.all) - len(l.shown); hidden > 0 && l.HidesMinor() && marked == "" {
		right = l.kind.MinorNote(l.s, hidden) + " "
	} else if !l.kind.ShowOrder && kit.Width(left)+1+kit.Width(right) > l.w { // prefer the counts; the column header also shows the order
		right = marked + " "
		if l.brief != "" && marked == "" { // let the counts use the last column
			right = ""
		}
	}
	if l.kind.PlainText {
		return t.Dim.Paint(kit.Join(left, " "+right, l.w, t.Glyph.Ellipsis))
	}
	return kit.Join(left, t.Dim.Paint(" "+right), l.w, t.Glyph.Ellipsis)
}

// Cursor returns the position of the text cursor within View, or nil.
func (l *List[S, T]) Cursor() *tea.Cursor {
	c := l.input.Cursor()
	if c != nil {
		c.X++
	}
	return c
}

func (l *List[S, T]) describeHold(it T) string {
	if l.kind.Hold == nil {
		return ""
	}
	return l.kind.Hold(l.s, it)
}
