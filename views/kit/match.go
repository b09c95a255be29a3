package kit

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// matcher finds a query in text. The query is a regular expression if it contains any of
// regexpSigns, and plain text otherwise. It is case-sensitive only if it contains upper
// case.
type matcher struct {
	text string // lower case if fold is set
	fold bool
	re   *regexp.Regexp // nil for plain text
}

// regexpSigns are the substrings that distinguish a regular expression from plain text.
// Brackets and dots are excluded, since they are common in literal searches ("[INFO]",
// "1.2.3").
var regexpSigns = []string{"|", ".*", ".+", `\`, "^"}

// DescribeQuery says how a pane reads what the user has typed.
func DescribeQuery(query string) (isRegexp, ignoresCase bool) {
	if slices.ContainsFunc(regexpSigns, func(sign string) bool { return strings.Contains(query, sign) }) {
		_, plainErr := regexp.Compile(query)
		_, foldedErr := regexp.Compile("(?i)" + query)
		isRegexp = plainErr == nil && foldedErr == nil
	}
	return isRegexp, !strings.ContainsFunc(escaped.ReplaceAllString(query, ""), unicode.IsUpper)
}

// newMatcher returns nil for the empty query.
func newMatcher(query string) *matcher {
	if query == "" {
		return nil
	}
	isRegexp, fold := DescribeQuery(query)
	flag := ""
	if fold {
		flag = "(?i)"
	}
	if isRegexp {
		return &matcher{re: regexp.MustCompile(flag + query)}
	}
	if fold && !plain(query) {
		return &matcher{re: regexp.MustCompile(flag + regexp.QuoteMeta(query))}
	}
	if fold {
		query = strings.ToLower(query)
	}
	return &matcher{text: query, fold: fold}
}

var escaped = regexp.MustCompile(`\\.`) // \S does not count as upper case

func (m *matcher) in(text string) bool {
	if m.re != nil {
		return m.re.MatchString(text)
	}
	return m.index(text) >= 0
}

// index returns the offset of the first match of a plain query, or -1.
func (m *matcher) index(text string) int {
	if m.fold {
		return indexFold(text, m.text)
	}
	return strings.Index(text, m.text)
}

// most is the maximum number of matches highlighted per line.
const most = 1000

// all returns the non-empty matches in text.
func (m *matcher) all(text string) []span {
	var out []span
	if m.re != nil {
		for _, loc := range m.re.FindAllStringIndex(text, most) {
			if loc[1] > loc[0] {
				out = append(out, span{from: loc[0], to: loc[1]})
			}
		}
		return out
	}
	for from := 0; len(out) < most; {
		i := m.index(text[from:])
		if i < 0 {
			break
		}
		from += i
		out = append(out, span{from: from, to: from + len(m.text)})
		from += len(m.text)
	}
	return out
}

// indexFold is like strings.Index, but ignores ASCII case in text. needle must be lower-case
// ASCII.
func indexFold(text, needle string) int {
	lower, upper := needle[0], needle[0]
	if 'a' <= lower && lower <= 'z' {
		upper -= 'a' - 'A'
	}
	last := len(text) - len(needle)
	nextLower, nextUpper := -1, -1
	for i := 0; i <= last; i++ {
		// Find the upper- and lower-case forms of the byte with the vectorized IndexByte, and
		// cache each position until the scan passes it.
		if nextLower < i {
			nextLower = indexByte(text, lower, i)
		}
		if nextUpper < i {
			nextUpper = nextLower
			if upper != lower {
				nextUpper = indexByte(text, upper, i)
			}
		}
		i = min(nextLower, nextUpper)
		if i > last {
			return -1
		}
		if equalFold(text[i:i+len(needle)], needle) {
			return i
		}
	}
	return -1
}

// indexByte returns the index of c in text at or after from, or len(text) if absent.
func indexByte(text string, c byte, from int) int {
	if i := strings.IndexByte(text[from:], c); i >= 0 {
		return from + i
	}
	return len(text)
}

func equalFold(text, lower string) bool {
	for i := range len(lower) {
		c := text[i]
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		if c != lower[i] {
			return false
		}
	}
	return true
}
