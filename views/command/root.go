package command

import (
	"context"

	"github.com/spf13/cobra"

	"ringside/backends/fleet"
	"ringside/views/cli"
	graphscli "ringside/views/graphs/cli"
	installscli "ringside/views/installs/cli"
	sandboxescli "ringside/views/sandboxes/cli"
	searchcli "ringside/views/search/cli"
	servecli "ringside/views/serve/cli"
	teamcli "ringside/views/team/cli"
)

// tree builds the command tree. With no subcommand, it starts the console.
func tree(a *cli.App) *cobra.Command {
	root := &cobra.Command{
		Use:   "ringside",
		Short: "One console for your fleet",
		Long: `One console for your fleet: hosts, containers, Swift clusters, registries and
services. The command line runs the same plans.

With no command, the console opens. Every change is a plan that is checked,
confirmed and recorded first; --dry-run shows it and changes nothing.

To find the command for a task, run: ringside help which
The manual is docs/README.md in the source and in release archives. Packages
install it in /usr/share/doc/ringside/docs.`,
		Example: "  ringside demo\n  ringside status\n  ringside containers restart api --dry-run",
		Version: a.Release(), SilenceErrors: true, SilenceUsage: true,
		PersistentPreRunE: func(c *cobra.Command, _ []string) error {
			if note := explainHabit(c.Root(), a.Options.Args); note != "" {
				a.Complain("%s", note)
			}
			return a.CheckFlags()
		},
		RunE: func(c *cobra.Command, _ []string) error { return cli.WithCode(runConsole(c.Context(), a)) },
	}
	root.SetFlagErrorFunc(cli.FlagError)
	root.SetIn(a.Prompt.In)
	root.SetOut(a.Out)
	root.SetErr(a.Err)
	globalFlags(a, root)
	root.Flags().BoolVar(&a.Flags.Mouse, "mouse", a.Embedded != nil, "use the mouse in the console: click selects, double click opens, the wheel scrolls")
	root.AddCommand(statusCommand(a), openCommand(a), whyCommand(a), searchcli.Command(a), graphscli.Command(a), historyCommand(a), handover(a))
	for _, s := range a.Entries() {
		root.AddCommand(s.Commands()...)
	}
	root.AddCommand(runsCommand(a), holdCommand(a), ackCommand(a), doCommand(a), servecli.Command(a), installscli.TestCommand(a))
	if cost, _, err := root.Find([]string{"cost"}); err == nil { // one noun for two systems
		cost.AddCommand(sandboxescli.Cost(a))
	}
	root.AddCommand(initCommand(a), checkCommand(a), teamcli.Command(a), schemaCommand(a))
	if a.Options.Extra != nil {
		root.AddCommand(a.Options.Extra(a, tree))
	}
	root.AddCommand(versionCommand(a), man(a, root))
	root.AddCommand(topics()...)
	groupByJob(root)
	fitHelp(root, a)
	spell(root)
	completeHelp(root)
	refuseUnknownTopics(root)
	root.SetArgs(familiar(root, listBareNoun(root, a.Options.Args)))
	return root
}

func globalFlags(a *cli.App, root *cobra.Command) {
	f := root.PersistentFlags()
	f.StringVar(&a.Flags.Config, "config", "", "configuration `FILE` (default: $RINGSIDE_CONFIG, ./ringside.yaml or .yml, then the user's config directory)")
	f.StringVarP(&a.Flags.Output, "output", "o", "table", "table, json or yaml")
	f.BoolVar(&a.Flags.DryRun, "dry-run", false, "show the plan and change nothing; exit 1 if it would change something")
	f.BoolVarP(&a.Flags.Yes, "yes", "y", false, "skip the confirmation")
	f.BoolVar(&a.Flags.Detach, "detach", false, "once the run has started, print its ID and leave it in the background")
	f.StringVar(&a.Flags.Reason, "reason", "", "record `WHY`; required with --yes if the plan needs typed confirmation")
	f.Var(&a.Flags.Accept, "accept", "accept only the warnings with these `KEYS`, or none; any other warning stops the plan")
	f.StringVar(&a.Flags.Override, "override", "", "override a check that blocks the plan, and record `WHY`")
	f.StringVar(&a.Flags.As, "as", "", "your `NAME`, recorded when you use a shared login (default: $RINGSIDE_USER, or taken from the SSH key)")
	f.BoolVar(&a.Flags.Verbose, "verbose", false, "on a terminal, also print each step and each check that passed")
	f.BoolVar(&a.Flags.ReadOnly, "read-only", false, "allow no changes")
	f.BoolVar(&a.Flags.Ascii, "ascii", false, "plain ASCII, no line drawing")
	f.BoolVar(&a.Flags.NoColor, "no-color", false, "no colours (same as NO_COLOR)")
	f.StringVar(&a.Flags.LogFile, "log", "", "append a debug log to `FILE`, as JSON lines without secrets")
	f.DurationVar(&a.Flags.ReadTimeout, "read-timeout", 0, "how long an engine or a BMC may take to answer (default 10s; 5s for check)")
	_ = root.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(cli.Formats, cobra.ShellCompDirectiveNoFileComp))
	_ = root.RegisterFlagCompletionFunc("accept", cobra.FixedCompletions([]string{"none"}, cobra.ShellCompDirectiveNoFileComp))
	for _, name := range []string{"reason", "override", "as", "read-timeout"} {
		_ = root.RegisterFlagCompletionFunc(name, cobra.NoFileCompletions)
	}
}

func schemaCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{Use: "schema", Annotations: cli.UsesOnly(), Short: "Print the JSON Schema of ringside.yaml, for editors", Args: cobra.NoArgs,
		RunE: a.Handle(func(context.Context, []string) error {
			_, err := a.Out.Write(fleet.Schema())
			return err
		})}
}
