package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/services/oneoff"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/screen/terminal"
)

// execCommand returns `services exec`. Standard output belongs to the command that it runs.
func execCommand(a *cli.App) *cobra.Command {
	x, _ := a.Actions.Get(oneoff.ID)
	c := &cobra.Command{Use: "exec SERVICE [-- COMMAND...]", Short: "Run a command or a shell in a container of the live release", GroupID: "act",
		Args: cobra.MinimumNArgs(1), ValidArgsFunction: a.Completion(completeServices)}
	values := map[string]*string{}
	for _, arg := range x.Args {
		if !arg.Required {
			values[arg.Name] = c.Flags().String(arg.Name, "", arg.Help)
			_ = c.RegisterFlagCompletionFunc(arg.Name, cobra.NoFileCompletions)
		}
	}
	tty := c.Flags().Bool("tty", false, "give the command this terminal, as a shell has it; its output is then not recorded")
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		if len(args) > 1 && c.ArgsLenAtDash() != 1 {
			return cli.Usagef("put -- between the service and the command")
		}
		list, err := namedServices(a, args[:1])
		if err != nil {
			return err
		}
		out, user := a.Out, oneoff.User{}
		switch {
		case (*tty || len(args) == 1) && !a.Flags.DryRun && !(a.IsTerminal(a.In) && a.IsTerminal(out)):
			return cli.Usagef("a shell and --tty need a terminal; give a command after --, without --tty")
		case *tty || len(args) == 1:
			user.Terminal = func(ctx context.Context, use func(docker.ShellOptions) error) error {
				screen, _ := cli.FileOf(out) // out holds text back until a line is complete
				return terminal.Lend(ctx, a.In, screen, "", use)
			}
		case a.Flags.Output == "table" && !a.Flags.DryRun:
			a.Out = a.Err
			defer func() { a.Out = out }()
			user.Line = func(l docker.LogLine) {
				to := out
				if l.Stream == docker.Stderr {
					to = a.Err
				}
				fmt.Fprintln(to, sanitize.Lines(l.Text))
			}
		}
		if user.Terminal == nil && redirected(a.In) {
			fmt.Fprintln(a.Err, "ringside: note: the command does not get standard input")
		}
		if user.Line != nil && redirected(out) {
			fmt.Fprintln(a.Err, "ringside: note: the output is not exact: tabs become spaces and secrets are masked")
		}
		argv, err := json.Marshal(args[1:])
		if err != nil {
			return err
		}
		a.Planning = x.ID
		return a.Act(oneoff.For(ctx, user), x, []fleet.Target{list[0].Target()}, &watch.State{}, actions.Args{"command": string(argv), "role": *values["role"], "engine": *values["engine"]})
	})
	return c
}

// redirected reports whether a stream is a file or a pipe.
func redirected(stream any) bool {
	f, ok := cli.FileOf(stream)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&fs.ModeCharDevice == 0
}
