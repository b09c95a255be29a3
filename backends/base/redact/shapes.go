package redact

import (
	"slices"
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
const sqlPassword = `(?i:\b(?:(?:create|alter)\s+(?:user|role|login)\b[^;]*?\bpassword|identified\s+(?:(?:with|via)\s+\S+\s+)?(?:by|using\s+password\()|set\s+password\b[^=;]*=(?:\s*password\()?)\s*=?\s*[EN]?)`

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
	{"hooks.", lazyregexp.New(`hooks\.slack\.com\\*/(?:services|workflows|triggers)\\*/([^\s"']+)`)},
	{"discord", lazyregexp.New(`discord(?:app)?\.com\\*/api\\*/webhooks\\*/([^\s"']+)`)},
	{"webhook.", lazyregexp.New(`webhook\.office\.com\\*/([^\s"']+)`)},
	{"telegram", lazyregexp.New(`api\.telegram\.org\\*/bot([^\s/"']+)`)},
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
	// Logins beside those of schemeLogin: user:secret@tcp(host), //secret@host, and a percent-encoded URL.
	{"@", lazyregexp.New(`(?:^|[\s=,;"'(])[\w.-]+:([^\s/@:"']+)@(?:[^s]|s[^h])`)}, // not image:tag@sha256:…
	{"@", lazyregexp.New(`:\\*/\\*/([\w-]{16,})@`)},
	{"%40", lazyregexp.New(`(?i)%3A%2F%2F[\w.-]*%3A([^\s&"']+)%40`)},
	{"://", lazyregexp.New(`\b(?:slack|discord|telegram|tgram|teams|msteams|gotify|pushover|pover)://([^\s"']+)`)}, // shoutrrr and Apprise URLs
	{"LoginModule", lazyregexp.New(`\buser_[\w-]+\s*=\s*["']([^"']+)`)},                                            // Java JAAS: user_aoi="secret"
	{"define(", lazyregexp.New(`define\(\s*['"]\w*(?:PASSWORD|SECRET|KEY|SALT|TOKEN)['"]\s*,\s*['"]([^'"]+)`)},     // PHP
	{"|", piped},
	// Logins in the traces of Redis, SMTP, IMAP, FTP and PHP, and MySQL's first password.
	{`" "`, lazyregexp.New(`(?i)"(?:auth|requirepass|masterauth)" (?:"[^"]*" )?"([^"]+)"`)},
	{"--", lazyregexp.New(`--(?:requirepass|masterauth) "?([^\s'"]+)`)},
	{">>> '", lazyregexp.New(`>>> '[\w-]*(?:pas|auth)[\w-]* (.+?)'?$`)}, // Redis quotes a line that it rejects
	{"' '", lazyregexp.New(`(?i)'auth' (?:'[^']*' )?'([^']+)'`)},
	{"command '", lazyregexp.New(`(?i)command 'auth', with args beginning with: (.+)`)},
	{"AUTH ", lazyregexp.New(`\bAUTH (?:PLAIN|LOGIN|XOAUTH2) ([A-Za-z0-9+/]{12,}=*)`)},
	{" LOGIN ", lazyregexp.New(`\b[A-Za-z]*\d+ LOGIN (?:"[^"]*"|\S+@\S+) (\S+)`)},
	{"PASS ", lazyregexp.New(`(?:> |[Cc]ommand: |", ")PASS ([^\s"]+)`)},
	{"PDO", lazyregexp.New(`PDO(?:->__construct|::connect)\('[^']*', '[^']*', '([^']+)`)},
	{"IDENTIFIED BY ", lazyregexp.New(`IDENTIFIED BY ([a-z]*[A-Z\d]\w*[a-z\d]\w*)`)}, // its quotes were forgotten
	{"nonnumeric port", lazyregexp.New(`nonnumeric port: \\?'([^'@]+)@`)},            // Python, of a URL with a login
	{"base 10", lazyregexp.New(`base 10: \\?'([^'@]+)@`)},                            // likewise
	{"stats auth ", lazyregexp.New(`stats auth "?[\w.-]+:([^\s"]+)`)},                // HAProxy
	{"temporary password", lazyregexp.New(`temporary password is generated for \S+ (\S+)`)},
	{":", lazyregexp.New(`(?:\b|bot)(\d{8,10}:[\w-]{35,})`)}, // Telegram
	{"asic ", lazyregexp.New(`(?i)authorization[\\"']*[:=,] ?[\\"'\[]*basic ([\w+/=]+)`)},
	{"earer ", lazyregexp.New(`(?i)authorization[\\"']*[:=,] ?[\\"'\[]*bearer ([\w+/=.~-]*\d[\w+/=.~-]*)`)},
	// A shell rejects the rest of a value that has a space, as after: export $(cat .env)
	{"export: ", lazyregexp.New("export: `?(.+?)'?: (?:not a valid identifier|bad variable name)")},
	// Password hashes, as in htpasswd and shadow. Compose escapes $ as $$.
	{"$", lazyregexp.New(`\$\$?(?:apr1|2[abxy]?|[156y]|argon2\w*|pbkdf2[\w-]*)\$\S+`)},
}

// vendorShapes match API keys by their prefixes.
var vendorShapes = func() (shapes []shape) {
	for _, prefix := range strings.Fields(`gh[pousr]_ github_pat_ gl[a-z]{2,5}- npm_ pypi- dckr_[a-z]+_ dop_v1_ hv[sbr]\. xox[a-z]- xapp-
		sk- sk_(?:live|test)_ rk_(?:live|test)_ pk_(?:live|test)_ whsec_ SG\. AIza ya29\. AGE-SECRET-KEY- PMAK- shp[a-z]{2}_
		sq0[a-z]{3}- lin_api_ sntr[a-z]{1,2}_ hf_ key-`) {
		literal := prefix[:strings.IndexAny(prefix+"[", `[(\`)]
		shapes = append(shapes, shape{literal, lazyregexp.New(`\b` + prefix + `[\w.+/=-]{12,}`)})
	}
	return shapes
}()

// namedShapes match a name and a value that stand together without "=" or ":".
var namedShapes = []shape{
	{"alue", namedValue},
	{",", lazyregexp.New(`["']([A-Za-z][\w.-]*)["'],\s*b?["']([^"']*)(?:["'](?:[^:]|$)|$)`)}, // ('password', 'value'), as Python and Node print pairs
	{`\x22`, lazyregexp.New(`\\x22([\w.-]+)\\x22\s*:\s*\\x22(.*?)(?:\\x22|$)`)},              // JSON in nginx's log
	{`";s:`, lazyregexp.New(`"([\w.-]+)\\?";s:\d+:\\?"([^"]*)`)},                             // PHP's serialize
	{"&quot;", lazyregexp.New(`&quot;([\w.-]+)&quot;: ?&quot;(.*?)(?:&quot;|$)`)},
	{"%5", lazyregexp.New(`%5[Bb]([\w.-]+)%5[Dd](?:%5[Bb]\d*%5[Dd])?=([^\s&"']+)`)},       // user[password]=value in a query
	{"%22", lazyregexp.New(`%22([\w.-]+)%22(?:%3[Aa]|:)(?:%20|\+)?%22(.*?)(?:%22|\s|$)`)}, // JSON in a query
	{"%3D", lazyregexp.New(`%(?:3F|26)([\w.-]+)%3D([^\s&"']+?)(?:%26|[\s&"']|$)`)},        // a query in a query
	{")=(", lazyregexp.New(`\(([\w.-]+)\)=\(([^)]*)`)},                                    // PostgreSQL's duplicate key
	{"</", lazyregexp.New(`<([\w.:-]+)>([^<]+)</`)},
}

// namedValue matches a setting whose name is a value too, in any syntax: {"name": "DB_PASSWORD", "value": "x"}.
var namedValue = lazyregexp.New(`(?i)(?:name|key)\W{1,6}([a-z][\w.-]*)(?:</\w+>)?(?:\W|\\n){1,40}\w*value[\\"']*(?:>([^<]+)|(?:=>?|:) ?(?:\\*"([^"\\]*)|'([^']*)|([^\s,}]+)))`)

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

// argumentList matches a command as Python, Node and JSON print it: ['mysql', '-u', 'root'].
var argumentList = lazyregexp.New(`\[\s*(?:(?:'[^']*'|"[^"]*"),\s*)+(?:'[^']*'|"[^"]*")\s*\]`)

var quotedArgument = lazyregexp.New(`'[^']*'|"[^"]*"`)

func maskArgumentLists(text string) string {
	if !strings.Contains(text, "'-") && !strings.Contains(text, `"-`) {
		return text
	}
	return argumentList.ReplaceAllStringFunc(text, func(list string) string {
		var args []string
		for _, at := range quotedArgument.FindAllStringIndex(list, -1) {
			args = append(args, list[at[0]+1:at[1]-1])
		}
		masked := byFlags(args)
		return quotedArgument.ReplaceAllStringFunc(list, func(arg string) string {
			arg = arg[:1] + masked[0] + arg[:1]
			masked = masked[1:]
			return arg
		})
	})
}

var sessionID = lazyregexp.New(`(?i)(sess(?:ion)?[_-]?id|session|\bsid)[\\"']*(?:=>?|:) ?[\\"']*([\w%.+/=~-]+)`)

// opaqueShapes match a name that often has a harmless value, such as code=404 or session=closed.
// What they need may be in any letter case.
var opaqueShapes = []shape{
	{"=", lazyregexp.New(`(?i)(?:[?&]|&amp;|\\u0026)(code|code_verifier|ticket|assertion|client_assertion|SAMLResponse|hmac)=([\w%.+/=~-]+)`)},
	{"sess", sessionID},
	{"sid", sessionID},
	{"authorization", lazyregexp.New(`(?i)(authorization)[\\"']*\s*(?:=>?|[:,])\s*\[?b?[\\"']*(?:(?:AWS4-[\w-]+|[a-z-]+) +)?([\w+/:.~-]+=*)`)},
	// Links in mails, and webhooks.
	{"/", lazyregexp.New(`(?i)[/_-](reset|password|confirm|confirmation|verify|activate|invite|invitation|magic-link|hook|webhook|api/push|hc-ping\.com)s?\\*/(?:[\w-]{1,13}\\*/)?([\w:.=-]+)`)},
}

// isOpaque reports whether a value is too long and too mixed to be a word, a status or a number.
func isOpaque(_, value string) bool {
	hasDigit := strings.ContainsAny(value, "0123456789")
	hasLower, hasUpper := strings.ToUpper(value) != value, strings.ToLower(value) != value
	if hasDigit {
		return len(value) >= 14 && (hasLower || hasUpper)
	}
	return len(value) >= 20 && hasLower && hasUpper && !strings.Contains(value, ".")
}

var (
	// schemeLogin matches scheme://user:secret@host up to the last @, to catch unescaped passwords. JSON may escape the slashes.
	schemeLogin = lazyregexp.New(`([A-Za-z][A-Za-z0-9+.-]*):\\*/\\*/[^\s/@:"']*:([^\s"']+)@`)
	authScheme  = lazyregexp.New(`(?i)\b(basic|bearer)\s+([A-Za-z0-9+/=._~-]{8,})`)
	longFlag    = lazyregexp.New(`(?:^|[\s"'])(--[\w-]+) +(?:\\+"([^"\\]*)|"([^"]*)|'([^']*)|([^\s;"'\\-](?:[^\s;"'\\]|\\[^"n])*))`)

	// assignments matches name=value, "name": "value", "name": ["one", "two"] and ['name'] = 'value'.
	// Its first group includes the separator.
	assignments = lazyregexp.New(`([\w.-]*[A-Za-z][\w.-]*[\\"'\]]*\s*(?:=>?|:)\s*)(?:` + quotedList + `|\\+"([^"\\]*)|(?:string\(\d+\) )?"((?:[^"\\]|\\.)*)|b?'([^']*)|([^\s;&"'\\]+))`)
	// connections matches connection strings, whose values end only at a semicolon (ADO.NET,
	// ODBC, Azure).
	connections = lazyregexp.New(`([A-Za-z][\w .-]*?)\s*=\s*(?:\{([^}]*)\}|"([^"]*)"|([^;"{](?:[^;'"]|['"][^,;}]|['"]$)*))(?:;|$)`)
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
	text = maskShapes(maskRejectedSQL(text), sureShapes)
	if strings.Contains(text, "@") {
		text = replaceGroups(schemeLogin, text, isURLPassword)
	}
	lower := strings.ToLower(text)
	if containsAny(lower, "basic", "bearer") {
		text = replaceGroups(authScheme, text, func(_, value string) bool { return !isProse(value) })
	}
	for _, shapes := range [][]shape{likelyShapes, vendorShapes, commandShapes()} {
		text = maskShapes(text, shapes)
	}
	text = maskNamedShapes(maskArgumentLists(text))
	text = maskKeyLine(text)
	for _, s := range opaqueShapes {
		if strings.Contains(lower, s.needs) {
			text = replaceGroups(s.re, text, isOpaque)
		}
	}
	if strings.Contains(text, "--") {
		text = replaceGroups(longFlag, text, isSecretFlag)
	}
	if hasSecretStem(text) {
		text = replaceGroups(spelledOut, text, isLabelledSecret)
	}
	mayNameASecret := containsAny(lower, secretEnds...) || containsAny(lower, lastWords...)
	if !mayNameASecret || !strings.ContainsAny(text, "=:") {
		return text
	}
	if strings.Contains(text, ";") && !strings.Contains(text, "\n") {
		text = replaceGroups(connections, text, secretAssignment)
	}
	return replaceGroups(assignments, text, func(label, value string) bool {
		name := strings.TrimRight(label, "\\\"']=>: \t\r\n")
		beginsCause := label == name+": " && isProse(value) // failed to refresh token: connection refused
		return !beginsCause && secretAssignment(name, value)
	})
}

// maskKeyLine masks the end of a text that looks like one line of a private key's body, since a log is masked line by line.
func maskKeyLine(text string) string {
	const base64 = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
	const pemWidth, opensshWidth = 64, 70

	head := strings.TrimRight(text, base64)
	line := text[len(head):]
	isWholeLine := (len(line) == pemWidth || len(line) == opensshWidth) && (head == "" || strings.HasSuffix(head, " "))
	isMixed := line != strings.ToLower(line) && line != strings.ToUpper(line) // unlike a digest
	if isWholeLine && isMixed {
		return head + secrets.Masked
	}
	return text
}

// isURLPassword leaves the port and path of http://web:8080/users/bob@example.com.
func isURLPassword(scheme, value string) bool {
	isWeb := slices.Contains([]string{"http", "https", "ws", "wss"}, scheme)
	return !isWeb || !portAndPath.MatchString(value)
}

func isSecretFlag(flag, value string) bool {
	takesNoValue := strings.HasSuffix(flag, "-stdin") || strings.HasPrefix(flag, "--no-")
	isReference := variable.MatchString(value) || strings.HasPrefix(value, "id=") // docker build --secret id=npm
	return !takesNoValue && !isReference && !isProse(value) && isSecretSetting(flag, value)
}

// proseWords begin the cause of an error, or continue a sentence. They are listed, since any other
// word may be a weak password.
var proseWords = strings.Fields(`a an and are as at be by can cannot could does for from has in is must not of or requires the to was will with
	argument authentication authorization command credentials flag option parameter required unbound
	bad broken certificate connect connection context deadline denied dial empty eof error exit expired failed forbidden get
	i/o illegal incorrect invalid lookup malformed mismatch missing network oauth2 open operation parse permission post read refused
	rejected request resource revoked rpc signature stat status timed timeout tls too unable unauthorized unavailable unexpected
	unknown unsupported wrong x509 [errno <urlopen eacces enoent quota`)

func isProse(word string) bool {
	return slices.Contains(proseWords, strings.ToLower(strings.TrimRight(word, ":,.)")))
}

var (
	// spelledOut matches "with password value" and "the token is value".
	spelledOut = lazyregexp.New(`([A-Za-z][\w.-]*)(?: is:?)? +["']?([^\s,;"']{8,})`)
	variable   = lazyregexp.New(`^\$\{?[A-Za-z_]+\}?$`)
	plainPath  = lazyregexp.New(`^/[a-z0-9_./-]* ?$`)
	cacheKey   = lazyregexp.New(`^[a-z_-]{1,16}(?::(?:[a-z_-]{1,16}|\d{1,10})){2,}$`) // user:42:profile
)

// lookup matches source code up to the quoted name of a setting, as in KEY = os.environ["KEY"].
var lookup = lazyregexp.New(`^(?:[A-Za-z_]+(?:\.[A-Za-z_]+)+|\$?_?(?i:env|environ|getenv|config))[\[(]$`)

func secretAssignment(name, value string) bool {
	isURL := strings.HasPrefix(value, "//") // https://…
	if !secretName(name) || harmlessValue(strings.TrimRight(value, " ,.)}]")) || isURL || lookup.MatchString(value) {
		return false
	}
	isDirectory := name == "PWD" && plainPath.MatchString(value) // as sudo logs it
	isCacheKey := name == "key" && cacheKey.MatchString(value)
	if isDirectory || isCacheKey {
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
