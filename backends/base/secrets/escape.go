package secrets

import (
	"html"
	"strings"
	"unicode/utf8"
)

// unescape removes one layer of backslash, URL and HTML escapes from text. places maps each
// output byte to its offset in the original text. The argument at is the same mapping for
// the input, or nil if the input is the original. more is false if there were no escapes.
func unescape(text string, at []int) (out string, places []int, more bool) {
	var b []byte
	done := 0 // text[:done] has been copied to b
	copyTo := func(i int) {
		b = append(b, text[done:i]...)
		for ; done < i; done++ {
			places = append(places, place(at, done))
		}
	}
	run := 0 // length of the current run of base64 characters
	for i := 0; i < len(text); i++ {
		var r []byte
		n := 0
		switch c := text[i]; {
		case fold[c] != '+' && (letter(c) || c == '/' || c == '_'), c == '+', c == '-':
			run++
			continue
		case c == '\\' || c == '%' || c == '&':
			r, n = escaped(text[i:])
		case c <= ' ' && run >= wrapped: // base64 continues on the next line
			if next := strings.TrimLeft(text[i:], " \r\n"); next != "" && (letter(next[0]) || next[0] == '+' || next[0] == '/') {
				n = len(text[i:]) - len(next)
			}
		}
		run = 0
		if n == 0 {
			continue
		}
		copyTo(i)
		b = append(b, r...)
		for range r {
			places = append(places, place(at, i))
		}
		done = i + n
		i = done - 1
	}
	if done == 0 {
		return text, at, false
	}
	copyTo(len(text))
	return string(b), append(places, place(at, len(text))), true
}

// wrapped is the shortest line length at which base64 is wrapped (RFC 7468, RFC 2045).
const wrapped = 64

func place(at []int, i int) int {
	if at == nil {
		return i
	}
	return at[i]
}

// escaped decodes the escape at the start of s and returns its length, or 0 if there is
// none.
func escaped(s string) (stands []byte, n int) {
	code := func(from, digits int) (r rune, ok bool) {
		if len(s) < from+digits {
			return 0, false
		}
		for _, c := range []byte(s[from : from+digits]) {
			i := strings.IndexByte("0123456789abcdefABCDEF", c)
			if i < 0 {
				return 0, false
			}
			if i > 15 {
				i -= 6
			}
			r = r<<4 | rune(i)
		}
		return r, true
	}
	switch {
	case s[0] == '%':
		if r, ok := code(1, 2); ok {
			return []byte{byte(r)}, 3
		}
	case s[0] == '&':
		if end := strings.IndexByte(s[:min(len(s), 10)], ';'); end > 0 {
			if r := html.UnescapeString(s[:end+1]); r != s[:end+1] {
				return []byte(r), end + 1
			}
		}
	case len(s) < 2:
	case s[1] == 'u':
		if r, ok := code(2, 4); ok {
			return utf8.AppendRune(nil, r), 6
		}
	case s[1] == 'x':
		if r, ok := code(2, 2); ok {
			return []byte{byte(r)}, 4
		}
	case s[1] >= '0' && s[1] <= '3' && len(s) > 3 && s[2]|7 == '7' && s[3]|7 == '7':
		return []byte{(s[1]-'0')<<6 | (s[2]-'0')<<3 | (s[3] - '0')}, 4
	case strings.IndexByte("nrt", s[1]) >= 0:
		return []byte{' '}, 2
	case s[1] >= ' ' && s[1] <= '~' && !letter(s[1]): // also as in a regular expression, or a shell's word
		return []byte{s[1]}, 2
	}
	return nil, 0
}
