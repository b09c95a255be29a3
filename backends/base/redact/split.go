package redact

import (
	"strings"

	"ringside/backends/base/lazyregexp"
)

// environmentEntry matches a variable as env and "set -x" print it: + export 'DB_PASSWORD=a;b'
var environmentEntry = lazyregexp.New(`(?:^|[\s'"\[])([A-Z][A-Z0-9_]*)=(?:'([^']+)'|"([^"]+)"|([^\s'"]+))`)

// misreadLogins match the part of a password that a program has misread, because of an @, a / or a %.
var misreadLogins = []shape{
	{"host name ", lazyregexp.New(`host name \\?"([^"]+)@`)},
	{"connection option", lazyregexp.New(`invalid integer value \\?"([^"\\]+)\\?" for connection option`)},
	{"Port could not", lazyregexp.New(`Port could not be cast to integer value as '([^']+)`)},
	{"must be followed by", lazyregexp.New(`must be followed by '%' or '\(', found: ['"](.+)['"]`)}, // Python's configparser
}

// maskSplitSecrets masks those that contain a character at which other values end.
func maskSplitSecrets(line string) string {
	line = maskShapes(line, misreadLogins)
	if !strings.ContainsAny(line, ";&") || !strings.Contains(line, "=") {
		return line
	}
	return replaceGroups(environmentEntry, line, func(name, value string) bool {
		return strings.ContainsAny(value, ";&") && secretAssignment(name, value)
	})
}
