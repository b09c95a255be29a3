package serial

import (
	"io"
	"strings"
	"unicode"
	"unicode/utf8"
)

// filter passes through text and the control sequences that a BIOS menu needs. It drops
// sequences that make the terminal reply, or that change its title, clipboard or modes.
type filter struct {
	to      io.Writer
	pending []byte // an incomplete character or sequence
}

const (
	drawing     = "@ABCDEFGHJKLMPSTXdfmr" // final bytes: cursor, erasing, scrolling, colours
	maxSequence = 256
)

func (f *filter) Write(p []byte) (int, error) {
	var out []byte
	for _, b := range p {
		f.pending = append(f.pending, b)
		whole, safe := judge(f.pending)
		if safe {
			out = append(out, f.pending...)
		}
		if whole || len(f.pending) > maxSequence {
			f.pending = f.pending[:0]
		}
	}
	_, err := f.to.Write(out)
	return len(p), err
}

// judge reports whether p is a complete character or sequence, and whether it is safe.
func judge(p []byte) (whole, safe bool) {
	last := p[len(p)-1]
	switch {
	case p[0] != 0x1b:
		r, _ := utf8.DecodeRune(p)
		return utf8.FullRune(p), r != utf8.RuneError && (unicode.IsGraphic(r) || strings.ContainsRune("\r\n\b\t", r))
	case len(p) == 1:
		return false, false
	case strings.IndexByte("]PX^_", p[1]) >= 0: // a control string, up to its terminator
		return last == '\a' || last == '\n' || last == '\\' && p[len(p)-2] == 0x1b, false
	case p[1] != '[':
		return last < 0x20 || last > 0x2f, false
	case len(p) == 2 || last >= 0x20 && last < 0x40:
		return false, false
	}
	params := string(p[2 : len(p)-1])
	return true, strings.Trim(params, "0123456789;") == "" && strings.IndexByte(drawing, last) >= 0 || params == "?25" && (last == 'h' || last == 'l')
}
