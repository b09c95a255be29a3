package cli

import (
	"context"

	"github.com/spf13/cobra"

	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/cli"
)

// ClusterChoice selects one Swift cluster.
type ClusterChoice struct{}

func (ClusterChoice) Flags(a *cli.App, cmd *cobra.Command) {
	cmd.ValidArgsFunction = a.Completion(completeClusters)
}

func (ClusterChoice) Check(args []string) error {
	if len(args) == 0 || args[0] == "" {
		return cli.Usagef("which cluster? Give its name")
	}
	return nil
}

func (ClusterChoice) Targets(_ context.Context, a *cli.App, args []string) ([]fleet.Target, *watch.State, error) {
	picked, err := pickClusters(a, args[0])
	if err != nil {
		return nil, nil, err
	}
	return []fleet.Target{picked[0].Spec().Target()}, &watch.State{}, nil
}
