package kit

import (
	"sort"
	"strings"

	"github.com/charmbracelet/x/ansi"
)

// place identifies a screen row: a line and, when wrapping, a row within that line.
type place struct{ line, row int }

// The functions below walk over rows. rows returns a line's height and is called only for
// the lines visited, so the cost is independent of the length of the text.

// up returns the place n rows above p, stopping at the first row.
func (p place) up(n int, rows func(int) int) place {
	for p.row < n {
		if p.line == 0 {
			return place{}
		}
		n -= p.row + 1
		p.line--
		p.row = rows(p.line) - 1
	}
	p.row -= n
	return p
}

// down returns the place n rows below p, stopping at the last row of count lines.
func (p place) down(n, count int, rows func(int) int) place {
	for {
		left := rows(p.line) - 1 - p.row
		if n <= left {
			p.row += n
			return p
		}
		if p.line >= count-1 {
			p.row += left
			return p
		}
		n -= left + 1
		p = place{p.line + 1, 0}
	}
}

// lowest returns the top-of-screen place at which the last of count lines ends on screen
// row h.
func lowest(count, h int, rows func(int) int) place {
	if count == 0 {
		return place{}
	}
	return place{count - 1, rows(count-1) - 1}.up(h-1, rows)
}

func (p place) above(q place) bool {
	return p.line < q.line || p.line == q.line && p.row < q.row
}

// laid is a line prepared for drawing, with its row offsets and styles.
type laid struct {
	text   string
	plain  bool
	starts []int  // row offsets, nil if the line is plain and fits
	spans  []span // the line's own styles
	marks  []span // search matches
	used   int    // frame in which it was last drawn
}

// wrapAt computes the row offsets for width w. It breaks only a word that takes more than half a row.
func (l *laid) wrapAt(w int) {
	l.starts = nil
	if l.plain = plain(l.text); l.plain && len(l.text) <= w {
		return
	}

	l.starts = append(l.starts, 0)
	used, word, wordWidth := 0, 0, 0
	for i := 0; i < len(l.text); {
		n, c := 1, 1
		if !l.plain {
			n, c = unit(l.text[i:])
		}
		if used+c > w && used > 0 {
			if wordWidth+c > w/2 {
				word, wordWidth = i, 0
			}
			l.starts = append(l.starts, word)
			used = wordWidth
		}

		used += c
		wordWidth += c
		if i += n; l.text[i-1] == ' ' {
			word, wordWidth = i, 0
		}
	}
}

// rows returns the line's height when wrapped.
func (l *laid) rows() int { return max(1, len(l.starts)) }

// row returns the byte range of row r.
func (l *laid) row(r int) (from, to int) {
	if l.starts == nil {
		return 0, len(l.text)
	}
	to = len(l.text)
	if r+1 < len(l.starts) {
		to = l.starts[r+1]
	}
	return l.starts[r], to
}

// window returns the byte range of an unwrapped line that falls between columns left and
// left+w. pad compensates for a split wide character, and more reports whether the line
// continues.
func (l *laid) window(left, w int) (pad, from, to int, more bool) {
	if l.plain {
		from, to = min(left, len(l.text)), min(left+w, len(l.text))
		return 0, from, to, to < len(l.text)
	}
	from, pad = at(l.text, left)
	to = from
	for used := pad; to < len(l.text); {
		n, c := unit(l.text[to:])
		if used+c > w {
			return pad, from, to, true
		}
		used += c
		to += n
	}
	return pad, from, to, false
}

// find returns the row of a match and, for unwrapped lines, the horizontal offset that makes
// it visible, given the current offset left.
func (l *laid) find(m span, wrap bool, w, left int) (row, scroll int) {
	if wrap {
		return max(0, sort.SearchInts(l.starts, m.from+1)-1), left
	}
	column := Width(l.text[:m.from])
	if end := column + Width(l.text[m.from:m.to]); column < left || end > left+w-1 {
		left = max(0, column-w/3)
		if end < w {
			left = 0
		}
	}
	return 0, left
}

// draw writes a row, exactly w columns wide.
func (l *laid) draw(b *strings.Builder, t *Theme, p drawing) {
	pad, from, to, more := 0, 0, 0, false
	if p.wrap {
		from, to = l.row(p.row)
	} else if pad, from, to, more = l.window(p.left, p.w); more {
		pad, from, to, _ = l.window(p.left, p.w-1)
	}
	used := pad + Width(l.text[from:to])
	if used > p.w { // a wide character in a one-column pane
		b.WriteString(spaces(p.w))
		return
	}
	b.WriteString(spaces(pad))
	paint(b, l.text, from, to, p.base, l.spans, l.marks, p.mark)
	if more && used < p.w {
		b.WriteString(spaces(p.w - 1 - used))
		b.WriteString(t.Dim.Paint(t.Glyph.More))
		return
	}
	b.WriteString(spaces(p.w - used))
}

// drawing holds the parameters for drawing a row.
type drawing struct {
	w, left, row int
	wrap         bool
	base, mark   Style
}

// layouts caches recently drawn lines, so that frames stay cheap even if a line is very
// long.
type layouts struct {
	lines map[string]*laid
	w     int
	turn  int
	by    ansi.Method
	find  *matcher
	parse func(string) (text string, styles []span)
}

// begin starts a frame of width w and evicts lines not drawn in the last two frames.
func (s *layouts) begin(w int) {
	s.turn++
	if by := method(); s.lines == nil || s.w != w || s.by != by {
		s.lines, s.w, s.by = map[string]*laid{}, w, by
	}
	if s.turn%2 == 0 {
		for k, l := range s.lines {
			if l.used < s.turn-2 {
				delete(s.lines, k)
			}
		}
	}
}

// reset clears the cache after the search or styles have changed.
func (s *layouts) reset() { s.lines = nil }

// get returns the prepared form of a line.
func (s *layouts) get(line string) *laid {
	l := s.lines[line]
	if l == nil {
		l = &laid{}
		l.text, l.spans = s.parse(line)
		l.wrapAt(max(1, s.w))
		if s.find != nil {
			l.marks = s.find.all(l.text)
		}
		if s.lines == nil {
			s.lines = map[string]*laid{}
		}
		s.lines[line] = l
	}
	l.used = s.turn
	return l
}
