package cli

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions/reading/ringpush"
	"ringside/backends/base/retry"
	"ringside/backends/swift"
	"ringside/views/cli"
	"ringside/views/kit"
)

// settledRow is the state of one ring since its last push.
type settledRow struct {
	Cluster string `json:"cluster"`
	ringName
	Safe      string     `json:"safe_to_continue"` // yes, no, unknown
	Because   []string   `json:"because"`
	Unchecked string     `json:"unchecked"` // what was not checked
	Pushed    *time.Time `json:"pushed"`    // null if unknown
	Nodes     int        `json:"nodes"`     // nodes with devices in the ring
	Done      int        `json:"nodes_done"`
	Version   int        `json:"version"`

	Evidence string           `json:"evidence"` // data, passes
	Notes    []string         `json:"notes"`
	Moved    *int             `json:"partitions_moved"` // null if the disks were not read
	Arrived  *int             `json:"partitions_arrived"`
	PerHour  *float64         `json:"partitions_per_hour"`
	Left     *int             `json:"seconds_left"`
	Awaited  []string         `json:"awaited_disks"`
	Stuck    []string         `json:"stuck_disks"`
	Dead     []string         `json:"dead_disks"`
	Drained  []ringpush.Drain `json:"drained"` // of the whole cluster

	ReadAt  *time.Time `json:"read_at"` // null if the disks were not read
	Sampled int        `json:"partitions_read"`
	Earlier string     `json:"earlier_ring"` // seen, backups, given; "" if none is known

	age  string
	open func() []swift.OpenPartition
}

func settledRows(o *swift.Overview, pushes []ringpush.Push) (out []settledRow) {
	for _, p := range pushes {
		r := settledRow{Cluster: o.Cluster.Name, ringName: nameOf(p.Policy.Ring), Safe: string(p.Safe), Because: p.Because, Unchecked: p.Left,
			Nodes: p.Nodes, Done: p.Done, Version: p.Policy.Ring.Version()}
		if !p.Pushed.IsZero() {
			r.Pushed = &p.Pushed
		}
		r.addEvidence(p)
		r.age = ringpush.DescribeEvidence(o.Now, p.Settling)
		r.open = func() []swift.OpenPartition { return o.OpenPartitions(p.Policy) }
		r.Drained = ringpush.Drains(o)
		out = append(out, r)
	}
	return out
}

func (r *settledRow) addEvidence(p ringpush.Push) {
	r.Evidence, r.Notes = "passes", p.Notes
	r.Awaited, r.Stuck = p.AwaitedDisks(), p.StuckDisks()
	for _, d := range p.Dead {
		r.Dead = append(r.Dead, d.Label())
	}

	r.Sampled, r.Earlier = p.Sampled, p.Earlier
	if !p.At.IsZero() {
		r.ReadAt = &p.At
	}
	if p.Seen {
		arrived := p.Moved - p.Waiting
		r.Evidence, r.Moved, r.Arrived = "data", &p.Moved, &arrived
	}
	if p.Waiting > 0 && p.PerHour > 0 {
		r.PerHour = &p.PerHour
	}
	if left, known := p.TimeLeft(); known {
		seconds := int(left.Seconds())
		r.Left = &seconds
	}
}

func settledColumns(*cli.App) []cli.Column[settledRow] {
	styles := map[string]kit.Style{"yes": cli.GoodStyle, "no": cli.WarnStyle, "unknown": cli.WarnStyle}
	return []cli.Column[settledRow]{
		{Title: "CLUSTER", Drop: 2, Cell: cli.TextCell(func(r settledRow) string { return r.Cluster })},
		{Title: "RING", Cell: cli.TextCell(func(r settledRow) string { return r.Ring })},
		{Title: "POLICY", Drop: 3, Cell: cli.TextCell(func(r settledRow) string { return r.Policy })},
		{Title: "NEXT PUSH", Cell: func(r settledRow) cli.Cell {
			return cli.Cell{Text: map[string]string{"yes": "safe", "no": "wait", "unknown": "unknown"}[r.Safe], Style: styles[r.Safe]}
		}},
		{Title: "PUSHED", Right: true, Drop: 1, Cell: cli.TextCell(func(r settledRow) string {
			return orUnknown(r.Pushed, func(at time.Time) string { return kit.Age(time.Since(at)) })
		})},
		{Title: "WHY", Flex: true, Wrap: true, Cell: cli.TextCell(func(r settledRow) string {
			if r.Because == nil {
				return strings.TrimSuffix(r.age+"; "+r.Unchecked, "; ")
			}
			return strings.Join(r.Because, "; ")
		})},
	}
}

// settledCodes maps the worst answer among the rings to an exit code.
var settledCodes = map[ringpush.Answer]int{ringpush.Yes: cli.ExitDone, ringpush.No: cli.ExitBlocked, ringpush.Uncertain: cli.ExitFailed}

func swiftSettled(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "settled [CLUSTER]", Short: "Check whether it is safe to push rings again",
		Long: `For each ring, check that the cluster has settled since the last push: every node and
proxy has the same ring as this machine, the moved data has arrived, every partition has a
live copy to spare, the relinker has finished (during a partition power change), and
min_part_hours has elapsed (if the builder file is next to the rings).
If a node or proxy does not report, the answer is unknown.

Ringside samples the disks over SSH. Without SSH, it relies on clean replication passes.
In that case, the result for an erasure-coded ring is unknown after data has moved.

The worst ring sets the exit code: 0 safe to push, 4 wait, 3 unknown.`,
		Example: "  ringside swift settled --ring object-1 --wait 12h",
		Args:    cobra.MaximumNArgs(1), ValidArgsFunction: a.Completion(completeClusters)}
	wait := c.Flags().Duration("wait", 0, "wait up to `DURATION` until it is safe, and report the progress")
	only := cli.AddAnyOf(c, "ring", "check only the ring or storage policy with this `NAME`")
	_ = c.RegisterFlagCompletionFunc("wait", cobra.NoFileCompletions)
	_ = c.RegisterFlagCompletionFunc("ring", cobra.NoFileCompletions)
	previous := c.Flags().StringArray("previous", nil, "ring file or directory at `PATH` from before the last push (default: as last seen, or the builder's backups)")
	forget := c.Flags().StringSlice("forget", nil, "accept the loss of the data on a `DISK` (HOST/DEVICE) or host that has left the ring")
	list := c.Flags().Bool("partitions", false, "list the partitions that are not in place, instead of the rings")
	_ = c.RegisterFlagCompletionFunc("forget", cobra.NoFileCompletions)

	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		if *wait < 0 {
			return cli.Usagef("--wait %v must not be negative", *wait)
		}
		clusters, err := pickClusters(a, strings.Join(args, ""))
		if err != nil {
			return err
		}

		q := swift.Question{Depth: swift.Fresh, Rings: *only, Forget: *forget}
		if err := completeQuestion(ctx, a, clusters, &q, *previous); err != nil {
			return err
		}

		rows, code, err := awaitSettled(ctx, a, clusters, q, *wait)
		if err != nil {
			return err
		}
		if *list {
			err = printOpenPartitions(a, rows)
		} else {
			err = cli.Emit(a.Output, rows, settledColumns(a))
		}
		if err != nil {
			return err
		}
		if a.Flags.Output == "table" {
			printSettledNotes(a, rows)
		}

		if code != cli.ExitDone {
			return cli.ExitQuietly(code)
		}
		return nil
	})
	return c
}

// awaitSettled reads the clusters until they are safe or the time is up, more slowly as time passes.
func awaitSettled(ctx context.Context, a *cli.App, clusters []*swift.Cluster, q swift.Question, wait time.Duration) ([]settledRow, int, error) {
	began, said := time.Now(), map[string]string{}
	for ; ; q.Depth = swift.Pending {
		rows, code, err := readSettled(ctx, a, clusters, q)
		left := wait - time.Since(began)
		if err != nil || code == cli.ExitDone || left <= 0 {
			return rows, code, err
		}

		for _, r := range rows {
			name, text := r.Cluster+"/"+r.Ring, strings.Join(r.Because, "; ")
			if text != said[name] {
				said[name] = text
				a.Complain("%s: %s", name, cmp.Or(text, "safe"))
			}
		}
		if !retry.Rest(ctx, min(max(time.Since(began)/10, 2*time.Second), time.Minute, left), nil) {
			return nil, 0, ctx.Err()
		}
	}
}

// readSettled returns the rows for all rings or only some, and the exit code for the worst.
func readSettled(ctx context.Context, a *cli.App, clusters []*swift.Cluster, q swift.Question) (rows []settledRow, code int, err error) {
	var list []*swift.Overview
	for _, c := range clusters {
		list = append(list, inspectCluster(ctx, a, c, q))
	}

	only := q.Rings
	var names []string
	found := map[string]bool{}
	for _, o := range list {
		for _, v := range o.Policies {
			names = append(names, v.Ring.Title())
		}

		var chosen []*swift.PolicyView
		for _, name := range only {
			if policy, ok := o.Policy(name); ok {
				chosen = append(chosen, policy)
				found[name] = true
			}
		}
		pushes := slices.DeleteFunc(ringpush.Pushes(o), func(p ringpush.Push) bool { return len(only) > 0 && !slices.Contains(chosen, p.Policy) })
		rows = append(rows, settledRows(o, pushes)...)
		if len(pushes) > 0 || len(o.Policies) == 0 {
			code = max(code, settledCodes[ringpush.Settled(pushes)])
		}
	}

	for _, name := range only {
		if !found[name] && code == cli.ExitDone {
			return nil, 0, cli.Usagef("--ring %q: must be one of %s", name, cli.SomeNames(names))
		}
	}
	return rows, code, ctx.Err()
}

// printSettledNotes prints each note once, with the rings that it is about.
func printSettledNotes(a *cli.App, rows []settledRow) {
	type note struct{ cluster, text string }
	var notes []note
	rings, total := map[note][]string{}, map[string]int{}
	for _, r := range rows {
		total[r.Cluster]++
		texts := slices.Clone(r.Notes)
		if r.Because != nil && !strings.Contains(strings.Join(r.Because, ""), r.age) {
			texts = append(texts, r.age)
		}
		for _, d := range r.Drained {
			texts = append(texts, d.String())
		}

		for _, text := range texts {
			n := note{r.Cluster, text}
			if rings[n] == nil {
				notes = append(notes, n)
			}
			rings[n] = append(rings[n], r.Ring)
		}
	}

	for _, n := range notes {
		subject := n.cluster
		if len(rings[n]) < total[n.cluster] {
			subject += " (" + strings.Join(rings[n], ", ") + ")"
		}
		a.Complain("%s: %s", subject, n.text)
	}
}
