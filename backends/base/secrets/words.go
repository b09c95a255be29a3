package secrets

import (
	"slices"
	"strings"
)

// standsAsSecret reports whether a common word, between two texts, is meant as a password.
func standsAsSecret(before, after string) bool {
	const near = 40
	before = strings.ToLower(before[max(0, len(before)-near):])
	after = strings.ToLower(after[:min(len(after), near)])
	if isInName(before, after) {
		return false
	}

	// Other lines and other fields of JSON say nothing about this one.
	for _, border := range []string{"\n", `,"`, `, "`, `{"`, `["`} {
		if i := strings.LastIndex(before, border); i >= 0 {
			before = before[i+len(border):]
		}
		after, _, _ = strings.Cut(after, border)
	}

	isWholeValue := strings.HasSuffix(before, `":"`) || strings.HasSuffix(before, `": "`)
	if isWholeValue && strings.HasPrefix(after, `"`) {
		return containsAny(before, passwordWords)
	}
	return containsAny(before+" "+after, passwordWords) || containsAny(before+" "+after, loginWords)
}

var (
	passwordWords = []string{"pass", "pw", "secret", "token", "_key", "-key", "apikey"}
	loginWords    = []string{"key", "login", "user", "auth", "cred", "account"}
)

func containsAny(text string, words []string) bool {
	return slices.ContainsFunc(words, func(w string) bool { return strings.Contains(text, w) })
}

// isInName reports whether a word is a piece of a longer one, as in shop-postgres-1, /srv/postgres or postgres:15.
func isInName(before, after string) bool {
	const joiners = "-_./"
	if n := len(before); n > 0 && (letter(before[n-1]) || strings.IndexByte(joiners, before[n-1]) >= 0) {
		return true
	}

	goesOn := len(after) > 1 && strings.IndexByte(joiners+":", after[0]) >= 0 && (letter(after[1]) || after[1] == '/')
	return goesOn || after != "" && letter(after[0])
}
