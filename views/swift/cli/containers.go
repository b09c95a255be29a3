package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"ringside/actions/reading/present"
	"ringside/backends/base/human"
	"ringside/views/cli"
)

// swiftContainerRow is one Swift container in the configured account.
type swiftContainerRow struct {
	Cluster string `json:"cluster"`
	Name    string `json:"container"`
	Objects int64  `json:"objects"`
	Bytes   int64  `json:"bytes"`
}

// mostContainers is the maximum number of containers in one API response.
const mostContainers = 10_000

func swiftContainers(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "containers CLUSTER", Short: "List the account's containers with object counts and sizes",
		Long: `List the containers in the account configured in the cluster's "auth" setting, in
Swift's order. The numbers come from Swift and can lag behind writes.`,
		Args: cobra.ExactArgs(1), ValidArgsFunction: a.Completion(completeClusters)}
	after := c.Flags().String("after", "", "only names after `NAME`")
	limit := c.Flags().Int("limit", mostContainers, fmt.Sprintf("list at most `N` containers (limit %d)", mostContainers))
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		if *limit < 1 || *limit > mostContainers {
			return cli.Usagef("--limit %d: must be between 1 and %d", *limit, mostContainers)
		}
		picked, err := pickClusters(a, args[0])
		if err != nil {
			return err
		}
		ctx, cancel := a.Flags.WithReadLimit(ctx, present.SweepLimit)
		defer cancel()
		list, err := picked[0].Containers(ctx, *after, *limit)
		if err != nil {
			return cli.Exitf(cli.ExitFailed, "%w", err)
		}
		rows := make([]swiftContainerRow, len(list))
		for i, x := range list {
			rows[i] = swiftContainerRow{args[0], x.Name, x.Objects, x.Bytes}
		}
		if len(rows) == *limit {
			a.Complain("there may be more; continue with --after %s", rows[len(rows)-1].Name)
		}
		return cli.Emit(a.Output, rows, []cli.Column[swiftContainerRow]{
			{Title: "CONTAINER", Cell: cli.TextCell(func(r swiftContainerRow) string { return r.Name })},
			counted("OBJECTS", func(r swiftContainerRow) int { return int(r.Objects) }, nil),
			{Title: "SIZE", Right: true, Cell: cli.TextCell(func(r swiftContainerRow) string { return human.Size(r.Bytes) })},
		})
	})
	return c
}
