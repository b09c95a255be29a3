package cli

import (
	"context"

	"github.com/spf13/cobra"

	"ringside/views/cli"
	"ringside/views/cli/logs"
)

// logsCommand returns `services logs`.
func logsCommand(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "logs SERVICE", Short: "Print the logs of the live release", Args: cobra.ExactArgs(1), ValidArgsFunction: a.Completion(completeServices),
		Long: `Print the logs of the live release's web containers, workers and singletons, merged
in time order. With --follow, the log moves on to the new release after a swap.`}
	var o logs.Options
	o.Flags(c)
	roles := cli.AddAnyOf(c, "part", "only this service of the Compose file, such as a database")
	_ = c.RegisterFlagCompletionFunc("part", cobra.NoFileCompletions)

	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		if err := o.Check(a); err != nil {
			return err
		}
		list, err := namedServices(a, args)
		if err != nil {
			return err
		}

		return o.PrintService(ctx, a, list[0], *roles)
	})
	return c
}
