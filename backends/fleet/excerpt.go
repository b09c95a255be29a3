package fleet

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/clipperhouse/displaywidth"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
)

// shown is how many characters of a line are printed on each side of the caret.
const shown = 60

// excerpt returns the last of lines, ready to print, and the number of display columns before
// the problem. What may be a secret is reduced to its outline.
func excerpt(lines []string, column int, message string) (string, int) {
	var keep []string
	for _, m := range quotes.FindAllStringSubmatch(message, -1) {
		keep = append(keep, m[1])
	}
	line := lines[len(lines)-1]
	text := []rune(line)
	col := len(string(text[:min(max(column-1, 0), len(text))]))
	line = string(text[:min(max(column, 0)+longestLine, len(text))])
	var before, after []rune
	for _, p := range split(line, lines[:len(lines)-1]) {
		show := func(s string) []rune {
			if p.safe {
				return []rune(s)
			}
			return []rune(outline(s, keep))
		}
		n := min(max(col, 0), len(p.text))
		before, after, col = append(before, show(p.text[:n])...), append(after, show(p.text[n:])...), col-len(p.text)
	}
	if len(before) > shown {
		before = append([]rune("…"), before[len(before)-shown:]...)
	}
	if len(after) > shown {
		after = append(after[:shown:shown], '…')
	}
	b := sanitize.Line(string(before))
	return b + sanitize.Line(string(after)), displaywidth.String(b)
}

// longestLine is how many characters after the problem are examined.
const longestLine = 2 * maxText

// piece is a key, or the text between two keys.
type piece struct {
	text string
	safe bool
}

var (
	anyKey = lazyregexp.New(`(?:^|[\s{,])(["']?([\pL\pN_.<-]+)["']?:)(?:\s|$)`)
	// ordinary matches names, numbers, paths and addresses. Most passwords have other characters.
	ordinary = lazyregexp.New(`^[\s&]*[\pL\pN\s_./:,*<>=+~$"'{}\[\]` + curlyQuotes + `-]*$`)
	sshUser  = lazyregexp.New(`ssh://[\w.-]+@`)
	// secretKeys are the keys under which people write a secret, by design or by mistake.
	secretKeys = []string{"credential", "credentials", "password", "username", "auth", "tempauth", "kg", "key", "env", "value", "headers", "database",
		"command", "args", "variables", "reload", "health", "notify", "heartbeat", "tests", "local_tests", "read_only_commands"}
)

// classify reports whether a key is one of the file's or a typo of one, and whether secrets
// may stand under it.
func classify(key string) (known, secret bool) {
	meant := key
	if !knownKeys()[key] && key != "<<" {
		meant = nearest(key, maps.Keys(knownKeys()))
	}
	return meant != "", slices.Contains(secretKeys, meant) || key != "keys" && redact.Value(key, "text", false) != "text"
}

// split divides a line into keys and values. A value is safe to show if it looks ordinary, its
// key is known, and no key around it is one for secrets. The text need not be valid YAML.
func split(line string, above []string) (out []piece) {
	known, inSecret := parents(line, above)
	depth, secretDepth, inner := 0, 0, false // inner: under a secret key of this line
	value := func(text string) {
		depth += strings.Count(text, "{") - strings.Count(text, "}")
		plain := sshUser.ReplaceAllString(text, "")
		out = append(out, piece{text, known && !inSecret && !inner && ordinary.MatchString(plain) && !login.MatchString(plain) && redact.Text(text) == text})
	}
	code, comment := line, ""
	if i := strings.Index(" "+line, " #"); i >= 0 {
		code, comment = line[:i], line[i:]
	}
	for {
		m := anyKey.FindStringSubmatchIndex(code)
		if m == nil {
			break
		}
		value(code[:m[2]])
		key, text, rest := code[m[4]:m[5]], code[m[2]:m[3]], code[m[3]:]
		inner = inner && (depth > secretDepth || depth == 0 || !knownKeys()[key])
		var secret bool
		known, secret = classify(key)
		opens := strings.TrimSpace(rest) == "" || strings.HasPrefix(rest, " {") // the name of an entry
		out = append(out, piece{text, !inSecret && !inner && (known || opens)})
		if secret && !inner {
			inner, secretDepth = true, depth
		}
		code = rest
	}
	value(code)
	return append(out, piece{comment, false})
}

// parents examines the keys that a line is indented under. known is about the nearest one.
func parents(line string, above []string) (known, secret bool) {
	indent := func(s string) int { return len(s) - len(strings.TrimLeft(s, " \t-")) }
	depth, nearest := indent(line), true
	for _, l := range slices.Backward(above) {
		if text := strings.TrimSpace(l); text == "" || text[0] == '#' || indent(l) >= depth {
			continue
		}
		depth = indent(l)
		for _, m := range anyKey.FindAllStringSubmatch(l, 100) {
			k, s := classify(m[2])
			known, secret = nearest && k || !nearest && known, secret || s
		}
		nearest = false
	}
	return known, secret
}

var (
	quotes = lazyregexp.New(`"((?:[^"\\]|\\.)+)"`) // strings as formatted by %q
	keyAt  = lazyregexp.New(`^["']?([a-z_]+)["']?:(?:\s|$)`)
)

// structure is the punctuation that an excerpt keeps.
const structure = "{}[],"

// outline keeps YAML punctuation, known keys and the texts in keep, and replaces the rest with
// ellipses.
func outline(line string, keep []string) string {
	var b strings.Builder
	elided := false // an ellipsis was just written
next:
	for i := 0; i < len(line); {
		if m := keyAt.FindStringSubmatch(line[i:]); m != nil && knownKeys()[m[1]] && (i == 0 || strings.IndexByte(" {,", line[i-1]) >= 0) {
			n := strings.IndexByte(line[i:], ':') + 1
			b.WriteString(line[i : i+n])
			i += n
			elided = false
			continue
		}
		for _, k := range keep {
			if n := quoted(line, i, k); n > 0 {
				b.WriteString(line[i : i+n])
				i += n
				elided = false
				continue next
			}
		}
		r, n := rune(line[i]), 1
		for n < len(line)-i && line[i+n]&0xc0 == 0x80 { // UTF-8 continuation bytes
			n++
		}
		switch {
		case elided && unicode.IsSpace(r) && !strings.ContainsAny(line[i+1:min(len(line), i+2)], "{["):
		case strings.ContainsRune(structure, r), unicode.IsSpace(r), r == '-' && strings.TrimSpace(line[:i]) == "":
			b.WriteRune(r)
			elided = false
		case !elided:
			b.WriteString("…")
			elided = true
		}
		i += n
	}
	return b.String()
}

// quoted returns the length of text at line[i:], including surrounding quotes or a trailing
// colon, or 0 if text does not appear there.
func quoted(line string, i int, text string) int {
	word := func(i int) bool {
		return i >= 0 && i < len(line) && (line[i] >= 0x80 || line[i] == '_' || unicode.IsLetter(rune(line[i])) || unicode.IsDigit(rune(line[i])))
	}
	rest := line[i:]
	for _, q := range []string{`"`, "'"} {
		if strings.HasPrefix(rest, q+text+q) {
			return len(text) + 2
		}
	}
	if !strings.HasPrefix(rest, text) || word(i-1) || word(i+len(text)) {
		return 0
	}
	if strings.HasPrefix(rest[len(text):], ": ") {
		return len(text) + 1
	}
	return len(text)
}

// knownKeys returns every valid key in the file.
var knownKeys = sync.OnceValue(func() map[string]bool {
	all := map[string]bool{}
	var walk func(*shape)
	walk = func(s *shape) {
		if s == nil {
			return
		}
		for _, f := range s.fields {
			all[f.name] = true
			walk(f.shape)
		}
		walk(s.of)
	}
	walk(root)
	return all
})

// login matches values that may contain credentials: root:secret@host, root:secret or a
// query string.
var login = lazyregexp.New(`@|:[^/\d]|://.*\?`)

// withoutLogins redacts the quoted values in message that match the login pattern.
func withoutLogins(message string) string {
	return quotes.ReplaceAllStringFunc(message, func(q string) string {
		if login.MatchString(q[1 : len(q)-1]) {
			return `"…"`
		}
		return q
	})
}
