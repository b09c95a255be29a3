package secrets

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"html"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"unicode"
)

// fresh gives a test its own empty set of secrets.
func fresh(t testing.TB) {
	old := []group{kept, tokens}
	oldIndex := index
	kept, tokens, index = group{most: mostKept, twice: true, held: map[string]*entry{}}, group{most: mostTokens, held: map[string]*entry{}}, newIndex()
	t.Cleanup(func() { kept, tokens, index = old[0], old[1], oldIndex })
}

// echoes are the encodings in which a server might echo a secret.
var echoes = map[string]func(string) string{
	"plain": func(s string) string { return s },
	"lower": strings.ToLower,
	"upper": func(s string) string {
		return strings.Map(func(r rune) rune {
			if r < 0x80 {
				return unicode.ToUpper(r)
			}
			return r
		}, s)
	},
	"within a word":    func(s string) string { return "x" + s + "y" },
	"base64 0":         func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) },
	"base64 1":         func(s string) string { return base64.StdEncoding.EncodeToString([]byte("a" + s + "bc")) },
	"base64 2":         func(s string) string { return base64.StdEncoding.EncodeToString([]byte("ab" + s + "c")) },
	"base64 URL":       func(s string) string { return base64.RawURLEncoding.EncodeToString([]byte("root:" + s)) },
	"base64 twice":     func(s string) string { return b64(b64("root:" + s)) },
	"base64 of JSON":   func(s string) string { return b64(inJSON(`{"password":"`) + inJSON(s) + `"}`) },
	"base64 in URL":    func(s string) string { return url.QueryEscape(b64("ab" + s)) },
	"JSON":             inJSON,
	"JSON in JSON":     func(s string) string { return inJSON(inJSON(s)) },
	"quoted by Go":     strconv.Quote,
	"quoted to ASCII":  strconv.QuoteToASCII,
	"JSON, slashes":    func(s string) string { return strings.ReplaceAll(inJSON(s), "/", `\/`) },
	"query":            url.QueryEscape,
	"query in a query": func(s string) string { return url.QueryEscape(url.QueryEscape(s)) },
	"path":             url.PathEscape,
	"every byte escaped": func(s string) (out string) {
		for _, c := range []byte(s) {
			out += fmt.Sprintf("%%%02x", c)
		}
		return out
	},
	"every sign escaped": func(s string) (out string) {
		for _, r := range s {
			out += fmt.Sprintf(`\u%04X`, r)
		}
		return out
	},
	"octal": func(s string) (out string) {
		for _, c := range []byte(s) {
			out += fmt.Sprintf(`\%03o`, c)
		}
		return out
	},
	"bytes":        func(s string) string { return fmt.Sprint([]byte(s)) },
	"bytes in hex": func(s string) string { return fmt.Sprintf("% x", s) },
	"base64 in lines": func(s string) string {
		b := b64(strings.Repeat("x", 44) + s + strings.Repeat("y", 50))
		return b[:64] + "\r\n" + b[64:128] + "\n" + b[128:]
	},
	"quoted for sh":    func(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" },
	"quoted by Python": func(s string) string { return "'" + strings.ReplaceAll(s, "'", `'"'"'`) + "'" },
	"for Compose":      strings.NewReplacer("$", "$$").Replace,
	"for systemd":      strings.NewReplacer("$", "$$", "%", "%%").Replace,
	"for SQL":          strings.NewReplacer("'", "''").Replace,
	"as a pattern":     regexp.QuoteMeta,
	"HTML":             html.EscapeString,
	"hex":              func(s string) string { return strings.ToUpper(hex.EncodeToString([]byte("root:" + s))) },
}

func b64(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }

func TestEchoes(t *testing.T) {
	for _, secret := range []string{"hunter2", `p&"ss\w/ör<d>'1`, "correct horse battery", "a+b-c_d/e=1", "QzrtWxkl", "Xa9$b%Zs3", strings.Repeat("Tk9-", 100)} {
		fresh(t)
		Login("root", secret)
		for name, echo := range echoes {
			said := echo(secret)
			got := Mask("bad: " + said + " (root)")
			if !strings.HasPrefix(got, "bad: ") || !strings.HasSuffix(got, " (root)") || !strings.Contains(got, Masked) {
				t.Errorf("%s of %q: %q", name, secret, got)
			}
			if strings.Contains(got, said) {
				t.Errorf("%s of %q is shown: %q", name, secret, got)
			}
		}
	}
}

// A secret that could be a common word is masked only near login-related words.
func TestCommonSecrets(t *testing.T) {
	fresh(t)
	for _, s := range []string{"a", "ADMIN", "calvin", "tokyo", "12345678", "p4ss", "testing"} {
		Login("root", s)
	}
	for text, want := range map[string]string{
		"a host in tokyo: tokyo-1, 12345678 bytes":                            "a host in tokyo: tokyo-1, 12345678 bytes",
		"testing the image; calvin is down":                                   "testing the image; calvin is down",
		"the password calvin is wrong":                                        "the password ******** is wrong",
		"The value 'calvin' for the property Password is not in the list":     "The value '********' for the property Password is not in the list",
		`{"UserName":"root","Password":"12345678"}`:                           `{"UserName":"root","Password":"********"}`,
		`{\"Password\":\"\u0063alvin\"}`:                                      `{\"Password\":\"********\"}`,
		"user admin, password ADMINISTRATOR":                                  "user admin, password ADMINISTRATOR",
		"login root:p4ss refused":                                             "login ******** refused",
		"Authorization: Basic " + b64("root:a"):                               "Authorization: Basic ********",
		"Authorization: Basic " + b64("root:tokyo"):                           "Authorization: Basic ********",
		`{"key":"tokyo","user":"root","site":"tokyo"}`:                        `{"key":"tokyo","user":"root","site":"tokyo"}`,
		"no login on tokyo-1, in /srv/tokyo or to tokyo:15":                   "no login on tokyo-1, in /srv/tokyo or to tokyo:15",
		"a password is needed":                                                "a password is needed",
		"sha256:8b1a9953c4611296a827abf8c47804d7e6c49c6b4b6b2b8b3f8e0a1c2d3e": "sha256:8b1a9953c4611296a827abf8c47804d7e6c49c6b4b6b2b8b3f8e0a1c2d3e",
	} {
		if got := Mask(text); got != want {
			t.Errorf("%q\n got %q\nwant %q", text, got, want)
		}
	}
}

// Part of a secret is masked too. For example, Go quotes a malformed status line only up to
// its first space.
func TestPartsOfASecret(t *testing.T) {
	fresh(t)
	Login("root", "Kr9/v+X&w4 swordfish")
	for text, want := range map[string]string{
		`malformed HTTP status code "plain=Kr9/v+X&w4"`: `malformed HTTP status code "plain=********"`,
		"the password ends in swordfish":                "the password ends in ********",
		"a swordfish in the sea":                        "a swordfish in the sea",
	} {
		if got := Mask(text); got != want {
			t.Errorf("%q\n got %q\nwant %q", text, got, want)
		}
	}
}

func TestOverlapAndLines(t *testing.T) {
	fresh(t)
	Add("abcdef123")
	Add("123xyz789")
	Add(" with spaces 1\n")
	Token("-----BEGIN KEY-----\nMIIEvQIBADANBgkqhkiG9w0BAQEF\n-----END KEY-----\n")
	for text, want := range map[string]string{
		"<with spaces 1>":                 "<********>",
		"<abcdef123xyz789>":               "<********>",
		"<abcdef123abcdef123>":            "<****************>",
		"x MIIEvQIBADANBgkqhkiG9w0BAQEF.": "x ********.",
		"-----BEGIN KEY----- MIIEvQIBADANBgkqhkiG9w0BAQEF -----END KEY----- x": "******** x",
		"100%, %zz, &nothing; \\ \\q":                                          "100%, %zz, &nothing; \\ \\q",
	} {
		if got := Mask(text); got != want {
			t.Errorf("%q\n got %q\nwant %q", text, got, want)
		}
	}
}

// The number of remembered secrets is bounded, and frequently used ones are kept.
func TestOldTokensAreForgotten(t *testing.T) {
	fresh(t)
	Add("the-password-1")
	for i := range 3 * mostTokens {
		Token("used-always-2")
		Token(fmt.Sprintf("token-%06d-%06d", i, i))
	}
	if n := len(tokens.held); n > mostTokens || n < mostTokens/2 {
		t.Errorf("%d tokens are held", n)
	}
	for s, masked := range map[string]bool{"the-password-1": true, "used-always-2": true, "token-000000-000000": false,
		fmt.Sprintf("token-%06d-%06d", 3*mostTokens-1, 3*mostTokens-1): true} {
		if got := Mask(s); (got == Masked) != masked {
			t.Errorf("%s: %s", s, got)
		}
	}
}

// A secret written in pieces is masked, and a prompt is not held back.
func TestWriter(t *testing.T) {
	fresh(t)
	Add("hunter2hunter")
	var out bytes.Buffer
	w := &Writer{To: &out}
	for _, c := range "it says hunter2hunter!\nthe end? hunter2hunter" {
		if n, err := fmt.Fprint(w, string(c)); n != 1 || err != nil {
			t.Fatal(n, err)
		}
	}
	if out.String() != "it says ********!\n" {
		t.Errorf("%q", out.String())
	}
	if err := w.Flush(); err != nil || out.String() != "it says ********!\nthe end? ********" {
		t.Errorf("%q, %v", out.String(), err)
	}
}

// A line that is too long to buffer is split, but never in the middle of a secret.
func TestWriterOfALongLine(t *testing.T) {
	fresh(t)
	Add("hunter2hunter")
	var out bytes.Buffer
	w := &Writer{To: &out}
	for _, part := range []string{strings.Repeat(".", longestLine) + " hunter2hunter hunter2", "hunter!\n"} {
		if _, err := w.Write([]byte(part)); err != nil {
			t.Fatal(err)
		}
	}
	if got := strings.TrimLeft(out.String(), "."); got != " ******** ********!\n" {
		t.Errorf("%.60q", got)
	}
}

func FuzzMask(f *testing.F) {
	f.Add("hunter2", "x", `\u0068unter2 %68unter2`)
	f.Add("a\nb", "&amp;", `&#x26;amp;`)
	f.Fuzz(func(t *testing.T, secret, before, after string) {
		fresh(t)
		Add(secret)
		got := Mask(before + secret + after)
		if len(secret) >= chance && strings.IndexFunc(secret, unicode.IsSpace) < 0 && strings.Contains(got, secret) && !strings.Contains(Masked, secret) {
			t.Errorf("%q is in %q", secret, got)
		}
		if b, err := json.Marshal(before + secret + after); err != nil || !json.Valid([]byte(Mask(string(b)))) && !strings.ContainsAny(secret, `"\`) {
			t.Errorf("%s is no JSON any more: %s", b, Mask(string(b)))
		}
	})
}

// BenchmarkMask masks a coloured 140 x 40 frame, with 2,000 known passwords and tokens.
func BenchmarkMask(b *testing.B) {
	fresh(b)
	for i := range 1000 {
		Login("root", fmt.Sprintf("pass%dword", i))
		Token(fmt.Sprintf("%032x", i*7919))
	}
	row := "\x1b[32m●\x1b[m web-1 \x1b[2mregistry.example/team/web:1.9.2\x1b[m running  12% 240 MiB tokyo-1 production "
	frame := strings.Repeat(row+row[:60]+"\n", 40)
	b.SetBytes(int64(len(frame)))
	b.ReportAllocs()
	for b.Loop() {
		Mask(frame)
	}
}
