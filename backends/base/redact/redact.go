// Package redact masks secrets that were never registered with Ringside; package secrets masks
// the registered ones. It decides which parts of a variable, label, argument or output are
// secret: by name, by shape (shapes.go) or by the preceding flag (args.go). It errs on the
// side of masking, but leaves visible the values that operators need every day: paths,
// versions, digests, addresses and public keys.
package redact

import (
	"math"
	"slices"
	"strings"
	"unicode"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/secrets"
)

// Value masks the secret parts of a named value. Labels often contain hashes, so
// random-looking values are treated as secrets only in variables.
func Value(name, value string, variable bool) string {
	switch {
	case harmlessValue(value), isTokenCount(name, value), name == "PWD" && strings.HasPrefix(value, "/"):
		return value
	case secretName(name), variable && looksRandom(value) && !describes(name, digestWords):
		return secrets.Masked
	case strings.Contains(value, "://") && describes(name, []string{"webhook"}):
		return replaceGroups(hookKey, Command(value), nil)
	}
	return Command(value) // variables often hold command-line options
}

// hookKey matches the end of a webhook's URL, unless that is a plain word.
var hookKey = lazyregexp.New(`://[^/]+/(?:.*/)?([\w-]{20,}|[a-zA-Z]*\d\w{7,}|\w{7,}\d[a-zA-Z]*)$`)

var (
	// secretEnds are word suffixes that indicate a secret: PGPASSWORD, requirepass.
	secretEnds = []string{"password", "passwort", "kennwort", "wachtwoord", "contraseña", "contrasena", "senha", "passwd", "passphrase", "passcode", "pass", "passe", "secret", "secrets", "token", "tokens", "apikey", "authkey", "accesskey", "secretkey", "privatekey", "masterkey", "credential", "credentials", "creds"}
	// harmlessWords are false positives for secretEnds.
	harmlessWords = []string{"compass", "bypass", "encompass", "trespass"}
	// lastWords indicate a secret only at the end of a name: SSH_KEY, GITHUB_PAT.
	lastWords = []string{"key", "keys", "pw", "pwd", "pat", "auth", "masterauth", "pin", "otp", "salt", "dsn", "cookie", "bearer", "jwt", "psk", "sig", "signature", "community"}
	// describing lists final words indicating that a name refers to a secret but does not
	// hold one.
	describing = []string{"file", "path", "dir", "url", "uri", "host", "port", "type", "method", "enabled", "ttl", "expiry", "expires", "timeout", "length",
		"size", "id", "name", "algorithm", "user", "username", "version", "policy", "header", "issuer", "endpoint", "server", "mode", "min", "max", "days", "count",
		"encryption", "backend", "provider", "driver"}
	// publicWords mark a key as public, such as a key that an image uses to verify downloads.
	publicWords = []string{"public", "pub", "gpg", "pgp", "oldpwd"}
	digestWords = []string{"sha", "sha1", "sha256", "sha512", "checksum", "digest", "commit", "revision", "hash", "version", "gpg", "pgp"}
)

// secretName reports whether name conventionally holds a secret.
func secretName(name string) bool {
	words := wordsOf(name)
	if len(words) == 0 || describes(name, publicWords) {
		return false
	}
	last := words[len(words)-1]
	if strings.TrimRight(last, "0123456789") == "password" { // a form asks for it twice
		return true
	}
	if slices.Contains(describing, last) {
		return last == "id" && len(words) > 2 && words[len(words)-2] == "token" // VAULT_DEV_ROOT_TOKEN_ID
	}
	return slices.Contains(lastWords, last) || slices.ContainsFunc(words, func(w string) bool {
		return !slices.Contains(harmlessWords, w) && slices.ContainsFunc(secretEnds, func(end string) bool { return strings.HasSuffix(w, end) })
	})
}

// NamesASecret reports whether the value of a field or a variable is masked for its name.
func NamesASecret(name string) bool { return secretName(name) }

func describes(name string, as []string) bool {
	return slices.ContainsFunc(wordsOf(name), func(w string) bool { return slices.Contains(as, w) })
}

var camel = lazyregexp.New(`([a-z0-9])([A-Z])`)

// wordsOf splits a name into words, so that DB_PASSWORD_2, db.password and dbPassword give
// the same result.
func wordsOf(name string) []string {
	words := strings.FieldsFunc(strings.ToLower(camel.ReplaceAllString(name, "${1}_$2")), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	for len(words) > 1 && strings.Trim(words[len(words)-1], "0123456789") == "" {
		words = words[:len(words)-1]
	}
	return words
}

// harmlessValue reports whether value is safe to show regardless of its name, as a boolean
// or a path is.
func harmlessValue(value string) bool {
	switch strings.ToLower(value) {
	case "", "true", "false", "yes", "no", "on", "off", "none", "null", "0", "1":
		return true
	}
	return len(value) > 1 && strings.HasPrefix(value, "/") && !strings.ContainsAny(value, " =:+") && strings.Count(value, "/") > 1 && !looksRandom(value[1:])
}

var (
	countingWords = []string{"max", "min", "num", "total", "input", "output", "prompt", "completion", "cached", "reasoning", "used", "left", "remaining"}

	// A value in a sentence or in JSON may end with punctuation.
	smallNumber = lazyregexp.New(`^\d{1,7}[,.)}\]]*$`)
	errorStatus = lazyregexp.New(`^[45][0-2]\d[,.:)]*$`)
)

// isTokenCount recognises max_tokens=4096, as language models have it.
func isTokenCount(name, value string) bool {
	if !smallNumber.MatchString(value) {
		return false
	}
	words := wordsOf(name)
	isCounting := func(word string) bool { return slices.Contains(countingWords, word) }
	return slices.Contains(words, "tokens") && slices.ContainsFunc(words, isCounting)
}

// isRefusedToken recognises "failed to fetch token: 401 Unauthorized".
func isRefusedToken(name, value string) bool {
	return name == "token" && errorStatus.MatchString(value)
}

// looksRandom reports whether s has at least 20 key-like characters, mixes case or digits,
// and has at least 3.5 bits of entropy per character.
func looksRandom(s string) bool {
	if len(s) < 20 {
		return false
	}
	var count [128]int
	letters, capitals, digits := 0, 0, 0
	for i := range len(s) {
		c := s[i]
		switch {
		case c >= '0' && c <= '9':
			digits++
		case c >= 'A' && c <= 'Z':
			capitals++
		case c >= 'a' && c <= 'z':
			letters++
		case strings.IndexByte("+/=_-", c) >= 0:
		default:
			return false // spaces, dots and colons suggest text, versions, addresses or path lists
		}
		count[c]++
	}
	if letters+capitals < 4 || digits < 3 && min(letters, capitals, 20*digits) < 8 || strings.HasPrefix(s, "/") {
		return false
	}
	bits := 0.0
	for _, n := range count {
		if n > 0 {
			p := float64(n) / float64(len(s))
			bits -= p * math.Log2(p)
		}
	}
	return bits >= 3.5
}
