package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions/monitoring/rules/swiftrules"
	"ringside/actions/problem"
	"ringside/actions/reading/ringpush"
	"ringside/backends/base/sanitize"
	"ringside/backends/swift"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/kit"
	"ringside/views/screen"
	view "ringside/views/swift"
)

// pickClusters returns the named cluster, or all clusters if name is empty.
func pickClusters(a *cli.App, name string) ([]*swift.Cluster, error) {
	f, err := a.Load()
	switch {
	case err != nil:
		return nil, err
	case len(f.Clusters) == 0:
		return nil, cli.Usagef("no Swift clusters configured; add one under clusters: in ringside.yaml, or read ring files with ringside swift rings --rings DIR")
	case name == "":
		return a.Swift.All(), nil
	}
	c, ok := a.Swift.Cluster(name)
	if !ok {
		var names []string
		for _, c := range f.Clusters {
			names = append(names, c.Name)
		}
		return nil, cli.Usagef("unknown cluster %q; the fleet has %s", name, cli.SomeNames(names))
	}
	return []*swift.Cluster{c}, nil
}

// overviews reads each selected cluster once.
func overviews(ctx context.Context, a *cli.App, args []string) ([]*swift.Overview, error) {
	name := ""
	if len(args) > 0 {
		name = args[0]
	}
	picked, err := pickClusters(a, name)
	if err != nil {
		return nil, err
	}
	store := watch.NewStore()
	a.Reader().ReadClusters(ctx, picked, store)
	state, now := store.State(), time.Now()
	var out []*swift.Overview
	for _, c := range picked {
		o := swift.Latest(a.Fleet, c.Spec(), state, now, nil)
		if o.RingsErr != nil {
			a.Complain("%v", o.RingsErr)
		}
		out = append(out, o)
	}
	return out, ctx.Err()
}

// ofCluster builds a command that reads clusters and prints rows for each. It exits with
// code 3 if a node, one of its servers or a proxy does not answer.
func ofCluster[T any](a *cli.App, use, short, long string, rows func(*swift.Overview) []T, columns func(*cli.App) []cli.Column[T]) *cobra.Command {
	c := &cobra.Command{Use: use + " [CLUSTER]", Short: short, Long: long, Args: cobra.MaximumNArgs(1), ValidArgsFunction: a.Completion(completeClusters)}
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		list, err := overviews(ctx, a, args)
		if err != nil {
			return err
		}
		var all []T
		for _, o := range list {
			all = append(all, rows(o)...)
		}
		if err := cli.Emit(a.Output, all, columns(a)); err != nil {
			return err
		}
		if use == "status" && a.Flags.Output == "table" {
			dateFigures(a, list)
		}
		return partly(list)
	})
	return c
}

// dateFigures gives the age of the readings of the disks that have gone into the figures.
func dateFigures(a *cli.App, list []*swift.Overview) {
	for _, o := range list {
		wasRead := func(v *swift.PolicyView) bool { s := o.Settling(v); return s.Seen || s.Incomplete }
		if slices.ContainsFunc(o.Policies, wasRead) {
			a.Complain("%s: %s", o.Cluster.Name, ringpush.DataEvidence(o))
		}
		if slices.ContainsFunc(o.Policies, func(v *swift.PolicyView) bool { return v.Ring.Assumed }) {
			a.Complain("%s: policies that no swift.conf describes are assumed to be replicated, so their figures may be wrong; set the cluster's swift_conf to a file that this account can read", o.Cluster.Name)
		}
	}
}

// partly returns exit code 3 if anything did not answer.
func partly(list []*swift.Overview) error {
	for _, o := range list {
		if n, s, p := o.NodeCount(), o.ServerCount(), o.ProxyCount(); o.RingsErr != nil || n.Up < n.Total || s.Up < s.Total || p.Up < p.Total {
			return cli.ExitQuietly(cli.ExitFailed)
		}
	}
	return nil
}

func completeClusters(a *cli.App, _ *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	a.Silence()
	f, err := a.Load()
	if err != nil || len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var out []cobra.Completion
	for _, c := range f.Clusters {
		out = append(out, c.Name)
	}
	return out, cobra.ShellCompDirectiveNoFileComp
}

// swiftRow is the health of one ring in a cluster.
type swiftRow struct {
	Kind    string `json:"kind"` // ring
	Cluster string `json:"cluster"`
	Site    string `json:"site"`
	ringName
	Partitions        int     `json:"partitions"`
	Replicas          float64 `json:"replicas"`
	Devices           int     `json:"devices"`
	DevicesOff        int     `json:"devices_off"`
	DevicesUnknown    int     `json:"devices_unknown"`
	Degraded          int     `json:"degraded"`
	BelowQuorum       int     `json:"below_quorum"`
	Unreadable        int     `json:"unreadable"`
	DegradedAtMost    int     `json:"degraded_at_most"`
	BelowQuorumAtMost int     `json:"below_quorum_at_most"`
	UnreadableAtMost  int     `json:"unreadable_at_most"`
	Nodes             int     `json:"nodes"` // this and the following fields are cluster-wide
	NodesUp           int     `json:"nodes_up"`
	NodesUnknown      int     `json:"nodes_unknown"`
	Size              int64   `json:"size_bytes"`
	Used              int64   `json:"used_bytes"`
	Critical          int     `json:"critical"` // number of critical problems
	Warnings          int     `json:"warnings"`
	Error             string  `json:"error"`
}

func swiftRows(o *swift.Overview) []swiftRow {
	base := swiftRow{Kind: "ring", Cluster: o.Cluster.Name, Site: o.Cluster.Site, Size: o.Capacity.Size, Used: o.Capacity.Used}
	n := o.NodeCount()
	base.Nodes, base.NodesUp, base.NodesUnknown = n.Total, n.Up, n.Unknown
	for _, p := range swiftrules.Problems(o, nil) {
		if p.Severity == problem.Critical {
			base.Critical++
		} else {
			base.Warnings++
		}
	}
	if o.RingsErr != nil {
		base.Error = sanitize.Line(o.RingsErr.Error())
	}
	if len(o.Policies) == 0 {
		return []swiftRow{base}
	}
	var out []swiftRow
	for _, p := range o.Policies {
		r, least, most := base, p.Figures.AtLeast, p.Figures.AtMost
		r.ringName = nameOf(p.Ring)
		r.Partitions, r.Replicas = p.Ring.Partitions(), p.Ring.Replicas()
		r.Devices, r.DevicesOff, r.DevicesUnknown = p.Devices.Total, p.Devices.Down, p.Devices.Unknown
		r.Degraded, r.BelowQuorum, r.Unreadable = least.Degraded, least.BelowQuorum, least.Unreadable
		r.DegradedAtMost, r.BelowQuorumAtMost, r.UnreadableAtMost = most.Degraded, most.BelowQuorum, most.Unreadable
		out = append(out, r)
	}
	return out
}

// span returns a column for a number that may only be known as a range.
func span(title string, style kit.Style, of func(swiftRow) (least, most int)) cli.Column[swiftRow] {
	return cli.Column[swiftRow]{Title: title, Right: true, Cell: func(r swiftRow) cli.Cell {
		least, most := of(r)
		c := cli.Cell{Text: fmt.Sprint(least)}
		if most > least {
			c.Text = fmt.Sprintf("%d to %d", least, most)
		}
		if most > 0 {
			c.Style = style
		}
		return c
	}}
}

func swiftColumns(*cli.App) []cli.Column[swiftRow] {
	return []cli.Column[swiftRow]{
		{Title: "CLUSTER", Cell: cli.TextCell(func(r swiftRow) string { return r.Cluster })},
		{Title: "RING", Cell: cli.TextCell(func(r swiftRow) string { return r.Ring })},
		{Title: "POLICY", Drop: 2, Cell: cli.TextCell(func(r swiftRow) string { return r.Policy })},
		{Title: "SCHEME", Drop: 3, Cell: cli.TextCell(func(r swiftRow) string { return r.Scheme })},
		counted("PARTS", func(r swiftRow) int { return r.Partitions }, nil),
		{Title: "DEVICES DOWN", Right: true, Drop: 1, Cell: cli.TextCell(func(r swiftRow) string {
			s := fmt.Sprintf("%d/%d", r.DevicesOff, r.Devices)
			if r.DevicesUnknown > 0 {
				s += fmt.Sprintf(" +%d?", r.DevicesUnknown)
			}
			return s
		})},
		span("DEGRADED", cli.WarnStyle, func(r swiftRow) (int, int) { return r.Degraded, r.DegradedAtMost }),
		span("BELOW QUORUM", cli.BadStyle, func(r swiftRow) (int, int) { return r.BelowQuorum, r.BelowQuorumAtMost }),
		span("UNREADABLE", cli.BadStyle, func(r swiftRow) (int, int) { return r.Unreadable, r.UnreadableAtMost }),
		{Title: "NODES UP", Right: true, Cell: func(r swiftRow) cli.Cell {
			c := cli.Cell{Text: fmt.Sprintf("%d/%d", r.NodesUp, r.Nodes)}
			if r.NodesUp < r.Nodes {
				c.Style = cli.WarnStyle
			}
			return c
		}},
	}
}

// formatAdvice lists each problem's reason and advice. It breaks no line, so that a command can be copied.
func formatAdvice(problems []problem.Problem) string {
	var text strings.Builder
	for _, p := range problems {
		fmt.Fprintf(&text, "%s\n", sanitize.Line(p.Subject.String()+": "+p.Text))
		if p.Why != "" {
			fmt.Fprintf(&text, "  why: %s\n", sanitize.Line(p.Why))
		}
		fmt.Fprintf(&text, "  do:  %s\n", sanitize.Line(p.Do))
	}
	return text.String()
}

func swiftStatus(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "status [CLUSTER]", Short: "Show partition health for every ring, then the problems",
		Long: `Query every node and proxy once. For each ring, show how many partitions are degraded,
below primary quorum or unreadable, then list the problems with reasons and advice. Nodes
that do not answer count as down; unknown and read-only disks turn a count into a range.
With --output json or yaml, problems appear only as counts. The exit code is 3 if a node,
one of its servers or a proxy does not answer.`,
		Args: cobra.MaximumNArgs(1), ValidArgsFunction: a.Completion(completeClusters)}
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		list, err := overviews(ctx, a, args)
		if err != nil {
			return err
		}
		var rows []swiftRow
		var problems []problem.Problem
		for _, o := range list {
			if a.ShowsAnswers() {
				sign, text := view.DescribeCluster(o)
				a.Printf("%s", a.FormatAnswer(screen.Answer{Points: []screen.Point{{Sign: sign, Text: o.Cluster.Name + ": " + text}}}))
			}
			rows = append(rows, swiftRows(o)...)
			problems = append(problems, swiftrules.Problems(o, a.Stores.OnHold(ctx, a.Fleet))...)
		}
		if err := cli.Emit(a.Output, rows, swiftColumns(a)); err != nil {
			return err
		}
		if a.Flags.Output == "table" && len(problems) > 0 {
			problem.Sort(problems)
			a.Printf("\n")
			if err := cli.Emit(a.Output, problems, a.ProblemColumns()); err != nil {
				return err
			}
			a.Printf("\n%s", formatAdvice(problems))
		}
		return partly(list)
	})
	return c
}
