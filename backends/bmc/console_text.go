package bmc

import (
	"slices"
	"strings"
	"sync"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
)

// Limits of a Transcript.
const (
	keptLines = 60
	keptBytes = 1 << 10 // per line
)

// Transcript keeps the last lines of a serial console. It is safe for concurrent use.
type Transcript struct {
	mu    sync.Mutex
	lines []string
	open  []byte // the line being written
	page  *page  // nil unless a program is drawing a whole screen
}

func (t *Transcript) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, b := range p {
		if t.page == nil {
			t.addToLine(b)
		} else if isOver := t.page.add(b); isOver {
			t.keep(append(t.lines, t.page.text()...))
			t.page = nil
		}
	}
	return len(p), nil
}

func (t *Transcript) addToLine(b byte) {
	switch {
	case b == '\n' || b == '\r':
		t.endLine()
	case b == '\b': // used by progress counters
		t.open = t.open[:max(0, len(t.open)-1)]
	case len(t.open) < keptBytes:
		t.open = append(t.open, b)
	}

	if b != 'H' {
		return
	}
	if move := cursorPosition.FindString(string(t.open)); move != "" {
		t.endLine()
		t.page = new(page)
		t.page.obey(move)
	}
}

var cursorPosition = lazyregexp.New(`\x1b\[[\d;]*H$`)

func (t *Transcript) endLine() {
	t.keep(t.ended(t.lines))
	t.open = t.open[:0]
}

func (t *Transcript) keep(lines []string) { t.lines = lines[max(0, len(lines)-keptLines):] }

// ended appends the current line unless it is blank.
func (t *Transcript) ended(lines []string) []string {
	if line := strings.TrimRight(sanitize.Line(string(t.open)), " "); line != "" {
		return append(lines, line)
	}
	return lines
}

// Lines returns the lines, which are safe to print.
func (t *Transcript) Lines() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.page != nil {
		return slices.Concat(t.lines, t.page.text())
	}
	return t.ended(slices.Clone(t.lines))
}
