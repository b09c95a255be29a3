package command

import (
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/monitoring/alerts"
	"ringside/actions/planning/livestate"
	"ringside/actions/problem"
	"ringside/actions/store/ledger"
	"ringside/actions/store/timeline"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/screen"
)

// ackRow is one acknowledgement in output.
type ackRow struct {
	Problem string    `json:"problem"`
	Subject string    `json:"subject"`
	Text    string    `json:"text"`
	By      string    `json:"by"`
	Note    string    `json:"note"`
	Since   time.Time `json:"since"`
	Until   time.Time `json:"until"`

	UntilRecovery bool `json:"until_recovery"` // it ends sooner if its problem does
}

func printAcks(a *cli.App, list []actions.Ack) error {
	var rows []ackRow
	for _, k := range list {
		rows = append(rows, ackRow{k.Problem, k.Subject.String(), k.Text, k.By, k.Note, k.Since, k.Until, k.UntilRecovery})
	}
	return cli.Emit(a.Output, rows, []cli.Column[ackRow]{
		{Title: "SUBJECT", Cell: cli.TextCell(func(r ackRow) string { return r.Subject })},
		{Title: "PROBLEM", Flex: true, Wrap: true, Cell: cli.TextCell(func(r ackRow) string { return r.Text })},
		{Title: "BY", Drop: 1, Cell: cli.TextCell(func(r ackRow) string { return r.By })},
		{Title: "NOTE", Flex: true, Drop: 2, Cell: cli.TextCell(func(r ackRow) string { return r.Note })},
		{Title: "UNTIL", Cell: cli.TextCell(func(r ackRow) string {
			if r.UntilRecovery {
				return "recovery or " + cli.Stamp(&r.Until)
			}
			return cli.Stamp(&r.Until)
		})},
	})
}

// ackCommand returns the `ack` command. `ack SUBJECT` is short for `ack add SUBJECT`.
func ackCommand(a *cli.App) *cobra.Command {
	c := ackAdd(a)
	c.Use, c.Short, c.Args = "ack SUBJECT...", "Acknowledgements: problems that someone is working on", nil
	c.AddCommand(ackAdd(a),
		&cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List acknowledged problems", Args: cobra.NoArgs,
			RunE: a.Handle(func(ctx context.Context, _ []string) error {
				list, err := currentAcks(ctx, a)
				if err != nil {
					return err
				}
				return printAcks(a, list)
			})},
		&cobra.Command{Use: "remove SUBJECT...", Annotations: cli.Uses("dry-run", "as"), Short: "Report acknowledged problems again", Args: cobra.MinimumNArgs(1),
			RunE: a.Handle(func(ctx context.Context, args []string) error {
				all, err := currentAcks(ctx, a)
				if err != nil {
					return err
				}
				list, unknown := acksNamed(all, args, func(service string) []fleet.Target { return recallParts(ctx, a, service) })
				if unknown != nil {
					return cli.Usagef("no problem of %q is acknowledged; see %s", unknown[0], advice.Command("ack list"))
				}
				return changeAcks(ctx, a, list, "removed the acknowledgement of", func(ctx context.Context, k actions.Ack) error {
					return a.Stores.Ledger().Unacknowledge(ctx, k, ledger.SelfAs("command", a.Flags.As).User)
				})
			})})
	return c
}

func ackAdd(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "add SUBJECT...", Annotations: cli.Uses("dry-run", "reason", "as"), Short: "Acknowledge the current problems of a host, container or other subject", Args: cobra.MinimumNArgs(1),
		Long: `Acknowledge the current problems of each SUBJECT, as ringside status shows it. To pick
one of several problems, give its id from ringside status --output json. --reason is kept
as a note. SUBJECT may be some hosts of a group: sw003, sw[001-002]. A service stands for its
pages and containers too.

An acknowledgement ends when its problem does, or after 8 hours. With --for it lasts that
long, even if the problem ends and returns. Either way, a problem is reported again if it
spreads, or if a warning turns critical.`,
		ValidArgsFunction: a.Complete.Holdable}
	length := c.Flags().Duration("for", actions.LongestAck, "how long it lasts; if given, it lasts even if the target recovers")
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		switch {
		case len(args) == 0:
			return c.Help()
		case *length <= 0:
			return cli.Usagef("--for must be longer than 0")
		}
		a.HostList.Wait = livestate.WaitIfOld
		f, err := a.Load()
		if err != nil {
			return err
		}
		snap, err := snapshot(ctx, a, f)
		if err != nil {
			return err
		}
		env := a.Env(f, func() *watch.State { return snap.State }, "command")
		list, unknown := chooseProblems(snap, args)
		if unknown != nil {
			return cli.Usagef("nothing was acknowledged: %q has no problem now, or matches several targets; %s lists the targets that have problems", unknown[0], advice.Command("status"))
		}

		var asked time.Duration
		if c.Flags().Changed("for") {
			asked = *length
		}
		for i := range list {
			list[i].By, list[i].Note = env.Actor.User, sanitize.Line(a.Flags.Reason)
			list[i] = list[i].Lasting(asked, env.Now())
		}
		if reach := snap.DescribeAckReach(); reach != "" {
			a.Complain("%s", reach)
		}
		return changeAcks(ctx, a, list, "acknowledged", a.Stores.Ledger().Acknowledge)
	})
	return c
}

// chooseProblems returns an acknowledgement for each problem that the names mean: a listed one, a
// member of a group, or else one that only a watcher sees.
func chooseProblems(snap *screen.Snapshot, names []string) (found []actions.Ack, unknown []string) {
	var visible, stored []actions.Ack
	for _, p := range snap.Problems {
		visible = append(visible, problem.AckOf(p, snap.Problems))
		for _, member := range p.Members {
			if len(p.Members) > 1 {
				visible = append(visible, problem.AckOf(member, nil))
			}
		}
	}
	for _, p := range snap.Memory.Open() {
		stored = append(stored, problem.AckOf(p, nil))
	}

	partsOf := func(service string) []fleet.Target {
		if snap.Fleet == nil {
			return nil
		}
		return alerts.ListSilencedWith(snap.Fleet, snap.State, service)
	}
	found, unknown = acksNamed(visible, names, partsOf)
	more, unknown := acksNamed(stored, unknown, partsOf)
	return append(found, more...), unknown
}

// recallParts returns a service's pages and containers without asking its engines.
func recallParts(ctx context.Context, a *cli.App, service string) []fleet.Target {
	ctx, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit)
	defer cancel()

	parts, err := timeline.ReadParts(ctx, a.Stores.Timeline(), service)
	if err != nil {
		a.Complain("the acknowledgements of a service's pages and containers may stay: %v", err)
	}
	return parts
}

func currentAcks(ctx context.Context, a *cli.App) ([]actions.Ack, error) {
	ctx, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit)
	defer cancel()
	list, err := a.Stores.Ledger().Acks(ctx)
	return slices.DeleteFunc(list, func(k actions.Ack) bool { return !k.Until.After(time.Now()) }), err
}

// acksNamed selects by a problem's ID or subject. A name without its engine or cluster counts
// only if it means one subject. A service stands for its parts too.
func acksNamed(all []actions.Ack, names []string, partsOf func(service string) []fleet.Target) (found []actions.Ack, unknown []string) {
	picked := map[string]bool{}
	for _, name := range names {
		var exact, short []string
		subjects := map[fleet.Target]bool{}
		parts := partsOf(name)
		for _, k := range all {
			isOfItsPart := slices.ContainsFunc(parts, func(part fleet.Target) bool { return timeline.Subject(part) == timeline.Subject(k.Subject) })
			if name == k.Problem || name == k.Subject.String() || isOfItsPart {
				exact = append(exact, k.Key())
			} else if name == k.Subject.Name {
				short, subjects[k.Subject] = append(short, k.Key()), true
			}
		}
		if len(subjects) == 1 {
			exact = append(exact, short...)
		}
		if exact == nil {
			exact = keysInRange(all, name)
		}
		if exact == nil {
			unknown = append(unknown, name)
		}
		for _, id := range exact {
			picked[id] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(k actions.Ack) bool { return !picked[k.Key()] }), unknown
}

// keysInRange returns the keys of the acknowledgements whose subject is one host of a range.
func keysInRange(all []actions.Ack, pattern string) (keys []string) {
	hosts, err := fleet.Expand(pattern)
	if err != nil {
		return nil
	}

	slices.Sort(hosts)
	for _, k := range all {
		if _, found := slices.BinarySearch(hosts, k.Subject.String()); found {
			keys = append(keys, k.Key())
		}
	}
	return keys
}

// changeAcks writes or releases acknowledgements and prints them.
func changeAcks(ctx context.Context, a *cli.App, list []actions.Ack, done string, change func(context.Context, actions.Ack) error) error {
	return changeRecords(ctx, a, list, "problem", done, change, func() error { return printAcks(a, list) })
}
