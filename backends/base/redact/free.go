package redact

import (
	"log/slog"
	"slices"
	"strings"
	"sync"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/secrets"
)

// Free masks the secrets in free text that is about to be stored or sent: all known ones, and what can
// only be a secret. Unlike Text, it leaves a sentence such as "auth: exited" whole.
func Free(text string) string {
	text = maskShapes(secrets.MaskCopied(secrets.Mask(text)), sureShapes)
	if strings.Contains(text, "@") {
		text = replaceGroups(urlLogin, text, func(_, value string) bool { return !portAndPath.MatchString(value) })
	}
	if strings.Contains(text, " -") {
		text = maskShapes(text, commandShapes())
	}

	if !hasSecretStem(text) {
		return text
	}
	text = replaceGroups(settings, maskNamedShapes(text), isSecretSetting)
	return replaceGroups(labelled, text, isLabelledSecret)
}

func isLabelledSecret(name, value string) bool {
	return (strong(value) || isKey(value)) && secretName(name)
}

func hasSecretStem(text string) bool { return containsAny(strings.ToLower(text), secretStems...) }

func containsAny(text string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}

// Lines returns a copy of some lines with Free applied to each, and without the body of a private key.
func Lines(lines []string) []string {
	out := slices.Clone(lines)
	isInKey := false
	for i, line := range lines {
		out[i] = Free(line)
		if isInKey {
			out[i] = keyLine.ReplaceAllString(out[i], secrets.Masked)
		}
		if strings.Contains(line, "PRIVATE KEY") {
			isInKey = !strings.Contains(line, "-----END")
		}
	}
	return out
}

// commandShapes match the passwords of well-known programs, in a command that a sentence quotes.
var commandShapes = sync.OnceValue(func() (shapes []shape) {
	for _, f := range flags {
		programs := strings.NewReplacer(" ", "|", "login", "(?:docker|podman|skopeo|registry) login").Replace(f.programs)
		flag := f.flag
		if f.next {
			flag += " ?"
		}
		shapes = append(shapes, shape{" " + f.flag, lazyregexp.New(`\b(?:` + programs + `) (?:[^;|&\n]*? )??` + flag + `['"]?([^\s'";$-][^\s'";\]]*)`)})

		// "set -x" quotes the whole word.
		shapes = append(shapes, shape{" '" + f.flag, lazyregexp.New(`\b(?:` + programs + `) (?:[^;|&\n]*? )??'` + f.flag + `([^']+)'`)})
	}

	const arguments = ` (?:(?:[^;|&\n]|&\w)*? )??` // a URL may have an &
	for _, l := range logins {
		flag := l.flag
		if len(flag) == 2 {
			flag = "-[fksSLv]*" + flag[1:] // curl -su
		}
		login := `[ =]?(?:'[^':]*:([^'$][^']*)|\\?"[^":]*:([^"$][^"\\]*)|[^\s:%'"]*[:%]([^\s'";$][^\s'";]*))`
		for _, program := range strings.Fields(l.programs) {
			shapes = append(shapes, shape{program + " ", lazyregexp.New(`\b` + program + arguments + flag + login)})
		}
	}
	for _, p := range places {
		before := `\b` + p.program + arguments + p.after + strings.Repeat(` [^\s;|&]+`, p.nth-1)
		shapes = append(shapes, shape{p.program + " ", lazyregexp.New(before + ` (?:'([^']+)|"([^"$][^"]*)|([^\s'";$][^\s'";]*))`)})
	}
	return shapes
})

// secretStems spares most lines the patterns below.
var secretStems = []string{"pass", "pw", "secret", "token", "key", "cred", "auth", "cookie", "salt", "bearer", "sig"}

var (
	keyLine     = lazyregexp.New(`[A-Za-z0-9+/=]{20,}`)
	urlLogin    = lazyregexp.New(`://([^\s/@:"']*):([^\s"']+)@`)
	portAndPath = lazyregexp.New(`^\d+\\*[/?]`)

	// settings matches NAME=value and "name": "value"; labelled matches "token: value" and "Bearer value".
	settings = lazyregexp.New(`([A-Za-z][\w.-]*)(?:(?:=| = |\\?["']: ?)(?:` + quotedList + `|"([^"]*)|'([^']*))|(?:=| = )([^\s;&"'\\]+))`)
	labelled = lazyregexp.New(`([A-Za-z][\w.-]*):? +["']?([^\s,;"']+)`)
)

func isSecretSetting(name, value string) bool {
	mayNameAPart := slices.Contains(lastWords, name) && name != "pwd" && name != "cookie" // as in --role auth=worker
	isPlaceholder := strings.IndexAny(value, "{<") == 0 || expansion.MatchString(value)
	return secretAssignment(name, value) && !mayNameAPart && !isPlaceholder
}

// LogAttr redacts the errors and sentences of a log. It is a slog.HandlerOptions.ReplaceAttr.
func LogAttr(_ []string, a slog.Attr) slog.Attr {
	switch value := a.Value.Any().(type) {
	case error:
		return slog.String(a.Key, Free(value.Error()))
	case string:
		if strings.ContainsAny(value, " =@") {
			return slog.String(a.Key, Free(value))
		}
	}
	return a
}
