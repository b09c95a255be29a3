package bmc

import (
	"strconv"
	"strings"
	"unicode/utf8"

	"ringside/backends/base/sanitize"
)

// pageRows is the height of a firmware's screen. Installers use one row less.
const pageRows = 25

// page is a screen that a program draws by moving the cursor, as installers and firmware do. Read as
// lines, its words would run together, and a clock in its corner would push the rest out.
type page struct {
	rows        [keptLines][]rune
	row, column int
	pending     []byte // an unfinished character or escape sequence
	drawsFrames bool   // letters stand for the lines of a frame
}

// add takes one byte, and reports whether the page is over, because it is cleared or scrolls.
func (p *page) add(b byte) (isOver bool) {
	const escape, shiftOut, shiftIn = 0x1b, 0x0e, 0x0f
	if b < ' ' {
		p.pending = p.pending[:0]
	}
	p.pending = append(p.pending, b)
	text := string(p.pending)
	if !isComplete(text) {
		return false
	}
	p.pending = p.pending[:0]

	switch {
	case text[0] == escape:
		return p.obey(text)
	case b == '\n':
		p.moveTo(p.row+1, p.column)
		return p.row >= pageRows
	case b == '\r':
		p.column = 0
	case b == '\b':
		p.moveTo(p.row, p.column-1)
	case b == '\t':
		p.moveTo(p.row, p.column/8*8+8)
	case b == shiftOut, b == shiftIn:
		p.drawsFrames = b == shiftOut
	case b >= ' ':
		for _, r := range text {
			p.put(r)
		}
	}
	return false
}

// isComplete reports whether text is a whole character or escape sequence (ECMA-48).
func isComplete(text string) bool {
	last := text[len(text)-1]
	switch {
	case len(text) >= keptBytes:
		return true
	case strings.HasPrefix(text, "\x1b]"): // a title, which a control character ends
		return false
	case strings.HasPrefix(text, "\x1b["):
		return len(text) > 2 && last >= '@'
	case text[0] == '\x1b':
		return last >= '0'
	}
	return utf8.FullRuneInString(text)
}

// obey carries out an escape sequence, and reports whether it ends the page.
func (p *page) obey(sequence string) (isOver bool) {
	numbers, isControl := strings.CutPrefix(sequence[:len(sequence)-1], "\x1b[")
	if !isControl {
		switch sequence[1:] {
		case "(0", "(B":
			p.drawsFrames = sequence[2] == '0'
		case "M":
			p.moveTo(p.row-1, p.column)
		}
		return sequence == "\x1bc"
	}

	first, second, _ := strings.Cut(numbers, ";")
	mode, _ := strconv.Atoi(first) // 0 is the default
	column, _ := strconv.Atoi(second)
	count := min(max(1, mode), keptBytes)

	switch sequence[len(sequence)-1] {
	case 'H', 'f':
		p.moveTo(count-1, column-1)
	case 'A':
		p.moveTo(p.row-count, p.column)
	case 'B':
		p.moveTo(p.row+count, p.column)
	case 'C':
		p.moveTo(p.row, p.column+count)
	case 'D':
		p.moveTo(p.row, p.column-count)
	case 'K':
		p.eraseInRow(mode)
	case 'J':
		if mode != 0 || p.row+p.column == 0 {
			return true
		}
		p.eraseInRow(mode)
		clear(p.rows[p.row+1:])
	}
	return false
}

func (p *page) moveTo(row, column int) {
	p.row = min(max(0, row), len(p.rows)-1)
	p.column = min(max(0, column), keptBytes-1)
}

func (p *page) eraseInRow(mode int) {
	const toEnd, fromStart = 0, 1
	for i := range p.rows[p.row] {
		stays := (mode == toEnd && i < p.column) || (mode == fromStart && i > p.column)
		if !stays {
			p.rows[p.row][i] = ' '
		}
	}
}

func (p *page) put(r rune) {
	isFrame := (p.drawsFrames && r >= '_') || (r >= '─' && r <= '▟')
	if isFrame || r == utf8.RuneError {
		r = ' '
	}

	for len(p.rows[p.row]) <= p.column {
		p.rows[p.row] = append(p.rows[p.row], ' ')
	}
	p.rows[p.row][p.column] = r
	p.moveTo(p.row, p.column+1)
}

// text returns the rows that have words, without their layout.
func (p *page) text() (lines []string) {
	for _, row := range p.rows {
		if words := strings.Fields(sanitize.Line(string(row))); len(words) > 0 {
			lines = append(lines, strings.Join(words, " "))
		}
	}
	return lines
}
