package redact

import (
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/secrets"
)

// Log masks one line of a log. Programs print secrets in more ways than any list of forms can hold, so
// beside what Text masks, it masks each word that looks generated, unless its name makes it an ID or a digest.
func Log(line string) string {
	const lineBreak = "#012" // as syslog writes one within a message
	if strings.Contains(line, lineBreak) {
		line = strings.Join(LogLines(strings.Split(line, lineBreak)), lineBreak)
	}

	line = maskTracedTest(maskRowValues(maskInsert(line)))
	if hasSecretStem(line) {
		line = replaceGroups(spelledOut, line, func(name, value string) bool { return hexKey.MatchString(value) && secretName(name) })
		line = replaceGroups(hashedInSQL, line, func(name, _ string) bool { return secretName(name) })
	}
	return maskGenerated(Text(maskSplitSecrets(line)))
}

var (
	hexKey      = lazyregexp.New(`^[0-9a-fA-F-]{24,}[.)\]]?$`)
	hashedInSQL = lazyregexp.New("(\\w+)[\"`]? ?= ?(?i:crypt|md5|sha\\d*|password|digest|encrypt)\\( ?'([^']+)")
)

// tracedTest matches a test of a variable under "set -x", and has the value as its group.
var tracedTest = lazyregexp.New(`(?:^|\s)\++ (?:\[\[?|'\['|test) (?:'?!'? )?(?:-[zn] (.*?)|([^-].*?)(?: '?[!=]?='? (?:''|x)?)?) ?(?:\]\]?|'\]'|$)$`)

// maskTracedTest masks what a script tests for being set. The trace lacks the variable's name, and scripts test their passwords.
func maskTracedTest(line string) string {
	if !containsAny(line, "+ [", "+ '['", "+ test ") {
		return line
	}
	at := tracedTest.FindStringSubmatchIndex(line)
	if at == nil {
		return line
	}
	from, to := max(at[2], at[4]), max(at[3], at[5])
	value := line[from:to]
	isPath := strings.HasPrefix(value, "/")
	isComparison := at[2] < 0 && strings.Contains(value, " ") // [ 3 -gt 2 ]
	if len(value) < shortestTraced || isPath || isComparison {
		return line
	}
	return line[:from] + secrets.Masked + line[to:]
}

const shortestTraced = 6

// generatedLength is the shortest word that is masked wherever it stands. After mayHoldSecrets, any longWord is.
const generatedLength = 24

var (
	longWord = lazyregexp.New(`[A-Za-z0-9][\w+-]{9,}={0,2}`)

	mayHoldSecrets = lazyregexp.New(`(?i)passw|secret|token|api.?key|credential`)

	// labelBefore matches the name that ends a text such as `"request_id":"`.
	labelBefore = lazyregexp.New(`([\w.-]+)[\\"']*(?:[:=>] ?| )[\\"'\[]*$`)

	// selfLabelled matches a digest with its algorithm, and the ID of an object, as Stripe and others write it.
	selfLabelled = lazyregexp.New(`^(?:sha\d{3}-.*|(?:pi|ch|cus|evt|in|sub|pm|req|txn|acct|prod|price|ord|msg|user|org)_[A-Za-z0-9]+)$`)

	idWords = []string{"id", "uid", "uuid", "sid", "request", "trace", "span", "etag", "ref", "fingerprint", "h1", "rsa", "ed25519", "nistp256", "user", "username", "name"}
)

func maskGenerated(line string) string {
	var b strings.Builder
	end := 0
	for _, at := range longWord.FindAllStringIndex(line, -1) {
		from, to := at[0], at[1]
		if from < end || !looksGenerated(line[from:to]) {
			continue
		}
		if to-from < generatedLength && !mayHoldSecrets.MatchString(line[max(0, from-1024):from]) {
			continue
		}
		from, to = widenToBase64(line, from, to)
		if from = max(from, end); !isLabelledHarmless(line[max(0, from-64):from], line[from:to]) {
			b.WriteString(line[end:from] + secrets.Masked)
			end = to
		}
	}
	return b.String() + line[end:]
}

// widenToBase64 includes the rest of a key that has slashes. It leaves the folders of a path.
func widenToBase64(line string, from, to int) (_, _ int) {
	const base64 = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
	start := len(strings.TrimRight(line[:from], base64))
	isPath := line[start] == '/' || (start > 0 && strings.IndexByte(".-_", line[start-1]) >= 0)
	if isPath {
		return from, to
	}
	return start, len(line) - len(strings.TrimLeft(line[to:], base64+"="))
}

func isLabelledHarmless(before, word string) bool {
	if selfLabelled.MatchString(word) {
		return true
	}
	label := labelBefore.FindStringSubmatch(before)
	if label == nil {
		return false
	}
	words := wordsOf(label[1])
	return describes(label[1], publicWords) || describes(label[1], digestWords) || (len(words) > 0 && slices.Contains(idWords, words[len(words)-1]))
}

// looksGenerated reports whether a word has both letter cases, and changes between them and digits more
// often than a name such as Base64DecodeError or getUserByIdV2 does.
func looksGenerated(word string) bool {
	var lower, upper, innerDigits, changes int
	var last byte
	for i := range len(word) {
		var class byte
		switch c := word[i]; {
		case c >= 'a' && c <= 'z':
			class = 'a'
			lower++
		case c >= 'A' && c <= 'Z':
			class = 'A'
			upper++
		case c >= '0' && c <= '9':
			class = '0'
		}
		if last == '0' && class != '0' && class != 0 {
			innerDigits++
		}
		beginsWord := last == 'A' && class == 'a'
		if class != last && class != 0 && last != 0 && !beginsWord {
			changes++
		}
		last = class
	}

	if innerDigits == 0 {
		return len(word) >= generatedLength && min(lower, upper)*3 >= len(word) && changes*6 >= len(word)
	}
	return lower > 0 && upper > 1 && changes*4 >= len(word)
}
