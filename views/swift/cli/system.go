// Package cli has the commands for Swift, and the entry that registers the system.
package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/reading/ringpush"
	plans "ringside/actions/swift"
	"ringside/actions/swift/disk"
	"ringside/actions/swift/rings"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/swift"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/screen"
	view "ringside/views/swift"
)

// System returns the system's pages, actions and commands.
func System(a *cli.App) cli.System {
	s := view.System(a.Swift)
	s.Actions, s.Checks = append(plans.Actions(a), replaceDisk(a)), clusterChecks(a)
	s.Actions = append(s.Actions, ringActions(a)...)
	s.Guards = []actions.Guard{disk.Guard(), rings.Guard()}
	return cli.System{
		System:   s,
		Commands: func() []*cobra.Command { return []*cobra.Command{swiftCommand(a)} },
		Choosers: cli.Choosers{fleet.KindCluster: func(actions.Action) cli.Chooser { return ClusterChoice{} },
			fleet.KindDevice: chooseDevices},
		Status: func(snap *screen.Snapshot) cli.Section {
			var rows []swiftRow
			for _, c := range snap.Clusters {
				rows = append(rows, swiftRows(c)...)
			}
			out := cli.SectionOf(a.Output, rows, swiftColumns(a), nil)
			out.Partial = partly(snap.Clusters) != nil
			return out
		},
	}
}

func clusterChecks(a *cli.App) (out []screen.Check) {
	for _, c := range a.Swift.All() {
		spec := c.Spec()
		out = append(out, screen.Check{Kind: "cluster", Name: spec.Name, Do: func(ctx context.Context) (string, error) { return checkCluster(ctx, a, a.Fleet, c) }})
		if len(spec.Proxies) == 0 && spec.Auth == nil {
			continue
		}
		out = append(out, screen.Check{Kind: "cluster api", Name: spec.Name, Do: func(ctx context.Context) (string, error) {
			api, err := c.Ping(ctx)
			if err != nil {
				return "", err
			}
			return apiDetail(api), screen.CaveatIf(api.Insecure != "")
		}})
	}
	return out
}

// checkCluster reads the rings and queries every node and proxy once.
func checkCluster(ctx context.Context, a *cli.App, f *fleet.Fleet, c *swift.Cluster) (string, error) {
	store := watch.NewStore()
	if err := c.Sweep(ctx, store.Put); err != nil {
		return "", err
	}
	o := swift.Latest(f, c.Spec(), store.State(), time.Now(), nil)
	nodes, devices := o.NodeCount(), o.DeviceCount()
	detail := fmt.Sprintf("%s from %s, %d of %d nodes and %d of %d devices up", human.Count(len(o.Policies), "ring"), o.Rings.From,
		nodes.Up, nodes.Total, devices.Up, devices.Total)
	var wrong []string
	if o.Unmatched != nil {
		wrong = append(wrong, ringpush.DescribeUnmatched(o.Unmatched))
	}
	for _, n := range o.Nodes {
		if n.State != swift.Up {
			wrong = append(wrong, n.Label()+": "+n.Why)
		}
		for _, d := range n.Dead() {
			wrong = append(wrong, n.Label()+": "+d.Says())
		}
	}
	for _, b := range o.Rings.Broken {
		wrong = append(wrong, b.Name+": "+b.Why)
	}
	if len(wrong) > 0 {
		return "", errors.New(detail + "; " + cli.SomeNames(wrong))
	}
	return detail, nil
}

// apiDetail summarises a proxy's response.
func apiDetail(api *swift.API) string {
	text := "Swift " + cmp.Or(api.Version, "(version unknown)") + " at " + api.URL
	if api.Login != "" {
		text += fmt.Sprintf(", %s, account %s", api.Login, api.Account)
	}
	if api.Insecure != "" {
		text += ", " + api.Insecure
	}
	return text
}
