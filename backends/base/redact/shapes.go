package redact

import (
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/secrets"
)

// shape matches secrets in arbitrary text. The secret is the last group, or the whole match
// if there are no groups.
type shape struct {
	needs string // try the pattern only if the text contains this substring
	re    *lazyregexp.Regexp
}

// sqlPassword matches what comes before a quoted password in SQL.
const sqlPassword = `(?i:\b(?:(?:create|alter)\s+(?:user|role|login)\b[^;]*?\bpassword|identified\s+(?:with\s+\S+\s+)?by|set\s+password\b[^=;]*=(?:\s*password\()?)\s*=?\s*[EN]?)`

// quotedList matches ["one", "two"], as JSON logs write the values of a header.
const quotedList = `\[((?:\s*(?:\\?"[^"]*"?|b?'[^']*'?)\s*,?)+)`

// tokenHeader matches "Authorization: Token 9944b0…", as Django REST framework and others expect it.
var tokenHeader = lazyregexp.New(`(?i)authorization[\\"']*\s*[:=,]\s*\[?b?[\\"']*(?:token|api-?key) +([\w+/=.~-]{16,})`)

// sureShapes match nothing but secrets.
var sureShapes = []shape{
	{"jdbc:oracle:", lazyregexp.New(`jdbc:oracle:\w+:[^\s/@"']+/([^\s@"']+)@`)},
	{"A", lazyregexp.New(`\bA[KS]IA[A-Z0-9]{16}[\s:,/]+([A-Za-z0-9/+]{40,})`)}, // an AWS access key and secret key together
	{"A", lazyregexp.New(`\bA[KS]IA[A-Z0-9]{16}:([^\s"',]+)`)},                 // other S3 services may use short secrets
	// Chat webhook URLs, which are themselves secrets.
	{"hooks.", lazyregexp.New(`hooks\.slack\.com/(?:services|workflows)/([^\s"']+)`)},
	{"discord", lazyregexp.New(`discord(?:app)?\.com/api/webhooks/([^\s"']+)`)},
	{"webhook.", lazyregexp.New(`webhook\.office\.com/([^\s"']+)`)},
	{"telegram", lazyregexp.New(`api\.telegram\.org/bot([^\s/"']+)`)},
	{"eyJ", lazyregexp.New(`\beyJ[\w-]{8,}\.[\w-]{8,}(?:\.[\w-]*)*`)}, // JSON Web Token (RFC 7519)
	{"-----BEGIN", lazyregexp.New(`(?s)-----BEGIN [A-Z ]*PRIVATE KEY.*?(?:-----END [A-Z ]*-----|$)`)},
	{"_", lazyregexp.New(`\b(?:gh[pousr]_|github_pat_|[sr]k_live_|whsec_|dckr_pat_)\w{16,}`)},
	{"_tk", lazyregexp.New(`\b[A-Z][A-Za-z0-9]*_tk([0-9a-f]{8,})`)}, // Swift's token, or the start of it that proxies log
	// A query that was percent-encoded once or twice, as in Swift's logs: %3Ftemp_url_sig%3Dda39a3%26.
	{"%", lazyregexp.New(`(?i)(?:sig|signature|token|password|secret)%(?:25)*3D((?:[\w.~-]|%(?:25)*(?:2B|2F|3A|3D))+)`)},
	{"ookie:", lazyregexp.New(`\b[Cc]ookie:\s*\[?([\w.-]+=[^\s;"'\]]*(?:;\s*[\w.-]+=[^\s;"'\]]*)*)`)}, // all that a header has
	{"uthorization", tokenHeader},
	{"UTHORIZATION", tokenHeader},
	// The quotes may be escaped for a shell. A $VARIABLE is not the password itself.
	{"'", lazyregexp.New(sqlPassword + `[\\'"]*'((?:[^\s;'"\\$]|\$[^A-Z_({'])(?:[^']|'')*)'`)},
	{`"`, lazyregexp.New(sqlPassword + `\\?"([^\s;'"\\$][^"\\]*)\\?"`)},
}

// likelyShapes may also match a name or a sentence.
var likelyShapes = []shape{
	// Logins in URLs, matched up to the last @ to catch unescaped passwords:
	// scheme://user:secret@host, user:secret@tcp(host), //secret@host
	{"@", lazyregexp.New(`[A-Za-z][A-Za-z0-9+.-]*://[^\s/@:"']*:([^\s"']+)@`)},
	{"@", lazyregexp.New(`(?:^|[\s=,;"'(])[\w.-]+:([^\s/@:"']+)@(?:[^s]|s[^h])`)}, // not image:tag@sha256:…
	{"@", lazyregexp.New(`://([\w-]{16,})@`)},
	{"://", lazyregexp.New(`\b(?:slack|discord|telegram|tgram|teams|msteams|gotify|pushover|pover)://([^\s"']+)`)}, // shoutrrr and Apprise URLs
	{"LoginModule", lazyregexp.New(`\buser_[\w-]+\s*=\s*["']([^"']+)`)},                                            // Java JAAS: user_aoi="secret"
	{"define(", lazyregexp.New(`define\(\s*['"]\w*(?:PASSWORD|SECRET|KEY|SALT|TOKEN)['"]\s*,\s*['"]([^'"]+)`)},     // PHP
	// HTTP authorization headers.
	{" ", lazyregexp.New(`(?i)\b(?:basic|bearer)\s+([A-Za-z0-9+/=._~-]{8,})`)},
	// API keys with a vendor prefix.
	{"", lazyregexp.New(`\b(?:gh[pousr]_|github_pat_|glpat-|gl[a-z]{2,5}-|npm_|pypi-|dckr_[a-z]+_|dop_v1_|hv[sbr]\.|xox[a-z]-|xapp-|sk-|[srp]k_(?:live|test)_|whsec_|SG\.|AIza|ya29\.|AGE-SECRET-KEY-|PMAK-|shp[a-z]{2}_|sq0[a-z]{3}-|lin_api_|sntr[a-z]{1,2}_|hf_|key-)[\w.+/=-]{12,}`)},
	{":", lazyregexp.New(`\b\d{8,10}:[\w-]{35}\b`)},
	// Password hashes, as in htpasswd and shadow. Compose escapes $ as $$.
	{"$", lazyregexp.New(`\$\$?(?:apr1|2[abxy]?|[156y]|argon2\w*|pbkdf2[\w-]*)\$\S+`)},
}

// namedShapes match a name and a value that stand together without "=" or ":".
var namedShapes = []shape{
	{",", lazyregexp.New(`["']([A-Za-z][\w.-]*)["'],\s*b?["']([^"']*)`)},        // ('password', 'value'), as Python and Node print pairs
	{`\x22`, lazyregexp.New(`\\x22([\w.-]+)\\x22\s*:\s*\\x22(.*?)(?:\\x22|$)`)}, // JSON in nginx's log
	{"</", lazyregexp.New(`<([\w.:-]+)>([^<]+)</`)},
}

// isSecretPair leaves the name of an object, which S3 calls its Key.
func isSecretPair(name, value string) bool { return name != "Key" && isSecretSetting(name, value) }

func maskNamedShapes(text string) string {
	for _, s := range namedShapes {
		if strings.Contains(text, s.needs) {
			text = replaceGroups(s.re, text, isSecretPair)
		}
	}
	return text
}

var (
	// assignments matches name=value, "name": "value", "name": ["one", "two"] and ['name'] = 'value'.
	assignments = lazyregexp.New(`([\w.-]*[A-Za-z][\w.-]*)[\\"'\]]*\s*(?:=>?|:)\s*(?:` + quotedList + `|\\?"([^"\\]*)|'([^']*)|([^\s;&"'\\]+))`)
	// connections matches connection strings, whose values end only at a semicolon (ADO.NET,
	// ODBC, Azure).
	connections = lazyregexp.New(`([A-Za-z][\w .-]*?)\s*=\s*(?:\{([^}]*)\}|"([^"]*)"|([^;"{][^;]*))(?:;|$)`)
)

func maskShapes(text string, shapes []shape) string {
	for _, s := range shapes {
		if strings.Contains(text, s.needs) {
			text = replaceGroups(s.re, text, nil)
		}
	}
	return text
}

// Text masks whatever may be a secret in text from outside.
func Text(text string) string {
	text = maskShapes(maskShapes(text, sureShapes), likelyShapes)
	text = maskNamedShapes(text)
	if strings.Contains(text, " -") {
		text = maskShapes(text, flagShapes())
	}
	if !strings.ContainsAny(text, "=:") {
		return text
	}
	if strings.Contains(text, ";") && !strings.Contains(text, "\n") {
		text = replaceGroups(connections, text, secretAssignment)
	}
	return replaceGroups(assignments, text, secretAssignment)
}

// lookup matches source code up to the quoted name of a setting, as in KEY = os.environ["KEY"].
var lookup = lazyregexp.New(`^(?:[A-Za-z_]+(?:\.[A-Za-z_]+)+|\$?_?(?i:env|environ|getenv|config))[\[(]$`)

func secretAssignment(name, value string) bool {
	isURL := strings.HasPrefix(value, "//") // https://…
	if !secretName(name) || harmlessValue(value) || isURL || lookup.MatchString(value) {
		return false
	}
	return !isTokenCount(name, value) && !isRefusedToken(name, value)
}

// replaceGroups masks the last matched group, or the whole match if re has no groups. If
// judge is set, the first group is a name, and judge decides whether to mask the value; if
// it returns false, the search resumes at the value.
func replaceGroups(re *lazyregexp.Regexp, text string, judge func(name, value string) bool) string {
	var b strings.Builder
	for {
		m := re.FindStringSubmatchIndex(text)
		if m == nil {
			return b.String() + text
		}
		g := len(m) - 2
		for g > 2 && m[g] < 0 {
			g -= 2
		}
		from, to := m[g], m[g+1]
		switch {
		case judge != nil && !judge(text[m[2]:m[3]], text[from:to]):
			to = max(m[3], 1)
			b.WriteString(text[:to])
		case from < to:
			b.WriteString(text[:from] + secrets.Masked)
		default:
			to = max(m[1], 1)
			b.WriteString(text[:to])
		}
		text = text[to:]
	}
}
