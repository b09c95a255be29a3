package fleet

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// MaxHosts is the maximum number of hosts in a fleet, and of names in a range.
const MaxHosts = 100_000

// numbered is a name and its number, which is taken from the last range or, if there is
// none, from the last run of digits. digits is "" if the name has no number.
type numbered struct{ name, digits string }

// expand returns the names in a pattern, in order: "sw[001-003,7]" is sw001 sw002 sw003 sw7,
// and "r[1-2]n[1-2]" is r1n1 r1n2 r2n1 r2n2. Patterns can be joined with commas. Numbers are
// padded to the width of the range's lower bound.
func expand(pattern string) ([]numbered, error) {
	parts, err := splitPattern(pattern)
	if err != nil {
		return nil, err
	}
	var out []numbered
	for _, p := range parts {
		names, err := expandOne(p, MaxHosts-len(out))
		if err != nil {
			return nil, err
		}
		out = append(out, names...)
	}
	if len(out) == 1 {
		return out, nil
	}
	seen := make(map[string]struct{}, len(out))
	for _, h := range out {
		if _, twice := seen[h.name]; twice {
			return nil, fmt.Errorf("%q appears twice in the range", h.name)
		}
		seen[h.name] = struct{}{}
	}
	return out, nil
}

// splitPattern splits a pattern at commas outside brackets.
func splitPattern(pattern string) ([]string, error) {
	var parts []string
	from, open := 0, false
	for i := range len(pattern) {
		switch c := pattern[i]; {
		case c == '[' && open:
			return nil, fmt.Errorf("nested [")
		case c == ']' && !open:
			return nil, fmt.Errorf("unmatched ]")
		case c == '[' || c == ']':
			open = c == '['
		case c == ',' && !open:
			parts = append(parts, pattern[from:i])
			from = i + 1
		}
	}
	if open {
		return nil, fmt.Errorf("unmatched [")
	}
	parts = append(parts, pattern[from:])
	if slices.Contains(parts, "") {
		return nil, fmt.Errorf("a name is missing")
	}
	return parts, nil
}

func expandOne(pattern string, room int) ([]numbered, error) {
	before, rest, ranged := strings.Cut(pattern, "[")
	out := []numbered{{before, lastDigits(before)}}
	for ranged {
		inside, after, _ := strings.Cut(rest, "]")
		var between string
		between, rest, ranged = strings.Cut(after, "[")
		numbers, err := expandNumbers(inside, room/len(out))
		if err != nil {
			return nil, err
		}
		next := make([]numbered, 0, len(out)*len(numbers))
		for _, h := range out {
			for _, n := range numbers {
				next = append(next, numbered{h.name + n + between, n})
			}
		}
		out = next
	}
	if len(out) > room {
		return nil, fmt.Errorf("more than %d names", MaxHosts)
	}
	return out, nil
}

// expandNumbers expands the contents of a bracket, such as "001-003,7". room is the maximum
// number of results.
func expandNumbers(inside string, room int) ([]string, error) {
	var out []string
	for part := range strings.SplitSeq(inside, ",") {
		lo, hi, ranged := strings.Cut(part, "-")
		if !ranged {
			hi = lo
		}
		from, err := number(lo, part)
		if err != nil {
			return nil, err
		}
		to, err := number(hi, part)
		switch {
		case err != nil:
			return nil, err
		case to < from:
			return nil, fmt.Errorf("[%s] runs backwards", part)
		case len(hi) < len(lo) || hi[0] == '0' && len(hi) != len(lo):
			return nil, fmt.Errorf("[%s] has bounds of different widths", part)
		case to-from >= room-len(out):
			return nil, fmt.Errorf("more than %d names", MaxHosts)
		}
		for n := from; n <= to; n++ {
			out = append(out, pad(n, len(lo)))
		}
	}
	return out, nil
}

// number parses a range bound of one to nine digits.
func number(digits, part string) (int, error) {
	if n := len(digits); n == 0 || n > 9 || strings.Trim(digits, "0123456789") != "" {
		return 0, errors.New("[ ] must contain numbers or ranges of up to 9 digits")
	}
	return strconv.Atoi(digits)
}

func pad(n, width int) string {
	s := strconv.Itoa(n)
	if len(s) >= width {
		return s
	}
	return "000000000"[:width-len(s)] + s
}

func lastDigits(s string) string {
	_, digits, _ := cutDigits(s)
	return digits
}

// cutDigits splits a name around its last run of digits.
func cutDigits(s string) (before, digits, after string) {
	end := strings.LastIndexAny(s, "0123456789") + 1
	begin := end
	for begin > 0 && s[begin-1] >= '0' && s[begin-1] <= '9' {
		begin--
	}
	return s[:begin], s[begin:end], s[end:]
}
