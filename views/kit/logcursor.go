package kit

import (
	"sort"
	"time"
)

// Cursor returns the number of the line under the cursor. After Clear, lines are numbered from 0, hidden ones too.
func (p *LogPane) Cursor() (line int, isShown bool) {
	return p.hit, p.hit >= p.buf.base && p.buf.get(p.hit).flags&passes != 0
}

// CursorRow returns the row of the screen in which the cursor's line begins. It is negative if that is above the screen.
func (p *LogPane) CursorRow() (row int) {
	if p.hit < p.buf.base {
		return 0
	}
	top := p.start()
	for i := top.line; i < min(p.buf.rank(p.hit), top.line+p.h); i++ {
		row += p.rows(i)
	}
	return row - top.row
}

// Below returns how many shown lines follow that of the cursor.
func (p *LogPane) Below() int { return p.buf.count() - p.buf.rank(p.hit+1) }

// MoveCursor moves by some shown lines, and scrolls as little as it can. On the last line, the pane follows.
func (p *LogPane) MoveCursor(by int) {
	count := p.buf.count()
	if count == 0 {
		return
	}
	i := max(0, min(p.buf.rank(max(p.hit, p.buf.base))+by, count-1))
	p.hit = p.buf.nth(i)
	p.SetFollow(i == count-1)

	top, last := p.start(), place{line: i, row: p.rows(i) - 1}
	switch {
	case p.follow:
	case (place{line: i}).above(top):
		p.set(place{line: i})
	case top.down(max(0, p.h-1), count, p.rows).above(last):
		p.set(last.up(max(0, p.h-1), p.rows))
	}
}

// ScrollWithCursor scrolls by rows, and so also through a line that is taller than the screen. If the screen is at
// that end already, the cursor goes to the end's line.
func (p *LogPane) ScrollWithCursor(rows int) {
	before := p.start()
	p.Move(rows)
	if p.start() == before || p.follow {
		p.MoveCursor(rows * p.buf.count())
		return
	}
	top, bottom := p.visible()
	p.hit = max(top, min(p.hit, bottom))
}

// PutCursor pauses, and shows a line in a row of the screen. For a hidden line it takes the next shown one.
func (p *LogPane) PutCursor(line, row int) {
	count := p.buf.count()
	if count == 0 {
		return
	}
	at := place{line: min(p.buf.rank(line), count-1)}
	p.hit = p.buf.nth(at.line)
	p.follow = false
	p.fitLayouts()
	if row < 0 {
		p.set(at.down(-row, count, p.rows))
	} else {
		p.set(at.up(row, p.rows))
	}
}

// Seek puts the cursor on the first shown line at or after t.
func (p *LogPane) Seek(t time.Time) {
	at := t.UnixNano()
	p.PutCursor(p.buf.base+sort.Search(p.buf.len(), func(i int) bool { return p.buf.get(p.buf.base+i).order >= at }), 0)
}
