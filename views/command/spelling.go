package command

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringside/backends/base/human"
)

// This file gives the commands of all systems one language. Commands take their verbs from
// actions, some of which use another word for the same idea.

// nouns lists the spellings of each noun. All of them work.
var nouns = [][]string{
	{"ack", "acks"}, {"build", "builds"}, {"change", "changes"}, {"container", "containers"}, {"cost", "costs"}, {"device", "devices"},
	{"endpoint", "endpoints"}, {"engine", "engines"}, {"hold", "holds"}, {"host", "hosts"}, {"image", "images"}, {"install", "installs"},
	{"instance", "instances"}, {"limit", "limits"}, {"node", "nodes"}, {"plugin", "plugins"}, {"project", "projects"}, {"registry", "registries"}, {"ring", "rings"}, {"run", "runs"},
	{"sandbox", "sandboxes"}, {"sensor", "sensors"}, {"service", "services"}, {"sync", "syncs"}, {"tag", "tags"}, {"team", "teams"}, {"test", "tests"},
	{"unit", "units"}, {"volume", "volumes"}, {"action", "actions"}, {"wave", "waves"},
}

// verbs maps the one verb for an idea to the other words for it, which work as hidden aliases.
var verbs = map[string][]string{
	"list":    {"ls"},
	"show":    {"inspect", "describe"},
	"logs":    {"log"},
	"remove":  {"delete", "drop", "rm"},
	"restart": {"reboot"},
}

// guesses maps commands to the words that people try for them. Those are hidden aliases, unless
// another command has the name.
var guesses = map[string][]string{
	"list": {"status", "ps"}, "status": {"list", "ls"}, "info": {"show"},
	"up": {"create"}, "sleep": {"stop"}, "wake": {"start"},
}

// spell applies the tables above to a finished tree.
func spell(root *cobra.Command) {
	shown, usage := map[*cobra.Command][]string{}, root.UsageFunc()
	root.SetUsageFunc(func(c *cobra.Command) error { // lists only the aliases that are not hidden
		defer func(all []string) { c.Aliases = all }(c.Aliases)
		c.Aliases = shown[c]
		return usage(c)
	})
	walk(root, func(c *cobra.Command) {
		readSpans(c)
		if !c.HasParent() {
			return
		}
		if c.Flags().Lookup("for") != nil && c.Flags().Lookup("until") != nil {
			c.MarkFlagsMutuallyExclusive("for", "until")
		}
		respellVerb(c)
	})
	walk(root, func(c *cobra.Command) {
		if c.HasParent() {
			shown[c] = addAliases(c)
		}
	})
}

// walk calls visit for c and all commands under it.
func walk(c *cobra.Command, visit func(*cobra.Command)) {
	visit(c)
	for _, sub := range c.Commands() {
		walk(sub, visit)
	}
}

// pathOf returns a command's words after "ringside".
func pathOf(c *cobra.Command) string {
	_, path, _ := strings.Cut(c.CommandPath(), " ")
	return path
}

func respellVerb(c *cobra.Command) {
	if pathOf(c) == "hosts reboot" { // what operators call it; "restart" is for what runs on a host
		return
	}

	for verb, others := range verbs {
		if slices.Contains(others, c.Name()) {
			parent := c.Parent()
			parent.RemoveCommand(c) // so that it is sorted again
			c.Use = verb + strings.TrimPrefix(c.Use, c.Name())
			parent.AddCommand(c)
		}
	}
}

// addAliases returns the aliases that the help lists.
func addAliases(c *cobra.Command) (shown []string) {
	add := func(words []string) {
		for _, w := range words {
			if !slices.ContainsFunc(c.Parent().Commands(), func(o *cobra.Command) bool { return o.Name() == w || o.HasAlias(w) }) {
				c.Aliases = append(c.Aliases, w)
			}
		}
	}
	for _, forms := range nouns {
		if slices.Contains(forms, c.Name()) && (c.Name() == forms[1] || !c.Parent().HasParent()) { // "hosts run" is a verb
			add(forms)
		}
	}
	shown = slices.Clone(c.Aliases)
	if c.Parent().HasParent() {
		add(verbs[c.Name()])
		add(guesses[c.Name()])
	}
	return shown
}

// spanFlag makes a duration flag take the same grammar as the configuration file.
type spanFlag struct{ pflag.Value }

func (f spanFlag) Set(text string) error {
	d, err := human.ParseSpan(text)
	if err != nil {
		return err
	}
	return f.Value.Set(d.String())
}

func readSpans(c *cobra.Command) {
	for _, flags := range []*pflag.FlagSet{c.Flags(), c.PersistentFlags()} {
		flags.VisitAll(func(f *pflag.Flag) {
			if f.Value.Type() == "duration" {
				f.Value = spanFlag{f.Value}
				if f.DefValue == "0s" {
					f.DefValue = "0" // or the help would show it as a default
				}
			}
		})
	}
}
