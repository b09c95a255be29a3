package selector

import (
	"regexp"
	"strings"
)

// pattern is one value of a term: plain text, a wildcard or a range.
type pattern struct {
	text   string // without quotes and anchors
	quoted bool

	wildcard *regexp.Regexp // for text with "*", "?", or the anchors "^" and "$"
	anywhere *regexp.Regexp // the same in any part of a text, unless anchors forbid that

	names      map[string]bool // of a range
	unfinished bool            // the names are only the starts of names
}

var wildcardSigns = strings.NewReplacer(`\*`, `[^\x00]*`, `\?`, `[^\x00]`)

func parsePattern(text string) pattern {
	if len(text) >= 2 && text[0] == '"' && text[len(text)-1] == '"' {
		return pattern{text: text[1 : len(text)-1], quoted: true}
	}

	text, atStart := strings.CutPrefix(text, "^")
	text, atEnd := strings.CutSuffix(text, "$")
	p := pattern{text: text}
	if !atStart && !atEnd && !strings.ContainsAny(text, "*?") {
		return p
	}

	// Quoted text fails to compile only if it is huge or no UTF-8, and then stays plain text.
	expression := wildcardSigns.Replace(regexp.QuoteMeta(text))
	switch {
	case atStart && !atEnd:
		expression += ".*"
	case atEnd && !atStart:
		expression = ".*" + expression
	case !atStart:
		p.anywhere, _ = regexp.Compile(expression)
	}
	p.wildcard, _ = regexp.Compile("^" + expression + "$")
	return p
}

func (p *pattern) isPlain() bool { return p.wildcard == nil && p.names == nil }

// matches compares a value in the way of its field's kind.
func (p *pattern) matches(value string, kind Kind) bool {
	switch {
	case p.wildcard != nil:
		return value != "" && p.wildcard.MatchString(value)
	case p.unfinished:
		for end := range len(value) {
			if p.names[value[:end+1]] {
				return true
			}
		}
		return false
	case p.names != nil:
		return p.names[value]
	case kind == Search:
		return strings.Contains(value, p.text)
	case kind == ID || kind == State:
		return strings.HasPrefix(value, p.text)
	}
	return value == p.text
}

// isSubsequence reports whether the letters of text appear in s in order.
func isSubsequence(s, text string) bool {
	for _, r := range text {
		i := strings.IndexRune(s, r)
		if i < 0 {
			return false
		}
		s = s[i+1:] // leftover bytes of a multi-byte rune never match
	}
	return true
}
