package kit

import (
	"sort"
	"time"
)

// Resize sets the size.
func (p *LogPane) Resize(w, h int) { p.w, p.h = w, h }

// Restyle sets the theme.
func (p *LogPane) Restyle(t *Theme) { p.theme = t; p.laid.reset() }

// Move scrolls by n rows. Scrolling up pauses following; reaching the end resumes it.
func (p *LogPane) Move(n int) {
	count := p.buf.count()
	if count == 0 {
		return
	}
	at := p.start()
	if n < 0 {
		if to := at.up(-n, p.rows); to != at {
			p.follow = false
			p.set(to)
		}
		return
	}
	if p.follow {
		return
	}
	to := at.down(n, count, p.rows)
	if low := lowest(count, p.h, p.rows); !to.above(low) {
		p.SetFollow(true)
		return
	}
	p.set(to)
}

// Page scrolls by n pages.
func (p *LogPane) Page(n int) { p.Move(n * max(1, p.h-1)) }

// HalfPage scrolls by n half pages.
func (p *LogPane) HalfPage(n int) { p.Move(n * max(1, p.h/2)) }

// Jump moves to the first line, or to the last line and resumes following.
func (p *LogPane) Jump(last bool) {
	if last {
		p.SetFollow(true)
		return
	}
	p.pause()
	p.set(place{})
}

// Scroll moves unwrapped lines sideways by n steps, stopping at the end of the widest
// visible line.
func (p *LogPane) Scroll(n int) {
	if p.wrap {
		return
	}
	widest := 0
	at := p.start()
	for i := at.line; i < min(p.buf.count(), at.line+p.h); i++ {
		widest = max(widest, Width(p.buf.get(p.buf.nth(i)).text))
	}
	p.left = max(0, min(p.left+n*sideways, widest-p.textWidth()))
}

// Seek pauses and moves to the first shown line at or after t.
func (p *LogPane) Seek(t time.Time) {
	p.pause()
	at := t.UnixNano()
	p.set(place{line: sort.Search(p.buf.count(), func(i int) bool {
		return p.buf.get(p.buf.nth(i)).order >= at
	})})
}

// SetFollow resumes or pauses following.
func (p *LogPane) SetFollow(on bool) {
	if !on {
		p.pause()
		return
	}
	p.follow, p.fresh, p.row = true, 0, 0
	p.admitWaiting()
}

// Following reports whether the pane is following new lines.
func (p *LogPane) Following() bool { return p.follow }

// SetWrap sets whether long lines are wrapped.
func (p *LogPane) SetWrap(on bool) { p.wrap, p.left, p.row = on, 0, 0 }

// Wrapped reports whether long lines are wrapped.
func (p *LogPane) Wrapped() bool { return p.wrap }

// pause stops following and keeps the current position.
func (p *LogPane) pause() {
	if p.follow {
		at := p.start()
		p.follow = false
		p.set(at)
	}
}

// set scrolls so that at is the top row.
func (p *LogPane) set(at place) {
	p.top, p.row = p.buf.end(), 0
	if at.line < p.buf.count() {
		p.top, p.row = p.buf.nth(at.line), at.row
	}
}

// start returns the top row, clamped so that there are no empty rows after the end.
func (p *LogPane) start() place {
	p.fitLayouts()
	count := p.buf.count()
	low := lowest(count, max(1, p.h), p.rows)
	if p.follow {
		return low
	}
	at := place{line: p.buf.rank(p.top)}
	if at.line < count {
		at.row = max(0, min(p.row, p.rows(at.line)-1))
	}
	if low.above(at) {
		return low
	}
	return at
}

// visible returns the numbers of the first and last lines on screen.
func (p *LogPane) visible() (top, bottom int) {
	count := p.buf.count()
	if count == 0 {
		return p.buf.base, p.buf.base
	}
	at := p.start()
	return p.buf.nth(at.line), p.buf.nth(at.down(max(0, p.h-1), count, p.rows).line)
}

// rows returns the height of the i-th shown line.
func (p *LogPane) rows(i int) int {
	if !p.wrap {
		return 1
	}
	e := p.buf.get(p.buf.nth(i))
	w := p.textWidth()
	if len(e.text) <= w { // text is never wider than its length in bytes
		return 1
	}
	return p.laid.get(e.text).rows()
}

// fitLayouts invalidates the cached layouts if the width has changed.
func (p *LogPane) fitLayouts() {
	if w := p.textWidth(); p.laid.w != w {
		p.laid.begin(w)
	}
}

// Visible returns the lines on screen in full, without times or source names.
func (p *LogPane) Visible() string {
	if p.buf.count() == 0 {
		return ""
	}
	at := p.start()
	end := at.down(max(0, p.h-1), p.buf.count(), p.rows)
	lines := make([]string, 0, p.h)
	for i := at.line; i <= end.line; i++ {
		lines = append(lines, p.buf.get(p.buf.nth(i)).text)
	}
	return unstyled(lines)
}

// Top returns the line at the top of the screen.
func (p *LogPane) Top() (LogLine, bool) {
	if p.buf.count() == 0 {
		return LogLine{}, false
	}
	return p.buf.line(p.buf.nth(p.start().line)), true
}

// Match returns the line of the current match, if that is on screen.
func (p *LogPane) Match() (LogLine, bool) {
	if top, bottom := p.visible(); p.hit < top || p.hit > bottom {
		return LogLine{}, false
	}
	return p.buf.line(p.hit), true
}

// ViewFrom is like View for a pane that follows, but begins with the last wanted line if that has scrolled away.
// It looks at no more than so many lines.
func (p *LogPane) ViewFrom(isWanted func(text string) bool, most int) string {
	count := p.buf.count()
	for i := count - 1; i >= max(0, count-most); i-- {
		if isWanted(p.buf.get(p.buf.nth(i)).text) {
			p.follow = false
			p.set(place{line: i})
			break
		}
	}

	defer p.SetFollow(true)
	return p.View()
}

// Select puts the cursor on the i-th shown line, and scrolls as little as shows it.
func (p *LogPane) Select(i int) {
	count := p.buf.count()
	if i < 0 || i >= count {
		return
	}
	p.hit = p.buf.nth(i)
	top, last := p.start(), place{line: i, row: p.rows(i) - 1}

	switch {
	case i == count-1:
		p.SetFollow(true)
	case (place{line: i}).above(top):
		p.follow = false
		p.set(place{line: i})
	case top.down(max(0, p.h-1), count, p.rows).above(last):
		p.follow = false
		p.set(last.up(max(0, p.h-1), p.rows))
	}
}

// SelectInRow is like Select, but puts the line in a row of the screen.
func (p *LogPane) SelectInRow(i, row int) {
	if i >= 0 && i < p.buf.count() {
		p.hit = p.buf.nth(i)
		p.follow = false
		p.fitLayouts()
		p.set(place{line: i}.up(row, p.rows))
	}
}

// SelectedRow returns the row of the screen in which the selected line begins.
func (p *LogPane) SelectedRow() (row int) {
	if p.hit < p.buf.base {
		return 0
	}
	top := p.start()
	for i := top.line; i < min(p.buf.rank(p.hit), top.line+p.h); i++ {
		row += p.rows(i)
	}
	return max(0, row-top.row)
}
