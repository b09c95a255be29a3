package redact

import (
	"regexp"
	"strings"

	masks "ringside/backends/base/secrets"

	"ringside/backends/base/lazyregexp"
)

var (
	// expansion matches a value that the shell expands. Such a value is not the secret
	// itself.
	expansion = lazyregexp.New("^\"?(?:\\$\\(|`|\\$\\{?[A-Z_][A-Z0-9_]*\\}?\"?;?$)")
	firstWord = lazyregexp.New(`^(?:\\.|[^\s"']|"[^"]*"|'[^']*')+`)
)

// Shell masks the secrets in a command that a user typed, and also returns those secrets.
// The result serves as the record of what ran, so unlike Command, Shell preserves $(cat
// FILE), $VARIABLE and the program name after PASSWORD=x.
func Shell(command string) (shown string, secrets []string) {
	masked := Command(command)
	if masked == command {
		return masks.Mask(command), nil
	}
	between := strings.Split(masked, masks.Masked)
	re, err := regexp.Compile(`(?s)^` + strings.ReplaceAll(regexp.QuoteMeta(masked), regexp.QuoteMeta(masks.Masked), `(.+?)`) + `$`)
	if err != nil || !re.MatchString(command) {
		return masks.Mask(masked), nil
	}
	shown = between[0]
	for i, value := range re.FindStringSubmatch(command)[1:] {
		rest, word := "", firstWord.FindString(value)
		switch inQuotes := strings.Count(shown, `'`)%2+strings.Count(shown, `"`)%2 > 0; {
		case expansion.MatchString(value) && value != command && !strings.HasSuffix(shown, "'"):
			rest, more := Shell(value)
			shown, secrets = shown+rest+between[i+1], append(secrets, more...)
			continue
		case !inQuotes && strings.HasSuffix(shown, "=") && word != "":
			var more []string
			rest, more = Shell(value[len(word):])
			value, secrets = word, append(secrets, more...)
		}
		shown += masks.Masked + rest + between[i+1]
		secrets = append(secrets, strings.Trim(value, `"';`))
	}
	return masks.Mask(shown), secrets
}
