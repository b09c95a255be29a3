package redact

import (
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/secrets"
)

// Parts returns the pieces of plain that are masked in shown, which is what this package made
// of it.
func Parts(plain, shown string) (out []string) {
	kept := strings.Split(shown, secrets.Masked)
	rest, ok := strings.CutPrefix(plain, kept[0])
	if plain == shown || len(kept) == 1 || !ok {
		return nil
	}
	rest = strings.TrimSuffix(rest, kept[len(kept)-1])
	for _, between := range kept[1 : len(kept)-1] {
		if part, after, found := strings.Cut(rest, between); found && between != "" {
			out, rest = append(out, part), after
		}
	}
	return append(out, rest)
}

// InVariables returns the secrets in a list of NAME=value.
func InVariables(variables []string) (found []string) {
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		found = append(found, Parts(value, Value(name, value, true))...)
	}
	return found
}

var settingLine = lazyregexp.New(`(?m)^([^#=\n]*?\w)["']?[ \t]*(?:=|: )[ \t]*(?:"(.*)"|'(.*)'|([^\s#$]\S*))`)

// InSettings returns the secrets in a file that has a name and a value on each line.
func InSettings(text string) []string {
	var variables []string
	for _, m := range settingLine.FindAllStringSubmatch(strings.ReplaceAll(text, "\r", "\n"), -1) {
		variables = append(variables, m[1]+"="+m[2]+m[3]+m[4])
	}
	return InVariables(variables)
}

// InFile returns what to mask of a file that is a secret as a whole.
func InFile(text string) []string { return append(InSettings(text), strings.TrimSpace(text)) }
