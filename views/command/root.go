package command

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringside/backends/fleet"
)

// handler is the body of a command. A signal cancels its context.
type handler func(ctx context.Context, args []string) error

// root builds the command tree. With no subcommand, it starts the console.
func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:   "ringside",
		Short: "A ringside seat to your fleet",
		Long: `A ringside seat to your fleet: hosts, containers, Swift clusters, registries and
blue-green services, live in one console and from the command line.

With no command, the console opens. Every change is a plan that is checked,
confirmed and recorded first; --dry-run shows it and changes nothing.`,
		Version: a.version(), SilenceErrors: true, SilenceUsage: true,
		PersistentPreRunE: func(*cobra.Command, []string) error { return a.begin() },
		RunE:              func(c *cobra.Command, _ []string) error { return withCode(a.console(c.Context())) },
	}
	root.SetArgs(a.Args)
	root.SetIn(a.In)
	root.SetOut(a.Out)
	root.SetErr(a.Err)
	a.globalFlags(root)
	root.Flags().BoolVar(&a.flags.mouse, "mouse", a.demo != nil, "use the mouse in the console: click selects, double click opens, the wheel scrolls")
	if a.demo != nil {
		root.Flags().BoolVar(&a.flags.tour, "tour", false, "play the tour unattended; press any key to take over")
	}
	root.AddGroup(&cobra.Group{ID: "look", Title: "Monitor:"}, &cobra.Group{ID: "act", Title: "Monitor and manage:"}, &cobra.Group{ID: "set", Title: "Set up:"})
	root.AddCommand(grouped("look", a.status(), a.openCommand(), a.handover())...)
	for _, s := range a.entries() {
		root.AddCommand(grouped("act", s.commands()...)...)
	}
	root.AddCommand(grouped("act", a.runs(), a.hold(), a.testCommand())...)
	root.AddCommand(grouped("set", a.initFile(), a.check(), a.schema(), a.demoCommand())...)
	root.SetCompletionCommandGroupID("set")
	root.SetHelpCommandGroupID("look")
	root.AddCommand(a.versionCommand(), a.man(root))
	root.AddCommand(topics()...)
	return root
}

func grouped(id string, commands ...*cobra.Command) []*cobra.Command {
	for _, c := range commands {
		c.GroupID = id
	}
	return commands
}

func (a *app) globalFlags(root *cobra.Command) {
	f := root.PersistentFlags()
	f.StringVar(&a.flags.config, "config", "", "configuration `FILE` (default: $RINGSIDE_CONFIG, ./ringside.yaml, then the user's config directory)")
	f.StringVarP(&a.flags.output, "output", "o", "table", "table, json or yaml")
	f.BoolVar(&a.flags.dryRun, "dry-run", false, "show the plan and change nothing; exit 1 if it would change something")
	f.BoolVarP(&a.flags.yes, "yes", "y", false, "skip the confirmation")
	f.StringVar(&a.flags.reason, "reason", "", "record `WHY`; required with --yes if the plan needs typed confirmation")
	f.StringVar(&a.flags.override, "override", "", "override a blocking guard and record `WHY`")
	f.StringVar(&a.flags.as, "as", "", "your `NAME`, recorded when you use a shared login (default: $RINGSIDE_USER, or taken from the SSH key)")
	f.BoolVar(&a.flags.readOnly, "read-only", false, "allow no changes")
	f.BoolVar(&a.flags.ascii, "ascii", false, "plain ASCII, no line drawing")
	f.BoolVar(&a.flags.noColor, "no-color", false, "no colours (same as NO_COLOR)")
	f.StringVar(&a.flags.logFile, "log", "", "append a debug log to `FILE`, as JSON lines without secrets")
	f.DurationVar(&a.flags.readTimeout, "read-timeout", 0, "how long an engine or a BMC may take to answer (default 10s; 5s for check)")
	_ = root.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(formats, cobra.ShellCompDirectiveNoFileComp))
	for _, name := range []string{"reason", "override", "as", "read-timeout"} {
		_ = root.RegisterFlagCompletionFunc(name, cobra.NoFileCompletions)
	}
}

// begin validates the global flags and starts logging.
func (a *app) begin() error {
	if !slices.Contains(formats, a.flags.output) {
		return usage("--output %q: must be one of %s", a.flags.output, strings.Join(formats, ", "))
	}
	return a.startLog()
}

// run adapts a handler for cobra: signals cancel its context, and its errors get exit codes.
func (a *app) run(h handler) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		a.log.Info("command", "command", c.CommandPath())
		ctx := a.watchSignals(c.Context())
		err := h(ctx, args)
		if ctx.Err() != nil && c.Context().Err() == nil && err != nil && codeOf(err) != ExitCancelled {
			err = exit(ExitCancelled, "%w: %w", context.Cause(ctx), err)
		}
		return a.showBlocked(withCode(err))
	}
}

// group returns a command that only contains subcommands.
func group(use, short string, aliases ...string) *cobra.Command {
	return &cobra.Command{Use: use, Short: short, Aliases: aliases, RunE: func(c *cobra.Command, args []string) error {
		if len(args) == 0 {
			return c.Help()
		}
		hint := ""
		c.SuggestionsMinimumDistance = 2
		if s := c.SuggestionsFor(args[0]); len(s) > 0 {
			hint = fmt.Sprintf("; did you mean %q?", s[0])
		}
		return usage("%s has no command %q%s", c.CommandPath(), args[0], hint)
	}}
}

func (a *app) schema() *cobra.Command {
	return &cobra.Command{Use: "schema", Short: "Print the JSON Schema of ringside.yaml, for editors", Args: cobra.NoArgs,
		RunE: a.run(func(context.Context, []string) error {
			_, err := a.Out.Write(fleet.Schema())
			return err
		})}
}
