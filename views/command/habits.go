package command

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringside/views/cli"
)

// habits maps the commands of other tools, and verbs under a likely noun, to ours.
var habits = map[string]string{
	"ps": "containers list", "logs": "containers logs", "exec": "containers exec", "attach": "containers attach", "inspect": "containers show",
	"start": "containers start", "stop": "containers stop", "restart": "containers restart", "kill": "containers kill",
	"pause": "containers pause", "unpause": "containers unpause", "rm": "containers remove", "rmi": "images remove",
	"rollout undo": "rollback", "rollout history": "services history", "rollout status": "services show",
	"stats": "containers list --stats", "top": "containers list --stats", "pull": "engines pull --image", "reboot": "power restart",
	"backup": "services backup", "restore": "services restore", "events": "history", "audit": "history",
	"sel": "power sel", "sel list": "power sel", "sol": "power console",
	"releases": "services history", "backups": "services show --backups", "shell": "services exec", "ls": "services list",
	"backup list": "services show --backups", "backup ls": "services show --backups",
	"app details": "services list", "app logs": "services logs", "app exec": "services exec",

	"changes apply": "apply", "changes run": "apply", "changes diff": "apply --dry-run", "changes plan": "apply --dry-run", "changes preview": "apply --dry-run",
	"containers stats": "containers list --stats", "containers top": "containers list --stats", "containers shell": "containers exec", "containers update": "containers limits",
	"hosts logs": "units logs", "hosts exec": "hosts run", "hosts cp": "hosts copy", "hosts facts": "hosts show", "hosts info": "hosts show",
	"hosts parts": "power parts", "hosts firmware": "power firmware", "power recover": "hosts recover", "hosts restart": "power restart", "hosts shutdown": "power off",
	"images pull": "engines pull --image", "images build": "build run", "images trace": "trace",
	"install start": "install run", "instances terminate": "instances remove", "instances cost": "cost instances", "sandbox cost": "cost sandboxes",
	"power bootdev": "power boot", "power shutdown": "power off", "power events": "power sel", "power logs": "power sel", "power log": "power sel", "power sol": "power console", "power sensor": "power sensors",
	"projects update": "projects recreate", "images outdated": "containers outdated",
	"registry sync": "sync run", "runs logs": "runs show --logs", "runs log": "runs show --logs", "runs retry": "runs resume", "runs undo": "runs rollback",
	"services backups": "services show --backups", "services deploy": "deploy", "services diff": "diff", "services retire": "retire", "services rollback": "rollback", "services swap": "swap",
	"services restart": "containers restart", "services start": "containers start", "services stop": "containers stop",
	"swift disks": "swift devices", "swift health": "swift status", "swift recon": "swift status", "swift replication": "swift status", "swift whatif": "swift what-if",
	"sync diff": "sync status --each", "sync start": "sync run", "units show": "units list",
}

// misleadingHabits says of some habits what they do, and which command people may have meant.
var misleadingHabits = map[string]string{
	"reboot":            usesTheBMC,
	"hosts restart":     usesTheBMC,
	"containers update": "it changes CPU and memory limits.\nTo update the image, use: ringside containers recreate",
}

const usesTheBMC = "it restarts hosts through their BMC.\nTo reboot over SSH, use: ringside hosts reboot"

func describeHabit(habit string) string {
	return fmt.Sprintf("%q means %q: %s", habit, habits[habit], misleadingHabits[habit])
}

// explainHabit returns a note if the command line begins with a misleading habit, or else "".
func explainHabit(root *cobra.Command, args []string) string {
	at := firstWord(root, args)
	if at < 0 {
		return ""
	}

	typed := args[at]
	if noun := child(root, typed); noun != nil && at+1 < len(args) {
		typed = noun.Name() + " " + args[at+1]
	}
	if misleadingHabits[typed] == "" {
		return ""
	}
	return describeHabit(typed)
}

// verbsFirst maps the verbs that may stand before their noun, as in kubectl, to ours.
var verbsFirst = map[string]string{"get": "list", "list": "list", "describe": "show", "show": "show"}

// familiar rewrites a command line that is written out of habit. It leaves all others as they are.
func familiar(root *cobra.Command, args []string) []string {
	return familiarFlags(root, familiarWords(root, separateExecCommand(root, args)))
}

// separateExecCommand puts "--" into "exec -it shop sh -c true", which Docker takes without it. If a long
// flag of ours follows the command, nobody can tell whose it is, and a --dry-run must never be passed on.
func separateExecCommand(root *cobra.Command, args []string) []string {
	at := firstWord(root, args)
	if at >= 0 && at+1 < len(args) && args[at+1] == "exec" && child(child(root, args[at]), "exec") != nil {
		at++
	}
	if at < 0 || args[at] != "exec" || slices.Contains(args, "--") {
		return args
	}

	flagOfExec := func(word string) *pflag.Flag {
		name, _, _ := strings.Cut(word, "=")
		return cmp.Or(flagOf(child(child(root, "containers"), "exec"), name), flagOf(child(child(root, "services"), "exec"), name))
	}
	isOurs := func(word string) bool { return strings.HasPrefix(word, "--") && flagOfExec(word) != nil }

	hasName := false
	for i := at + 1; i < len(args); i++ {
		switch word := args[i]; {
		case hasDash(word):
			if f := flagOfExec(word); f != nil && f.NoOptDefVal == "" && !strings.Contains(word, "=") {
				i++ // its value
			}
		case !hasName:
			hasName = true
		case slices.ContainsFunc(args[i:], isOurs):
			return args[:i+1] // exec then asks for the "--"
		default:
			return slices.Concat(args[:i], []string{"--"}, args[i:])
		}
	}
	return args
}

// listBareNoun completes a command line that is only a noun, as "docker images" does.
func listBareNoun(root *cobra.Command, args []string) []string {
	at := firstWord(root, args)
	if at < 0 || at != len(args)-1 || slices.Contains(args, "-h") || slices.Contains(args, "--help") {
		return args
	}
	if noun := child(root, args[at]); cli.IsGroup(noun) && child(noun, "list") != nil {
		return append(slices.Clip(args), "list")
	}
	return args
}

func familiarWords(root *cobra.Command, args []string) []string {
	at := firstWord(root, args)
	if at < 0 {
		return args
	}
	first, second := args[at], ""
	if at+1 < len(args) {
		second = args[at+1]
	}
	replace := func(n int, words ...string) []string { return slices.Concat(args[:at], words, args[at+n:]) }
	switch c := child(root, first); {
	case c != nil && c.Name() == "hold" && isTarget(c, second):
		return replace(1, "hold", "add")
	case first == "run" && child(c, second) == nil && hasCommandLine(args[at+1:]): // not the noun "runs"
		return replace(1, "services", "exec")
	case c != nil && c.Name() == "status" && second != "" && second[0] != '-':
		return replace(1, "services", "show")
	case c != nil && child(c, second) == nil && habits[c.Name()+" "+second] != "":
		return replace(2, strings.Fields(habits[c.Name()+" "+second])...)
	case c != nil:
	case habits[first+" "+second] != "":
		return replace(2, strings.Fields(habits[first+" "+second])...)
	case first == "exec" && isPartBeforeCommand(args[at+1:]), (first == "logs" || first == "exec") && namesPart(args):
		return replace(1, "services", first)
	case first == "pull" && second == "": // it gets a hint, since --image would lack its value
	case habits[first] != "":
		return replace(1, strings.Fields(habits[first])...)
	case verbsFirst[first] != "" && child(child(root, second), verbsFirst[first]) != nil:
		return replace(2, second, verbsFirst[first])
	}
	return args
}

// namesPart reports whether a command line picks a part of a service, before any command for that part.
func namesPart(args []string) bool {
	for _, word := range args {
		switch name, _, _ := strings.Cut(word, "="); name {
		case "--":
			return false
		case "--part":
			return true
		}
	}
	return false
}

// hasCommandLine reports whether a name is followed by a command, as in "shop migrate" or "shop -- ls".
func hasCommandLine(words []string) bool {
	return slices.Contains(words, "--") || (len(words) > 1 && !slices.ContainsFunc(words[:2], hasDash))
}

// isPartBeforeCommand recognises "shop db -- psql".
func isPartBeforeCommand(words []string) bool {
	return slices.Contains(words, "--") && hasCommandLine(words[:slices.Index(words, "--")])
}

func hasDash(word string) bool { return strings.HasPrefix(word, "-") }

// firstWord returns the index of the first argument that is no global flag or its value, or -1.
func firstWord(root *cobra.Command, args []string) int {
	for i := 0; i < len(args); i++ {
		name, isFlag := strings.CutPrefix(args[i], "-")
		if !isFlag {
			return i
		}
		f := root.PersistentFlags().Lookup(strings.TrimPrefix(name, "-"))
		if len(name) == 1 {
			f = root.PersistentFlags().ShorthandLookup(name)
		}
		if f != nil && f.NoOptDefVal == "" {
			i++
		}
	}
	return -1
}

// isTarget reports whether a word is neither a command of c, nor a mistyped one, nor a flag.
func isTarget(c *cobra.Command, word string) bool {
	c.SuggestionsMinimumDistance = 2
	isNumbered := strings.ContainsAny(word, "0123456789") // "remote1" is a host, however close to "remove"
	isMistyped := !isNumbered && len(c.SuggestionsFor(word)) > 0
	isVerb := word == "help" || child(c, word) != nil || isMistyped
	return word != "" && !strings.HasPrefix(word, "-") && !isVerb
}

// child returns the command under parent that has a name or alias, or nil. parent may be nil.
func child(parent *cobra.Command, name string) *cobra.Command {
	if parent == nil {
		return nil
	}
	for _, c := range parent.Commands() {
		if c.Name() == name || c.HasAlias(name) {
			return c
		}
	}
	return nil
}
