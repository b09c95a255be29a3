package kit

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

// SetFollow resumes or pauses following.
func (p *LogPane) SetFollow(on bool) {
	if !on {
		p.pause()
		return
	}
	p.follow, p.row = true, 0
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
