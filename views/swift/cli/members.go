package cli

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"ringside/backends/fleet"
	"ringside/backends/swift"
	"ringside/backends/swift/ring"
	"ringside/views/cli"
	view "ringside/views/swift"
)

// narrowing narrows the nodes or the disks of a cluster.
type narrowing struct {
	named   map[*swift.DeviceView]bool // nil if nothing was named
	filters []string
}

func (m narrowing) leavesOut(d *swift.DeviceView) bool { return m.named != nil && !m.named[d] }

func listNodes(o *swift.Overview, m narrowing) ([]nodeRow, error) {
	nodes, err := view.FilterNodes(o, m.filters)
	isLeftOut := func(n *swift.NodeView) bool {
		return !slices.ContainsFunc(n.Devices, func(d *swift.DeviceView) bool { return !m.leavesOut(d) })
	}
	return nodeRows(o, slices.DeleteFunc(nodes, isLeftOut)), err
}

func listDevices(o *swift.Overview, m narrowing) ([]deviceRow, error) {
	disks, err := view.FilterDisks(o, m.filters)
	return deviceRows(o, slices.DeleteFunc(disks, m.leavesOut)), err
}

// ofMembers is ofCluster for a list of nodes or disks, which can be narrowed.
func ofMembers[T any](a *cli.App, use, short, long string, list func(*swift.Overview, narrowing) ([]T, error), columns func(*cli.App) []cli.Column[T]) *cobra.Command {
	c := &cobra.Command{
		Use:               use + " [CLUSTER] [WHAT...]",
		Short:             short,
		Long:              long + "\n\nWHAT narrows the list: HOST, a range, HOST/DEVICE, or a zone such as r1z2.",
		ValidArgsFunction: a.Completion(completeClusters),
	}
	var choice narrowing
	c.Flags().StringArrayVar(&choice.filters, "filter", nil, "`QUERY` as in the console, such as state:odd or zone:2 (repeatable)")
	_ = c.RegisterFlagCompletionFunc("filter", cobra.NoFileCompletions)

	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		f, err := a.Load()
		if err != nil {
			return err
		}
		var cluster []string
		if len(args) > 0 && slices.ContainsFunc(f.Clusters, func(c fleet.Cluster) bool { return c.Name == args[0] }) {
			cluster, args = args[:1], args[1:]
		}
		clusters, err := overviews(ctx, a, cluster)
		if err != nil {
			return err
		}
		if choice.named, err = findNamedDisks(clusters, args); err != nil {
			return err
		}

		var all []T
		for _, o := range clusters {
			rows, err := list(o, choice)
			if err != nil {
				return cli.Usagef("--filter: %w", err)
			}
			all = append(all, rows...)
		}
		if err := cli.Emit(a.Output, all, columns(a)); err != nil {
			return err
		}
		return partly(clusters)
	})
	return c
}

// findNamedDisks reads each name as --down does. It fails for one that no cluster has.
func findNamedDisks(clusters []*swift.Overview, names []string) (named map[*swift.DeviceView]bool, _ error) {
	if len(names) > 0 {
		named = map[*swift.DeviceView]bool{}
	}
	for _, name := range names {
		var failure error
		isFound := false
		for _, o := range clusters {
			disks, err := findDisks(o, name)
			for _, d := range disks {
				named[d] = true
			}
			isFound = isFound || err == nil
			failure = err
		}
		if !isFound {
			return nil, failure
		}
	}
	return named, nil
}

func findDisks(o *swift.Overview, name string) (disks []*swift.DeviceView, _ error) {
	rings := &ring.Dir{}
	for _, p := range o.Policies {
		rings.Rings = append(rings.Rings, p.Ring)
	}
	matches, err := (&ringFiles{cluster: o.Cluster.Name, live: o}).devices(rings, []string{name})
	for i, match := range matches {
		for id, d := range o.Policies[i].At {
			if d != nil && match.Has(id) {
				disks = append(disks, d)
			}
		}
	}
	return disks, err
}
