package actions

import "strings"

// JoinWithCommas is Arg.Join for a comma-separated list.
func JoinWithCommas(values []string) string { return strings.Join(values, ",") }

// JoinLines is Arg.Join for values that may contain commas.
func JoinLines(values []string) string { return strings.Join(values, "\n") }

// JoinCommands is Arg.Join for shell commands. Each runs in a subshell, and the first failure stops the rest.
func JoinCommands(commands []string) string {
	var subshells []string
	for _, command := range commands {
		if strings.ContainsAny(command, "#\n") { // a comment or a here-document would swallow the bracket
			command += "\n"
		}
		subshells = append(subshells, "( "+command+" )")
	}
	return strings.Join(subshells, " && ")
}
