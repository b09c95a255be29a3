package command

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringside/views/cli"
)

// listed returns the commands that the help lists, without the root and cobra's own.
func listed() (out []*cobra.Command) {
	walk(tree(newApp(cli.Options{Extra: withDemo})), func(c *cobra.Command) {
		if c.HasParent() && !c.Hidden && c.Runnable() {
			out = append(out, c)
		}
	})
	return out
}

// Groups that are not nouns with a plural.
var uncountable = []string{"power", "serve", "swift"}

func TestHelpNounsAndVerbs(t *testing.T) {
	for _, c := range listed() {
		if c.HasSubCommands() && !slices.Contains(uncountable, c.Name()) {
			i := slices.IndexFunc(nouns, func(forms []string) bool { return slices.Contains(forms, c.Name()) })
			if i < 0 {
				t.Errorf("add %q to nouns", c.Name())
				continue
			}
			for _, form := range nouns[i] {
				if found, _, err := c.Parent().Find([]string{form}); err != nil || found.Name() != c.Name() {
					t.Errorf("%q does not lead to %s", form, c.CommandPath())
				}
			}
		}
		for verb, others := range verbs {
			if slices.Contains(others, c.Name()) && pathOf(c) != "hosts reboot" {
				t.Errorf("%s should say %q", c.CommandPath(), verb)
			}
			if c.Name() == verb && slices.ContainsFunc(others, func(w string) bool { return !c.HasAlias(w) }) {
				t.Errorf("%s lacks one of the aliases %v", c.CommandPath(), others)
			}
		}
	}
}

// sharedFlags has every flag that several nouns use: its one meaning, then the nouns. A flag
// that means something else needs another name.
var sharedFlags = map[string][2]string{
	"all":          {"every target", "containers engines hosts images install power sync trace units volumes"},
	"by":           {"what one row stands for", "cost swift"},
	"canary":       {"the shares of users", "deploy swap"},
	"details":      {"show more about each row", "endpoints registry"},
	"each":         {"one row for each item instead of totals", "cost power sync"},
	"engine":       {"only on this engine", "containers images projects sandbox services volumes"},
	"every":        {"how often", "swift sync"},
	"only":         {"just these of its items", "images sync volumes"},
	"except":       {"hosts to leave out", "hosts install power"},
	"fail-on":      {"exit with 4 on this condition", "power swift"},
	"part":         {"one of its parts, by name", "power services"},
	"filter":       {"a query, as in the console", "containers runs swift"},
	"retry-login":  {"send a refused password again", "hosts power"},
	"follow":       {"keep printing new lines", "containers projects services units"},
	"for":          {"for how long from now, or from the present end", "ack hold instances power sandbox"},
	"image":        {"the image to use", "containers deploy engines power projects"},
	"image-tag":    {"the tag of an image", "build sync"},
	"keep":         {"how long until it is removed", "containers projects sandbox"},
	"sweep":        {"skip what an update of several skips", "containers projects"},
	"reveal":       {"show secrets", "apply containers search"},
	"keep-env":     {"variables that keep their value", "containers projects"},
	"limit":        {"the most rows to list", "history power runs search services swift sync"},
	"max-failures": {"failures after which no more hosts start", "apply hosts install power units"},
	"name":         {"the name to give", "containers init sandbox"},
	"older-than":   {"only what is older", "engines images volumes"},
	"owner":        {"the owner", "instances sandbox"},
	"rack":         {"only hosts in this rack", "hosts install power"},
	"set":          {"NAME=VALUE pairs", "instances sandbox"},
	"since":        {"how far back", "containers graph handover history power projects runs search services units why"},
	"around":       {"the middle of a range", "graph history search why"},
	"site":         {"only hosts at this site", "hosts install power"},
	"swap":         {"then swap", "build deploy"},
	"tag":          {"only hosts with this tag", "hosts install power"},
	"tail":         {"only the last lines", "containers projects services units"},
	"timeout":      {"how long one target may take", "containers hosts instances power projects"},
	"timestamps":   {"print the time of each line", "containers projects services"},
	"to":           {"where the copy goes", "hosts registry services"},
	"from":         {"where the copy comes from", "hosts services"},
	"tty":          {"lend the terminal", "containers services"},
	"until":        {"the time at which it ends", "containers graph history instances projects sandbox search services"},
	"unused":       {"only what nothing needs", "images volumes"},
	"verify":       {"how long a new container must stay up", "containers projects"},
	"wait":         {"how long to wait instead of exiting as blocked, or for a host to return", "build deploy hosts power retire rollback services swap swift"},
	"pause":        {"the time between waves", "hosts power"},
	"wave":         {"hosts per wave", "apply hosts install power units"},

	"without-saving": {"make no copy of the present data", "deploy services swap"},
}

// otherWords are the spellings that lost to one in sharedFlags.
var otherWords = strings.Fields("stop-after ref max long tags release")

var ownMeanings = []string{
	"hosts inventory --accept", // older than the global flag
	"services backup --verify", // as other backup tools spell it
	"apply --tags",             // as Ansible spells it
}

func TestHelpFlagsHaveOneMeaning(t *testing.T) {
	users, takesValue := map[string]map[string]bool{}, map[string]bool{}
	for _, c := range listed() {
		noun, _, _ := strings.Cut(pathOf(c), " ")
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if f.Hidden || slices.Contains(ownMeanings, pathOf(c)+" --"+f.Name) {
				return
			}
			if slices.Contains(otherWords, f.Name) || c.Root().PersistentFlags().Lookup(f.Name) != nil {
				t.Errorf("%s --%s: the name is retired or global", c.CommandPath(), f.Name)
			}
			if users[f.Name] == nil {
				users[f.Name], takesValue[f.Name] = map[string]bool{}, f.NoOptDefVal == ""
			}
			if users[f.Name][noun] = true; takesValue[f.Name] != (f.NoOptDefVal == "") {
				t.Errorf("--%s takes a value in some commands and none in others, such as %s", f.Name, c.CommandPath())
			}
		})
	}
	for name, nouns := range users {
		for noun := range nouns {
			if len(nouns) > 1 && !slices.Contains(strings.Fields(sharedFlags[name][1]), noun) {
				t.Errorf("--%s of %s is also used by %v; if it means %q, add it to sharedFlags", name, noun, slices.Sorted(maps.Keys(nouns)), sharedFlags[name][0])
			}
		}
	}
}

// Every command has an example, and every example parses.
func TestHelpExamples(t *testing.T) {
	paths := map[string]bool{}
	for _, c := range append(listed(), newRoot()) {
		paths[pathOf(c)] = true
		if c.Example == "" {
			t.Errorf("%s has no example", c.CommandPath())
		}
		for line := range strings.Lines(c.Example) {
			_, line, _ = strings.Cut(line, "ringside ")
			found, rest, err := lookUp(newRoot(), words(line))
			if err == nil && !found.DisableFlagParsing {
				if err = found.ParseFlags(rest); err == nil {
					err = found.ValidateArgs(found.Flags().Args())
				}
				found.Flags().Visit(func(f *pflag.Flag) {
					if f.Hidden {
						t.Errorf("ringside %s: --%s is hidden", line, f.Name)
					}
				})
			}
			if err != nil || found.Hidden || isGroup(found) && found.Flags().NArg() > 0 {
				t.Errorf("ringside %s: hidden, unknown, or %v", line, err)
			}
		}
	}
	for path := range usualExamples {
		if !paths[path] {
			t.Errorf("examples for %q, which is no command", path)
		}
	}
}

func TestHelpShowsOneSpelling(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	if r := b.run(t, "engines", "pull", "dev"); !strings.Contains(r.err, "needs --image") {
		t.Errorf("got %+v, want a request for --image", r)
	}
	if r := b.run(t, "sandboxes", "drop", "--help"); !strings.Contains(r.out, "sandbox remove SANDBOX") || strings.Contains(r.out, "drop") {
		t.Errorf("got %+v, want the help of sandbox remove, without its aliases", r)
	}
}

// "hold NAME" and "ack NAME" add one, so a word that means the opposite must not pass for a name.
func TestReleaseAddsNoHoldOrAcknowledgement(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	for _, noun := range []string{"hold", "ack"} {
		if r := b.run(t, noun, "release", "dev/db", "--yes", "--reason", "done"); r.code != cli.ExitUsage {
			t.Errorf("%s release: %+v, want a usage error", noun, r)
		}
		if r := b.run(t, noun, "list", "-o", "json"); strings.TrimSpace(r.out) != "[]" {
			t.Errorf("%s list: %+v, want no rows", noun, r)
		}
	}
}
