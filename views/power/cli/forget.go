package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/monitoring/watcher"
	"ringside/actions/planning/livestate"
	"ringside/actions/store/ledger"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/views/cli"
)

// forgottenRow is one part that "power forget" drops.
type forgottenRow struct {
	Host   string             `json:"host"`
	Part   string             `json:"part"`
	Serial string             `json:"serial"`
	State  bmcstate.PartState `json:"state"`
	ReadAt time.Time          `json:"read_at"`
}

var forgottenColumns = []cli.Column[forgottenRow]{
	{Title: "HOST", Cell: cli.TextCell(func(r forgottenRow) string { return r.Host })},
	{Title: "PART", Flex: true, Wrap: true, Cell: cli.TextCell(func(r forgottenRow) string { return r.Part })},
	{Title: "SERIAL", Cell: cli.TextCell(func(r forgottenRow) string { return r.Serial })},
	{Title: "STATE", Cell: cli.TextCell(func(r forgottenRow) string { return string(r.State) })},
	{Title: "LAST READ", Drop: 1, Cell: cli.TextCell(func(r forgottenRow) string { return cli.Stamp(&r.ReadAt) })},
}

func forgetParts(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "forget HOST...", Annotations: cli.Uses("dry-run", "reason", "as"), Short: "Stop reporting hardware that was removed on purpose",
		Long: `Stop reporting the missing hardware parts of hosts as faults. --part selects a
missing part, or a part that can no longer be read. You cannot forget a fault that the
BMC still reports: acknowledge it instead.
The history records your name and --reason.`,
		Example: "  ringside power forget sw018 --dry-run\n  ringside power forget sw018 --part 'drive Bay 3' --reason 'bay stays empty'"}
	choice := &cli.HostChoice{}
	choice.Flags(a, c)
	names := c.Flags().StringArray("part", nil, "only the part with this `NAME` or serial number (repeatable)")

	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		picked, err := choice.Choose(a, args)
		if err != nil {
			return err
		}
		if a.Flags.ReadOnly && !a.Flags.DryRun {
			return actions.ErrReadOnly
		}

		unconfirmed := listUnconfirmed(ctx, a, picked)
		rows, err := chooseForgotten(unconfirmed, *names)
		switch {
		case err != nil || ctx.Err() != nil:
			return cmp.Or(ctx.Err(), err)
		case rows == nil:
			a.Complain("nothing to forget: no part is missing%s", suggestParts(unconfirmed))
			return nil
		case a.Flags.DryRun:
			a.Complain("dry run: nothing was changed")
			return cmp.Or(cli.Emit(a.Output, rows, forgottenColumns), cli.ExitQuietly(cli.ExitPlanned))
		}

		for i, r := range rows {
			if err := forgetPart(ctx, a, r); err != nil {
				return fmt.Errorf("%w; %d of %s were forgotten", err, i, human.Count(len(rows), "part"))
			}
		}
		if a.Flags.Output == "table" {
			a.Printf("forgot %s:\n", human.Count(len(rows), "part"))
		}
		return cli.Emit(a.Output, rows, forgottenColumns)
	})
	return c
}

// listUnconfirmed reads the hosts, and returns their missing and unread parts, whoever has recorded them.
func listUnconfirmed(ctx context.Context, a *cli.App, picked []fleet.Host) (rows []forgottenRow) {
	status := &statusCommand{App: a, picked: picked, health: true, readsParts: true}
	store, done := status.read(ctx)
	<-done
	state := recallTimeline(ctx, a).WithOthersFaults(&fleet.Fleet{Hosts: picked}, store.State())

	for _, h := range picked {
		c, _ := a.BMCs.Controller(h.Name)
		listed := map[string]bool{}
		for _, p := range c.ListUnconfirmed() {
			listed[p.Label()] = true
			rows = append(rows, forgottenRow{h.Name, p.Label(), p.Serial, p.State, p.ReadAt})
		}

		facts, entry := bmcstate.Latest(state, c.Host().Name)
		if facts == nil {
			a.Complain("%v; using the last record", entry.Err)
			continue
		}
		for _, f := range facts.ListFaults() {
			if f.State != "" && !listed[f.Label] {
				rows = append(rows, forgottenRow{h.Name, f.Label, f.Serial, f.State, f.ReadAt})
			}
		}
	}
	return rows
}

// isCalled accepts "Bay 3" for "drive Bay 3", as "power parts" lists it.
func (r forgottenRow) isCalled(name string) bool {
	_, withoutKind, _ := strings.Cut(r.Part, " ")
	matches := func(own string) bool { return strings.EqualFold(own, name) }
	return name != "" && slices.ContainsFunc([]string{r.Part, withoutKind, r.Serial}, matches)
}

func chooseForgotten(all []forgottenRow, names []string) (chosen []forgottenRow, err error) {
	for _, name := range names {
		if !slices.ContainsFunc(all, func(r forgottenRow) bool { return r.isCalled(name) }) {
			return nil, cli.Usagef("nothing was forgotten: no missing or unread part is called %q%s", name, suggestParts(all))
		}
	}

	for _, r := range all {
		if len(names) == 0 && r.State == bmcstate.Missing || slices.ContainsFunc(names, r.isCalled) {
			chosen = append(chosen, r)
		}
	}
	return chosen, nil
}

func suggestParts(rows []forgottenRow) string {
	if rows == nil {
		return ""
	}
	var names []string
	for _, r := range rows {
		names = append(names, strconv.Quote(r.Part))
	}
	return "; --part takes " + human.Few(names, 8)
}

// forgetPart writes the history first: that alone ends the fault, also on other bastions.
func forgetPart(ctx context.Context, a *cli.App, r forgottenRow) error {
	ctx, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit)
	defer cancel()

	c, _ := a.BMCs.Controller(r.Host)
	e := watcher.ForgetPart(c.Host(), r.Part, time.Now())
	e.By = ledger.SelfAs("command", a.Flags.As).User
	e.Reason = sanitize.Line(a.Flags.Reason)
	if err := a.Stores.Timeline().Record(ctx, e); err != nil {
		return err
	}
	return c.Forget([]string{r.Part})
}
