package kit

import (
	"fmt"
	"strings"
	"time"
)

// LogLine is one line of a log. Text must already be sanitized.
type LogLine struct {
	At          time.Time
	Err         bool   // from stderr
	Source      string // the container's name, when logs are merged
	SourceStyle Style
	Text        string
	Note        bool // added by Ringside, such as "restarted"
}

// Times selects how a log pane shows timestamps.
type Times int

// Timestamp formats.
const (
	TimesNone  Times = iota
	TimesClock       // 15:04:05
	TimesFull        // 2006-01-02 15:04:05.000
	TimesAge         // 3m
	TimesDay         // Jan  2 15:04:05
)

// Streams selects whether a log pane shows stdout, stderr or both.
type Streams int

// Stream selections.
const (
	StreamsBoth Streams = iota
	StreamsOut
	StreamsErr
)

// LogPane displays a growing log. The cost of drawing a frame, handling a key or adding a
// line is independent of the number of lines kept. Changing the filter or search scans all
// lines once.
type LogPane struct {
	Now   time.Time // used for ages; set it on each refresh
	Empty string    // placeholder for when no lines are shown

	theme *Theme
	w, h  int
	buf   logBuffer
	laid  layouts

	follow  bool
	top     int // number of the top line, while paused
	row     int // wrapped row within that line
	left    int // horizontal scroll offset, when not wrapping
	wrap    bool
	times   Times
	streams Streams

	query, only string
	finder      *matcher
	hit         int // number of the line under the cursor, or noHit
}

// noHit is less than any line number.
const noHit = -1

// NewLogPane returns a pane that follows new lines. It keeps at most the given number of
// lines, and roughly the given number of bytes.
func NewLogPane(lines, bytes int) *LogPane {
	p := &LogPane{theme: NewTheme(true, false), follow: true, wrap: true, hit: noHit}
	p.buf.maxLines, p.buf.maxBytes = max(1, lines), bytes
	p.SetFormat(nil)
	return p
}

// SetFormat sets how a line's text is drawn; nil draws it as it is. Filters and searches still read
// the original.
func (p *LogPane) SetFormat(format func(string) string) {
	p.laid.parse = func(text string) (string, []span) {
		if format != nil {
			text = format(text)
		}
		return text, levels(p.theme, text)
	}
	p.row = 0
	p.laid.reset()
}

// Append inserts lines in time order, preserving arrival order within each source.
func (p *LogPane) Append(lines []LogLine) {
	p.buf.add(lines, &p.top, &p.hit)
	if p.top < p.buf.base {
		p.top, p.row = p.buf.base, 0
	}
}

// Clear drops all lines but keeps the filter, search and display settings.
func (p *LogPane) Clear() {
	old := p.buf
	p.buf = logBuffer{maxLines: old.maxLines, maxBytes: old.maxBytes, only: old.only, find: old.find}
	p.top, p.row, p.hit, p.follow = 0, 0, noHit, true
	p.laid.reset()
}

// Len returns the number of lines kept.
func (p *LogPane) Len() int { return p.buf.len() }

// Shown returns the number of lines that match the filter.
func (p *LogPane) Shown() int { return p.buf.count() }

// Lines returns the lines that match the filter.
func (p *LogPane) Lines() []LogLine {
	out := make([]LogLine, p.buf.count())
	for i := range out {
		out[i] = p.buf.line(p.buf.nth(i))
	}
	return out
}

// Search highlights matches and, if none is on screen, moves to the nearest one, preferring
// older lines. The query is plain text or a regular expression, and is case-sensitive only
// if it contains upper case. An empty query clears the search.
func (p *LogPane) Search(query string) {
	p.query, p.finder = query, newMatcher(query)
	p.laid.find = p.finder
	p.laid.reset()
	p.buf.find = nil
	if m := p.finder; m != nil {
		p.buf.find = func(e *logEntry) bool { return m.in(e.text) }
	}
	p.buf.rejudge()
	hits := &p.buf.hits
	if hits.len() == 0 {
		return
	}
	_, bottom := p.visible()
	i := hits.rank(bottom+1) - 1
	p.goTo(max(0, i))
}

// Next moves to the next matching line, or to the previous one if n is -1.
func (p *LogPane) Next(n int) {
	hits := &p.buf.hits
	if hits.len() == 0 {
		return
	}
	i := hits.rank(p.hit)
	if isBetween := n > 0 && hits.rank(p.hit+1) == i; isBetween {
		i-- // the cursor is on no match, so i is the next one already
	}
	if p.hit < p.buf.base { // no current match; start from the edge of the screen
		top, bottom := p.visible()
		if i = hits.rank(top) - 1; n < 0 {
			i = hits.rank(bottom + 1)
		}
	}
	p.goTo(((i+n)%hits.len() + hits.len()) % hits.len())
}

// HasMatchAbove reports whether a line before that of the cursor matches.
func (p *LogPane) HasMatchAbove() bool { return p.buf.hits.rank(p.hit) > 0 }

// goTo pauses, and puts the cursor on hit i. If that is off screen, it scrolls there.
func (p *LogPane) goTo(i int) {
	p.hit = p.buf.hits.get(i)
	l := p.laid.get(p.buf.get(p.hit).text)
	target := place{line: p.buf.rank(p.hit)}
	if len(l.marks) > 0 {
		target.row, p.left = l.find(l.marks[0], p.wrap, p.textWidth(), p.left)
	}
	p.pause()
	top := p.start()
	end := top.down(max(0, p.h-1), p.buf.count(), p.rows)
	if target.above(top) || end.above(target) {
		p.set(target.up(p.h/3, p.rows))
	}
}

// Matches returns the position among matching lines ("3/17"), "none", or "" if there is no
// search.
func (p *LogPane) Matches() string {
	hits := &p.buf.hits
	switch {
	case p.query == "":
		return ""
	case hits.len() == 0:
		return "none"
	case p.hit < p.buf.base || hits.rank(p.hit+1) == hits.rank(p.hit): // the cursor is on no match
		return fmt.Sprintf("-/%d", hits.len())
	}
	return fmt.Sprintf("%d/%d", hits.rank(p.hit)+1, hits.len())
}

// Only restricts the pane to lines that match query or, if query starts with !, to those
// that do not. An empty query shows all lines.
func (p *LogPane) Only(query string) { p.only = query; p.refilter() }

// SetStreams sets which streams are shown. Notes belong to both.
func (p *LogPane) SetStreams(m Streams) { p.streams = m; p.refilter() }

// Streams reports which streams are shown.
func (p *LogPane) Streams() Streams { return p.streams }

// refilter applies the filter to all lines. The top line stays in place or, if it is now
// hidden, is replaced by the next shown line.
func (p *LogPane) refilter() {
	query, not := strings.CutPrefix(p.only, "!")
	m, streams := newMatcher(query), p.streams
	p.buf.only = nil
	if m != nil || streams != StreamsBoth {
		p.buf.only = func(e *logEntry) bool {
			if fromErr := e.flags&fromErr != 0; e.flags&isNote == 0 &&
				(streams == StreamsOut && fromErr || streams == StreamsErr && !fromErr) {
				return false
			}
			return m == nil || m.in(e.text) != not
		}
	}
	p.row = 0
	p.buf.rejudge()
}

// SetTimes sets how times are shown.
func (p *LogPane) SetTimes(m Times) { p.times = m }

// Times reports how times are shown.
func (p *LogPane) Times() Times { return p.times }

// Status describes the filter and the search.
func (p *LogPane) Status() string {
	var parts []string
	if p.streams != StreamsBoth {
		parts = append(parts, "only "+map[Streams]string{StreamsOut: "stdout", StreamsErr: "stderr"}[p.streams])
	}
	if p.only != "" {
		parts = append(parts, "only "+p.only)
	}
	if p.query != "" {
		parts = append(parts, fmt.Sprintf("/%s %s", p.query, p.Matches()))
	}
	return strings.Join(parts, "  ")
}
