package kit

import (
	"slices"
	"sort"
	"time"
)

// logBuffer holds the newest lines of one or more logs in time order, up to a limit on
// lines and bytes. A line keeps its number when older lines are dropped; the number changes
// only when lines are inserted before it.
//
// Lines from one source always stay in arrival order, even if the source's clock goes
// backwards: a line is never treated as older than its predecessor.
type logBuffer struct {
	maxLines, maxBytes int

	lines []logEntry // entries before index head have been dropped
	head  int
	base  int // line number of lines[head]
	bytes int

	names   map[string]uint16
	sources []logSource
	nameW   int // width of the widest name

	shown positions // numbers of the lines that match the filter, if any
	hits  positions // numbers of the shown lines that match the search
	only  func(*logEntry) bool
	find  func(*logEntry) bool
}

type logEntry struct {
	at    int64 // Unix nanoseconds; 0 if unknown
	order int64 // sort key
	text  string
	from  uint16 // index into sources
	flags logFlags
}

type logFlags uint8

const (
	fromErr logFlags = 1 << iota
	isNote
	passes // matches the filter
	found  // matches the search
)

type logSource struct {
	name  string
	style Style
	last  int64 // sort key of its newest line
}

// entryBytes is the memory overhead per line.
const entryBytes = 48

func (b *logBuffer) len() int            { return len(b.lines) - b.head }
func (b *logBuffer) end() int            { return b.base + b.len() } // one past the last line number
func (b *logBuffer) get(n int) *logEntry { return &b.lines[b.head+n-b.base] }

// count returns the number of lines that match the filter. nth returns the line number of
// the i-th match, and rank counts the matches before a line number.
func (b *logBuffer) count() int {
	if b.only == nil {
		return b.len()
	}
	return b.shown.len()
}

func (b *logBuffer) nth(i int) int {
	if b.only == nil {
		return b.base + i
	}
	return b.shown.get(i)
}

func (b *logBuffer) rank(n int) int {
	if b.only == nil {
		return max(0, min(n-b.base, b.len()))
	}
	return b.shown.rank(n)
}

// add inserts lines in time order, searching from the end. Each anchor points to a line number,
// which is adjusted when lines are inserted before it.
func (b *logBuffer) add(lines []LogLine, anchors ...*int) {
	batch := make([]logEntry, len(lines))
	for i, l := range lines {
		e := b.entry(l)
		s := &b.sources[e.from]
		if e.order = max(e.at, s.last); s.last == 0 && e.at == 0 && b.len() > 0 {
			e.order = b.lines[len(b.lines)-1].order
		}
		s.last = e.order
		b.judge(&e)
		b.bytes += len(e.text) + entryBytes
		batch[i] = e
	}
	slices.SortStableFunc(batch, byOrder)
	if len(batch) == 0 {
		return
	}
	old := b.len()
	from := sort.Search(old, func(i int) bool { return b.lines[b.head+i].order > batch[0].order })
	for _, a := range anchors {
		if i := *a - b.base; i >= from && i < old {
			order := b.lines[b.head+i].order
			*a += sort.Search(len(batch), func(i int) bool { return batch[i].order >= order })
		}
	}
	b.lines = append(b.lines, batch...)
	merge(b.lines[b.head+from:], old-from, batch)
	b.index(b.base + from)
	b.trim()
}

func byOrder(x, y logEntry) int {
	switch {
	case x.order < y.order:
		return -1
	case x.order > y.order:
		return 1
	}
	return 0
}

// merge merges a sorted batch into the first n sorted entries of the slice all, which has
// room for both. If times are equal, batch entries go last.
func merge(all []logEntry, n int, batch []logEntry) {
	i, j := n-1, len(batch)-1
	for k := len(all) - 1; j >= 0; k-- {
		if i >= 0 && all[i].order > batch[j].order {
			all[k] = all[i]
			i--
		} else {
			all[k] = batch[j]
			j--
		}
	}
}

func (b *logBuffer) entry(l LogLine) logEntry {
	e := logEntry{text: l.Text, from: b.source(l.Source, l.SourceStyle)}
	if !l.At.IsZero() {
		e.at = l.At.UnixNano()
	}
	if l.Err {
		e.flags |= fromErr
	}
	if l.Note {
		e.flags |= isNote
	}
	return e
}

func (b *logBuffer) source(name string, style Style) uint16 {
	i, ok := b.names[name]
	if !ok {
		if b.names == nil {
			b.names = map[string]uint16{}
		}
		i = uint16(len(b.sources))
		b.names[name] = i
		b.sources = append(b.sources, logSource{name: name})
		b.nameW = max(b.nameW, Width(name))
	}
	b.sources[i].style = style
	return i
}

// line returns entry n as the original LogLine.
func (b *logBuffer) line(n int) LogLine {
	e := b.get(n)
	s := b.sources[e.from]
	l := LogLine{Err: e.flags&fromErr != 0, Note: e.flags&isNote != 0, Source: s.name, SourceStyle: s.style, Text: e.text}
	if e.at != 0 {
		l.At = time.Unix(0, e.at)
	}
	return l
}

// judge applies the filter and the search to a line.
func (b *logBuffer) judge(e *logEntry) {
	e.flags &^= passes | found
	if b.only == nil || b.only(e) {
		e.flags |= passes
	}
	if b.find != nil && b.find(e) {
		e.flags |= found
	}
}

// rejudge re-evaluates all lines after the filter or search has changed.
func (b *logBuffer) rejudge() {
	for i := b.head; i < len(b.lines); i++ {
		b.judge(&b.lines[i])
	}
	b.reindex()
}

func (b *logBuffer) reindex() {
	b.shown, b.hits = positions{}, positions{}
	b.index(b.base)
}

// index rebuilds the lists of shown lines and hits, starting at line number from.
func (b *logBuffer) index(from int) {
	if b.only == nil && b.find == nil {
		return
	}
	b.shown.cut(from)
	b.hits.cut(from)
	for n := from; n < b.end(); n++ {
		flags := b.get(n).flags
		if flags&passes == 0 {
			continue
		}
		if b.only != nil {
			b.shown.add(n)
		}
		if flags&found != 0 {
			b.hits.add(n)
		}
	}
}

// trim drops the oldest lines until the buffer is within its limits. It always keeps the
// newest line.
func (b *logBuffer) trim() {
	for b.len() > 1 && (b.len() > b.maxLines || b.bytes > b.maxBytes) {
		e := &b.lines[b.head]
		b.bytes -= len(e.text) + entryBytes
		*e = logEntry{}
		b.head++
		b.base++
	}
	b.shown.dropBefore(b.base)
	b.hits.dropBefore(b.base)
	if b.head > 1024 && b.head > len(b.lines)/2 {
		n := copy(b.lines, b.lines[b.head:])
		clear(b.lines[n:])
		b.lines, b.head = b.lines[:n], 0
	}
}

// positions is a sorted list of numbers that grows at the end and can be trimmed at either
// end.
type positions struct {
	all  []int
	head int
}

func (p *positions) len() int      { return len(p.all) - p.head }
func (p *positions) get(i int) int { return p.all[p.head+i] }
func (p *positions) add(n int)     { p.all = append(p.all, n) }

// rank returns the number of elements less than n.
func (p *positions) rank(n int) int { return sort.SearchInts(p.all[p.head:], n) }

func (p *positions) cut(from int) { p.all = p.all[:p.head+p.rank(from)] }

func (p *positions) dropBefore(n int) {
	p.head += p.rank(n)
	if p.head > 1024 && p.head > len(p.all)/2 {
		p.all = p.all[:copy(p.all, p.all[p.head:])]
		p.head = 0
	}
}
