package command

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringside/backends/base/lazyregexp"
	"ringside/views/cli"
	"ringside/views/kit"
)

// jobs are the headings of --help, the everyday ones first.
var jobs = []struct{ title, commands string }{
	{"Every day:", "status deploy rollback containers hosts runs"},
	{"Get started:", "demo init check"},
	{"Be on call:", "open why search graph ack hold history handover do"},
	{"Release:", "services swap retire diff build endpoints"},
	{"Manage Docker:", "projects images volumes engines registry sync trace sandbox"},
	{"Manage machines and storage:", "power units apply changes install test plugins instances cost swift"},
}

// groupByJob leaves the other commands under cobra's last heading.
func groupByJob(root *cobra.Command) {
	for _, job := range jobs {
		root.AddGroup(&cobra.Group{ID: job.title, Title: job.title})
	}
	for _, c := range root.Commands() {
		c.GroupID = ""
		for _, job := range jobs {
			if slices.Contains(strings.Fields(job.commands), c.Name()) {
				c.GroupID = job.title
			}
		}
	}
}

// completeHelp adds examples, aliases and related commands to the help of a finished tree.
func completeHelp(root *cobra.Command) {
	addExamples(root)
	for _, habit := range slices.Sorted(maps.Keys(misleadingHabits)) {
		c, _, _ := root.Find(strings.Fields(habits[habit]))
		c.Long = cmp.Or(c.Long, c.Short+".") + "\n\n" + describeHabit(habit)
	}

	usage := root.UsageFunc()
	root.SetUsageFunc(func(c *cobra.Command) error {
		if !c.HasParent() {
			return usage(c)
		}

		defer hideOtherGlobalFlags(c)()
		if err := usage(c); err != nil {
			return err
		}
		_, err := fmt.Fprintf(c.OutOrStderr(), "%s\nFor all global flags, see \"ringside --help\".\n", seeAlso(pathOf(c)))
		return err
	})
}

// hideOtherGlobalFlags hides the global flags that do not apply to c, until restore is called.
func hideOtherGlobalFlags(c *cobra.Command) (restore func()) {
	applying := cli.GlobalFlagsOf(c)
	if noun, _, _ := strings.Cut(pathOf(c), " "); noun == "help" || noun == "completion" { // cobra's own
		applying = nil
	}

	global := c.Root().PersistentFlags()
	global.VisitAll(func(f *pflag.Flag) { f.Hidden = !slices.Contains(applying, f.Name) })
	return func() { global.VisitAll(func(f *pflag.Flag) { f.Hidden = false }) }
}

// fitHelp wraps the help to the terminal, which would break its words.
func fitHelp(root *cobra.Command, a *cli.App) {
	help := root.HelpFunc()
	root.SetHelpFunc(func(c *cobra.Command, args []string) {
		var text strings.Builder
		out := c.OutOrStdout()
		c.SetOut(&text)
		help(c, args)
		c.SetOut(out)
		fmt.Fprint(out, wrapDescriptions(reflowProse(text.String(), a.Width()), a.Width()))
	})
}

// reflowProse refills each paragraph that is too wide. Indented lines are lists or examples, and stay.
func reflowProse(help string, width int) string {
	return paragraph.ReplaceAllStringFunc(help, func(text string) string {
		lines := strings.Split(text, "\n")
		if width == 0 || !slices.ContainsFunc(lines, func(line string) bool { return kit.Width(line) > width }) {
			return text
		}
		return strings.Join(cli.WrapWords(strings.Join(lines, " "), width), "\n")
	})
}

var paragraph = lazyregexp.New(`(?m)^\S.*(\n\S.*)*`)

// describedName matches a command or a flag in a list, up to its description. Examples do not match.
var describedName = lazyregexp.New(`^  +(-.*?|[a-z-]+)  +`)

func wrapDescriptions(help string, width int) string {
	const leastRoom = 24
	lines := strings.Split(help, "\n")
	for i, line := range lines {
		name := describedName.FindString(line)
		if room := width - len(name); name != "" && room >= leastRoom {
			lines[i] = name + strings.Join(cli.WrapWords(line[len(name):], room), "\n"+strings.Repeat(" ", len(name)))
		}
	}
	return strings.Join(lines, "\n")
}
