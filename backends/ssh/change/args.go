package change

import (
	"fmt"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/redact"
	"ringside/backends/fleet"
)

// split separates the options with the given names, which take a value, from the other arguments.
func split(args []string, names ...string) (values, rest []string) {
	for i := 0; i < len(args); i++ {
		name, value, joined := strings.Cut(args[i], "=")
		switch {
		case slices.Contains(names, name) && joined:
			values = append(values, value)
		case slices.Contains(names, name) && i+1 < len(args):
			i++
			values = append(values, args[i])
		case len(args[i]) > 2 && args[i][1] != '-' && slices.Contains(names, args[i][:2]):
			values = append(values, args[i][2:])
		default:
			rest = append(rest, args[i])
		}
	}
	return values, rest
}

// option returns the last value of an option.
func option(args []string, names ...string) (value string, ok bool) {
	values, _ := split(args, names...)
	if values == nil {
		return "", false
	}
	return values[len(values)-1], true
}

// Behaviour describes everything but the files that selects what a change does. It leaves out the
// options that only say where: the inventory, the login and Puppet's environment.
func Behaviour(c fleet.Change) string {
	return fmt.Sprintf("%q", append([]string{c.Puppet, c.Ansible, c.Playbook, c.Script, c.Program, fmt.Sprint(c.Sudo)}, argsWithoutPlace(c)...))
}

// placeholder matches what Ansible fills in later, as from its vault.
var placeholder = lazyregexp.New(`\S*\{\{.*?\}\}\S*|"\w+": *"\{\{.*?\}\}"`)

// HasSecretArgs reports whether a change's arguments seem to contain a secret.
func HasSecretArgs(c fleet.Change) bool {
	var args []string
	for _, arg := range argsWithoutPlace(c) {
		args = append(args, placeholder.ReplaceAllString(arg, ""))
	}
	return !slices.Equal(args, redact.Args(args))
}

func argsWithoutPlace(c fleet.Change) []string {
	args := c.Args
	switch {
	case c.Playbook != "", c.Ansible != "":
		_, args = split(args, "-i", "--inventory", "--inventory-file", "--vault-id", "--vault-password-file", "--vault-pass-file",
			"-u", "--user", "--private-key", "--key-file", "-f", "--forks")
	case c.Puppet != "":
		_, args = split(args, "--environment")
	}
	return args
}
