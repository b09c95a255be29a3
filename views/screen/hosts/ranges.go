package hosts

import (
	"strconv"
	"strings"
)

// span is a host name pattern such as "sw[001-040,77]" or "r[1-2]n[01-10]", split into
// alternating text and numbers. It matches names without expanding the pattern, so it costs
// the same for ten hosts as for a million.
type span struct {
	text    []string
	numbers [][]bounds // the ranges between the text parts
	open    bool       // the last bracket is still open; match what precedes it
}

// bounds is an inclusive range of numbers, zero-padded to digits.
type bounds struct{ from, to, digits int }

// Ranges returns a name matcher for a filter word that contains a bracket, or nil for any
// other word. For a partly typed word, only the complete part is matched, so the list does
// not flicker. The word and the names must be lower case.
func Ranges(word string) func(name string) bool {
	if !strings.Contains(word, "[") {
		return nil
	}
	var all []span
	for _, p := range splitNames(word) {
		all = append(all, parseSpan(p))
	}
	return func(name string) bool {
		for i := range all {
			if all[i].match(name) {
				return true
			}
		}
		return false
	}
}

// splitNames splits word at commas outside brackets.
func splitNames(word string) (parts []string) {
	from, inside := 0, false
	for i := range len(word) {
		switch c := word[i]; {
		case c == '[':
			inside = true
		case c == ']':
			inside = false
		case c == ',' && !inside:
			parts = append(parts, word[from:i])
			from = i + 1
		}
	}
	if from < len(word) {
		parts = append(parts, word[from:])
	}
	return parts
}

func parseSpan(pattern string) span {
	var s span
	for {
		text, rest, ranged := strings.Cut(pattern, "[")
		s.text = append(s.text, text)
		if !ranged {
			return s
		}
		inside, after, closed := strings.Cut(rest, "]")
		if !closed {
			s.open = true
			return s
		}
		var list []bounds
		for part := range strings.SplitSeq(inside, ",") {
			lo, hi, ok := strings.Cut(part, "-")
			if !ok {
				hi = lo
			}
			from, err := strconv.Atoi(lo)
			to, bad := strconv.Atoi(hi)
			if err == nil && bad == nil && len(lo) <= 9 && len(hi) <= 9 {
				list = append(list, bounds{from, to, len(lo)})
			}
		}
		s.numbers = append(s.numbers, list)
		pattern = after
	}
}

func (s *span) match(name string) bool {
	for i, text := range s.text {
		rest, ok := strings.CutPrefix(name, text)
		if !ok {
			return false
		}
		name = rest
		if i == len(s.numbers) {
			break
		}
		n := 0
		for n < len(name) && name[n] >= '0' && name[n] <= '9' {
			n++
		}
		if !within(name[:n], s.numbers[i]) {
			return false
		}
		name = name[n:]
	}
	return name == "" || s.open
}

func within(digits string, list []bounds) bool {
	if digits == "" || len(digits) > 9 {
		return false
	}
	v, _ := strconv.Atoi(digits)
	for _, b := range list {
		padded := len(digits) == b.digits || len(digits) > b.digits && digits[0] != '0'
		if v >= b.from && v <= b.to && padded {
			return true
		}
	}
	return false
}
