package console

import (
	"cmp"
	"regexp"
	"strings"
)

// oldTerminal matches the values of TERM for terminals that have neither colours nor UTF-8.
var oldTerminal = regexp.MustCompile(`^vt\d`)

// lacksUTF8 reports whether the locale names another character set. Without any locale, as in
// most containers, only the terminal's type decides.
func lacksUTF8(getenv func(string) string) bool {
	locale := strings.ToLower(cmp.Or(getenv("LC_ALL"), getenv("LC_CTYPE"), getenv("LANG")))
	if locale == "" {
		return oldTerminal.MatchString(getenv("TERM"))
	}
	return !strings.Contains(locale, "utf-8") && !strings.Contains(locale, "utf8")
}

// lacksColour reports whether TERM names a monochrome terminal.
func lacksColour(getenv func(string) string) bool {
	term := getenv("TERM")
	return getenv("COLORTERM") == "" && (oldTerminal.MatchString(term) || strings.HasSuffix(term, "-m") || strings.HasSuffix(term, "-mono"))
}
