package lists

import (
	"fmt"
	"strings"

	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
)

// Preview is what a list shows of the item under its cursor.
type Preview struct {
	Title, Note string // unstyled
	Lines       []string
}

// Heights, in rows.
const (
	leastForPreview = 12 // of the whole list
	mostTaken       = 13 // by a preview, from a table that could use them
	mostScrolled    = 400
)

// previewPane keeps the drawn preview, so that a moving cursor neither computes nor sends one.
type previewPane struct {
	state   *screen.Previews
	w, h    int
	key     string
	lines   []string
	isFresh bool

	top, lastTop int // of one that scrolls
}

// SharePreviews gives the list the console's state of previews.
func (l *List[S, T]) SharePreviews(state *screen.Previews) {
	l.preview.state = state
	l.fit()
}

// HasPreview reports whether the list shows one.
func (l *List[S, T]) HasPreview() bool {
	return l.kind.Preview != nil && l.preview.state.AreShown() && (l.h >= leastForPreview || l.IsZoomed())
}

// IsZoomed reports whether the preview takes the place of the table.
func (l *List[S, T]) IsZoomed() bool {
	return l.kind.Preview != nil && l.preview.state.IsZoomed() && rows[S, T]{l}.Len() > 0
}

func (l *List[S, T]) isScrolling() bool { return l.kind.ZoomScrolls && l.IsZoomed() }

// scrollPreview reports whether a key is one that scrolls the zoomed preview.
func (l *List[S, T]) scrollPreview(id keymap.ID) bool {
	if !l.isScrolling() {
		return false
	}

	p := &l.preview
	page := max(1, p.h-2)
	by, isMove := map[keymap.ID]int{keymap.Up: -1, keymap.Down: 1, keymap.PageUp: -page, keymap.PageDown: page, keymap.First: -p.lastTop, keymap.Last: p.lastTop}[id]
	if isMove {
		p.top = max(0, min(p.top+by, p.lastTop))
		p.lines = nil
	}
	return isMove
}

// RedrawPreview is for a change that does not come with new items.
func (l *List[S, T]) RedrawPreview() { l.preview.isFresh = false }

// TableWidth returns what the preview leaves to the table.
func (l *List[S, T]) TableWidth() int {
	if l.HasPreview() && l.kind.BesideFrom > 0 && l.w >= l.kind.BesideFrom {
		return l.w * 11 / 20
	}
	return l.w
}

// fitPreview shares out so many rows, and returns the size of the table.
func (l *List[S, T]) fitPreview(room int) (tableWidth, tableHeight int) {
	tableWidth, tableHeight = l.TableWidth(), room
	w, h := 0, 0
	switch {
	case !l.HasPreview():
	case l.IsZoomed():
		w, h = l.w, room
	case tableWidth < l.w:
		w, h = l.w-tableWidth-1, room
	case (rows[S, T]{l}).Len() == 0: // the text of an empty page needs the room
	default:
		needed := max(3, 1+rows[S, T]{l}.Len())
		w, h = l.w, max(room-needed, min(l.h*2/5, mostTaken))
		tableHeight -= h
	}

	if p := &l.preview; w != p.w || h != p.h {
		p.w, p.h, p.lines = w, h, nil
	}
	l.RedrawPreview()
	return tableWidth, tableHeight
}

// withPreview puts the preview below the table, or beside it.
func (l *List[S, T]) withPreview(table string) string {
	p := &l.preview
	if p.h == 0 {
		return table
	}
	if isOutdated := !p.isFresh || p.key != l.table.Key(); p.lines == nil || (isOutdated && p.state.MayFollow()) {
		p.key, p.isFresh = l.table.Key(), true
		p.lines = kit.Lines(l.drawPreview(), p.w, p.h)
	}

	if l.IsZoomed() {
		return strings.Join(p.lines, "\n")
	}
	if p.w == l.w {
		return table + "\n" + strings.Join(p.lines, "\n")
	}
	lines := strings.Split(table, "\n")
	for i := range lines {
		lines[i] += l.theme.Border.Paint(l.theme.Glyph.V) + p.lines[i]
	}
	return strings.Join(lines, "\n")
}

// drawPreview lets the first item of a group stand for its heading.
func (l *List[S, T]) drawPreview() string {
	it, ok := l.Current()
	if heading := l.current().group; heading != nil {
		it = heading.things[0]
	} else if !ok {
		return ""
	}

	rows := l.preview.h - 1
	var p Preview
	if l.isScrolling() {
		p = l.preview.scrolled(l.kind.Preview(l.s, it, max(1, l.preview.w-2), mostScrolled), rows)
	} else {
		l.preview.top = 0
		p = l.kind.Preview(l.s, it, max(1, l.preview.w-2), rows)
	}
	return Rule(l.theme, p.Title, p.Note, l.preview.w) + "\n " + strings.Join(p.Lines, "\n ")
}

// scrolled returns the part of a whole preview that is in view.
func (pane *previewPane) scrolled(p Preview, rows int) Preview {
	pane.lastTop = max(0, len(p.Lines)-max(1, rows))
	pane.top = min(pane.top, pane.lastTop)
	if pane.lastTop > 0 {
		p.Note = fmt.Sprintf("lines %d-%d of %d", pane.top+1, pane.top+rows, len(p.Lines))
	}
	p.Lines = p.Lines[pane.top:]
	return p
}
