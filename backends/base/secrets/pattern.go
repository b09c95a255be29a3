package secrets

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
)

const (
	tiny    = 4  // a shorter secret gets no pattern of its own
	short   = 6  // a shorter secret could match by chance
	chance  = 12 // a word or number this long does not appear by chance
	longest = 64 // pattern length limit; the rest of the word is masked too
	line    = 16 // in a multi-line secret, lines this long are masked individually
	core    = 5  // minimum length of a base64 or hex pattern

	mostWords = 10 // secrets with up to this many words are also masked word by word
)

// pattern is one encoding of a secret.
type pattern struct {
	text  string // folded
	open  bool   // also mask the rest of the word
	exact string // the unfolded secret, if it could be a common word
}

// quotings are the escapes that unescape cannot tell from ordinary text.
var quotings = []*strings.Replacer{
	strings.NewReplacer("'", `'\''`), // a shell's quotes end and begin again
	strings.NewReplacer("'", `'"'"'`),
	strings.NewReplacer("'", "''"),            // SQL, YAML
	strings.NewReplacer(`"`, `""`),            // CSV
	strings.NewReplacer("$", "$$"),            // Compose, Make
	strings.NewReplacer("%", "%%"),            // Python's configuration files
	strings.NewReplacer("$", "$$", "%", "%%"), // systemd
	strings.NewReplacer("$", "$$", "'", "''"), // Compose, in YAML's quotes
	strings.NewReplacer("{", "{{", "}", "}}"), // format strings
}

// patterns returns the encodings of secret to search for. Escaped forms are not included,
// because the text is unescaped instead.
func patterns(secret string, twice bool) []*pattern {
	out := []*pattern{{text: secret, exact: exact(secret)}}
	inner := []string{secret, inJSON(secret), url.QueryEscape(secret)}
	slices.Sort(inner)
	inner = slices.Compact(inner)
	for _, s := range inner {
		out = append(out, &pattern{text: hex.EncodeToString([]byte(s)), open: true})
		for _, c := range inBase64(s) {
			out = append(out, &pattern{text: c, open: true})
			for _, again := range inBase64(c) {
				if twice {
					out = append(out, &pattern{text: again, open: true})
				}
			}
		}
	}
	for _, quoting := range quotings {
		if quoted := quoting.Replace(secret); quoted != secret {
			out = append(out, &pattern{text: quoted})
		}
	}
	if trimmed := strings.TrimSpace(secret); trimmed != secret && len(trimmed) >= tiny {
		out = append(out, &pattern{text: trimmed, exact: exact(trimmed)})
	}
	if lines := strings.Split(secret, "\n"); len(lines) > 1 {
		for _, l := range lines[:min(len(lines), 100)] {
			if l = strings.TrimSpace(l); len(l) >= line {
				out = append(out, &pattern{text: l})
			}
		}
	}
	// A message truncated at a space may contain only some of the words.
	if words := strings.Fields(secret); len(words) > 1 && len(words) <= mostWords && !strings.Contains(secret, "\n") {
		for _, w := range words {
			if len(w) >= short {
				out = append(out, &pattern{text: w, exact: exact(w)})
			}
		}
	}
	out = slices.DeleteFunc(out, func(p *pattern) bool { return len(p.text) < core && p.open })
	for _, p := range out {
		if len(p.text) > longest {
			p.text, p.open = p.text[:longest], true
		}
		p.text = folded(p.text)
	}
	for _, s := range inner {
		out = append(out, listed(s)...)
	}
	return out
}

// exact returns secret if it could be a common word, and "" otherwise.
func exact(secret string) string {
	if Common(secret) {
		return secret
	}
	return ""
}

// listed returns the byte-by-byte forms of secret: 68 75 6e, 68:75:6e, [104 117 110].
func listed(secret string) (out []*pattern) {
	for _, format := range []string{"%02x", "%d"} {
		for _, between := range []string{" ", ":", ",", ", "} {
			var b strings.Builder
			for i, c := range []byte(secret[:min(len(secret), longest)]) {
				if i > 0 {
					b.WriteString(between)
				}
				fmt.Fprintf(&b, format, c)
			}
			out = append(out, &pattern{text: folded(b.String()), open: len(secret) > longest})
		}
	}
	return out
}

// inBase64 returns the substrings that appear in the base64 encoding of any text containing
// s, one for each of the three possible alignments.
func inBase64(s string) (out []string) {
	for before := range 3 {
		b := base64.RawStdEncoding.EncodeToString([]byte("\x00\x00"[:before] + s))
		// Each character encodes six bits; keep only the characters that depend solely on s.
		from, to := (8*before+5)/6, 8*(before+len(s))/6
		out = append(out, b[from:to])
	}
	return out
}

func inJSON(s string) string {
	b, err := json.Marshal(s)
	if err != nil {
		return s
	}
	return string(b[1 : len(b)-1])
}

// Common reports whether s could appear in text by chance: it is short, a word or a number.
func Common(s string) bool {
	if len(s) < short {
		return true
	}
	if len(s) >= chance {
		return false
	}
	digits := strings.Trim(s, "0123456789") == ""
	word := strings.Trim(strings.ToLower(s), "abcdefghijklmnopqrstuvwxyz") == ""
	return digits || word && (s == strings.ToUpper(s) || s[1:] == strings.ToLower(s[1:]))
}

// fold normalises bytes that encodings write in several ways: upper and lower case, the two
// base64 alphabets, and space and plus in URLs.
var fold = func() (t [256]byte) {
	for i := range t {
		t[i] = byte(i)
	}
	for c := 'A'; c <= 'Z'; c++ {
		t[c] = byte(c) + 'a' - 'A'
	}
	t[' '], t['\t'], t['\r'], t['\n'], t['-'] = '+', '+', '+', '+', '+'
	t['_'] = '/'
	return t
}()

func folded(s string) string {
	b := []byte(s)
	for i, c := range b {
		b[i] = fold[c]
	}
	return string(b)
}
