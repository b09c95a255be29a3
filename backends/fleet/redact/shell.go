package redact

import (
	"regexp"
	"strings"

	"ringside/backends/fleet/hush"
)

var (
	// expansion matches a value that the shell expands. Such a value is not the secret
	// itself.
	expansion = regexp.MustCompile("^\"?(?:\\$\\(|`|\\$\\{?[A-Z_][A-Z0-9_]*\\}?\"?;?$)")
	firstWord = regexp.MustCompile(`^(?:\\.|[^\s"']|"[^"]*"|'[^']*')+`)
)

// Shell masks the secrets in a command that a user typed, and also returns those secrets.
// The result serves as the record of what ran, so unlike Command, Shell preserves $(cat
// FILE), $VARIABLE and the program name after PASSWORD=x.
func Shell(command string) (shown string, secrets []string) {
	masked := Command(command)
	if masked == command {
		return hush.Mask(command), nil
	}
	between := strings.Split(masked, hush.Masked)
	re, err := regexp.Compile(`(?s)^` + strings.ReplaceAll(regexp.QuoteMeta(masked), regexp.QuoteMeta(hush.Masked), `(.+?)`) + `$`)
	if err != nil || !re.MatchString(command) {
		return hush.Mask(masked), nil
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
		shown += hush.Masked + rest + between[i+1]
		secrets = append(secrets, strings.Trim(value, `"';`))
	}
	return hush.Mask(shown), secrets
}
