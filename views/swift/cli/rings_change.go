package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/swift/rings"
	"ringside/backends/fleet"
	"ringside/backends/swift"
	"ringside/backends/watch"
	"ringside/views/cli"
)

func ringActions(a *cli.App) []actions.Action {
	return rings.Actions(rings.World{StateDir: a.StateDir, Cluster: func(name string) (*swift.Cluster, bool) { return a.Swift.Cluster(name) }})
}

// addDeviceCommands puts the changes of the rings below "swift rings".
func addDeviceCommands(a *cli.App, top, ringList *cobra.Command) {
	for _, x := range a.Actions.All(fleet.KindDevice) {
		c := a.ActionCommand(x)
		if !rings.Is(x.ID) {
			top.AddCommand(c)
			continue
		}
		c.Use = x.Verb + " NODE[/DEVICE]..."
		c.GroupID = ""
		ringList.AddCommand(c)
	}
}

func chooseDevices(x actions.Action) cli.Chooser {
	if rings.Is(x.ID) {
		return memberChoice{x.ID}
	}
	return deviceChoice{}
}

// memberChoice selects nodes and disks as [CLUSTER/]NODE[/DEVICE].
type memberChoice struct{ action string }

var ringExamples = map[string]string{
	rings.Add:    "  ringside swift rings add sw121 --zone r1z3 --dry-run\n  ringside swift rings add sw023/d7 --step 100\n  ringside swift rings add sw121 sw122 --zone sw121=r1z1,sw122=r1z2",
	rings.Drain:  "  ringside swift rings drain sw023 --step 20\n  ringside swift rings drain sw023/d3 --weight 60",
	rings.Remove: "  ringside swift rings remove sw023/d3\n  ringside swift rings remove sw023 --replacement sw121 --zone r1z3",
}

func (m memberChoice) Flags(_ *cli.App, cmd *cobra.Command) {
	cmd.ValidArgsFunction = cobra.NoFileCompletions
	cmd.Example = ringExamples[m.action]
}

func (memberChoice) Check(args []string) error {
	if len(args) == 0 || slices.Contains(args, "") {
		return cli.Usagef("which nodes or disks? Name each as NODE or NODE/DEVICE")
	}
	return nil
}

func (memberChoice) Targets(_ context.Context, a *cli.App, args []string) (targets []fleet.Target, _ *watch.State, err error) {
	clusters, err := pickClusters(a, "")
	if err != nil {
		return nil, nil, err
	}

	for _, arg := range args {
		cluster, name, _ := strings.Cut(arg, "/")
		if _, named := a.Swift.Cluster(cluster); !named || name == "" {
			if len(clusters) != 1 {
				return nil, nil, cli.Usagef("there are several clusters: write CLUSTER/%s", arg)
			}
			cluster, name = clusters[0].Spec().Name, arg
		}
		targets = append(targets, fleet.Target{Kind: fleet.KindDevice, Scope: cluster, Name: name})
	}
	return targets, &watch.State{}, nil
}
