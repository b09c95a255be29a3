package cli

import (
	"context"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/services/oneoff"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/cli"
)

// execCommand returns `services exec`.
func execCommand(a *cli.App) *cobra.Command {
	x, _ := a.Actions.Get(oneoff.ID)
	c := &cobra.Command{Use: "exec SERVICE [-- COMMAND...]", Short: "Run a command or a shell in a container of the live release",
		ValidArgsFunction: a.Completion(completeServices)}
	values := map[string]*string{}
	for _, arg := range x.Args {
		if !arg.Required {
			values[arg.Name] = c.Flags().String(arg.Name, "", arg.Help)
			_ = c.RegisterFlagCompletionFunc(arg.Name, cobra.NoFileCompletions)
		}
	}
	return a.ExecCommand(c, x.ID, func(_ context.Context, name string) (cli.Exec, error) {
		list, err := namedServices(a, []string{name})
		if err != nil {
			return cli.Exec{}, err
		}
		return cli.Exec{Targets: []fleet.Target{list[0].Target()}, State: &watch.State{}, Args: actions.Args{"part": *values["part"], "engine": *values["engine"]}}, nil
	})
}
