package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	plans "ringside/actions/power"
	"ringside/backends/base/human"
	"ringside/backends/bmc"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/kit"
	view "ringside/views/power"
)

// powerCommand returns the `power` command and its subcommands.
func powerCommand(a *cli.App) *cobra.Command {
	c := cli.Group("power", "Host power through BMCs: status and control", "p")
	c.AddGroup(&cobra.Group{ID: "look", Title: "Monitor:"}, &cobra.Group{ID: "act", Title: "Manage:"})
	c.AddCommand(cli.Grouped("look", powerStatus(a), watts(a), sensors(a), events(a), info(a), parts(a), firmware(a), serialConsole(a))...)
	for _, x := range a.Actions.All(fleet.KindHost) {
		if strings.HasPrefix(x.ID, "power.") {
			c.AddCommand(a.ActionCommand(x))
		}
	}
	return c
}

func powerStatus(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "status [HOST...]", Short: "Show the power state of hosts",
		Long: `Show the power state of hosts (default: all). Hosts in the same state share a line,
such as sw[001-238]; --each prints one line per host. The exit code is 3 if a BMC
does not answer.

Health is "ok" only after a host's sensors and parts have been read, which takes
seconds. For more than 32 hosts, ask for that with --health.`}
	choice := &cli.HostChoice{}
	choice.Flags(a, c)
	each := c.Flags().Bool("each", false, "one line per host")
	health := c.Flags().Bool("health", false, "read sensors and parts too (default: for up to 32 hosts)")
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		choice.All = choice.All || len(args) == 0 && !choice.Restricts()
		picked, err := choice.Choose(a, args)
		if err != nil {
			return err
		}

		var state *watch.State
		switch {
		case *health:
			state = examine(ctx, a, picked, cmp.Or(a.Flags.ReadTimeout, walkLimit))
		case !c.Flags().Changed("health") && len(picked) <= fewHosts:
			state = examine(ctx, a, picked, a.Flags.ReadTimeout)
		default:
			state = sweep(ctx, a, picked)
		}

		rows, failed, err := powerRows(ctx, a, picked, state)
		if err != nil {
			return err
		}
		switch {
		case a.Flags.Output != "table" || *each:
			err = cli.Emit(a.Output, rows, hostColumns(a))
		default:
			err = cli.Emit(a.Output, foldHosts(a, rows), foldedColumns(a))
		}

		unread := gaps{}
		for _, r := range rows {
			unread.add(r.HealthGap, r.Host)
		}
		if a.Flags.Output == "table" && !*each { // otherwise each row says it
			unread.report(a)
		}

		if err == nil && failed > 0 {
			return cli.ExitQuietly(cli.ExitFailed)
		}
		return err
	})
	return c
}

// powerRows returns the same rows as the power screen.
func powerRows(ctx context.Context, a *cli.App, picked []fleet.Host, state *watch.State) (rows []view.Row, failed int, err error) {
	rows = view.Rows(state, &fleet.Fleet{Hosts: picked}, plans.Asks(a.Stores.RecentRuns(ctx)), time.Now())
	for _, r := range rows {
		if r.Error != "" {
			failed++
		}
	}
	return rows, failed, ctx.Err()
}

// bunch is one table row for a group of hosts in the same state, or a continuation of that
// row.
type bunch struct {
	hosts []string // the whole group; nil on continuation rows
	names string   // folded into ranges
	view.Row
}

// foldHosts groups hosts in the same state into one row, in order of first appearance. On a
// terminal, long name lists wrap onto continuation rows.
func foldHosts(a *cli.App, rows []view.Row) []bunch {
	var found []bunch
	at := map[string]int{}
	for _, r := range rows {
		key := fmt.Sprint(r.Power, r.Health, r.Faults, r.Trouble, r.Requested, r.Unverified)
		i, known := at[key]
		if !known {
			i = len(found)
			at[key] = i
			found = append(found, bunch{Row: r})
		}
		found[i].hosts = append(found[i].hosts, r.Host)
	}
	var out []bunch
	for _, x := range found {
		for i, names := range FoldWithin(x.hosts, a.Width()/2) {
			if i > 0 {
				x = bunch{}
			}
			x.names = names
			out = append(out, x)
		}
	}
	return out
}

// FoldWithin folds names into self-contained patterns of at most room columns each. If room
// is 0, the width is unlimited.
func FoldWithin(names []string, room int) []string {
	all := fleet.Fold(names)
	if room == 0 || len(all) <= room || len(names) == 1 {
		return []string{all}
	}
	sorted, err := fleet.Expand(all)
	if err != nil {
		return []string{all}
	}
	var out []string
	from, last := 0, ""
	for to := 1; to <= len(sorted); to++ {
		text := fleet.Fold(sorted[from:to])
		if len(text) > room && to > from+1 {
			out = append(out, last)
			from = to - 1
			text = fleet.Fold(sorted[from:to])
		}
		last = text
	}
	return append(out, last)
}

var powerStyles = map[string]kit.Style{"on": cli.GoodStyle, "off": cli.DimStyle, "turning_on": cli.WarnStyle, "turning_off": cli.WarnStyle, "unknown": cli.WarnStyle}

func powerGlyph(a *cli.App, power string) string {
	g := a.Glyphs()
	signs := map[string]string{"on": g.Lit, "off": g.Unlit, "turning_on": g.Busy, "turning_off": g.Busy}
	if s := signs[power]; s != "" {
		return s
	}
	return g.Unknown
}

func powerCell(a *cli.App, r view.Row) cli.Cell {
	if r.Power == "" {
		return cli.Cell{}
	}
	return cli.Cell{Text: powerGlyph(a, r.Power) + " " + strings.ReplaceAll(r.Power, "_", " "), Style: powerStyles[r.Power]}
}

func healthCell(r view.Row) cli.Cell {
	if r.Health == "" && r.Power != "" && r.Error == "" {
		return cli.Cell{Text: "unknown", Style: cli.DimStyle}
	}
	return cli.Cell{Text: r.Health, Style: healthStyles[r.Health]}
}

// remark returns the text of a host's REMARK column.
func remark(r view.Row, one bool) string {
	var out []string
	add := func(text string) {
		if text != "" {
			out = append(out, text)
		}
	}
	switch {
	case one && r.Error != "":
		add(r.Error)
	case r.Trouble == string(bmc.BadTLS): // the remedy differs from host to host
		add(r.Trouble + " (add --each to see why)")
	case r.Error != "":
		add(r.Trouble)
	}
	if r.Requested != "" {
		add("requested: " + r.Requested + " by " + r.RequestedBy)
	}
	add(human.Few(r.Faults, 4))
	if r.Unverified != "" {
		add("not verified: " + r.Unverified)
	}
	return strings.Join(out, "; ")
}

func foldedColumns(a *cli.App) []cli.Column[bunch] {
	return []cli.Column[bunch]{
		{Title: "HOSTS", Cell: cli.TextCell(func(x bunch) string { return x.names })},
		{Title: "COUNT", Right: true, Drop: 2, Cell: cli.TextCell(func(x bunch) string {
			if x.hosts == nil {
				return ""
			}
			return fmt.Sprint(len(x.hosts))
		})},
		{Title: "POWER", Cell: func(x bunch) cli.Cell { return powerCell(a, x.Row) }},
		{Title: "HEALTH", Drop: 1, Cell: func(x bunch) cli.Cell { return healthCell(x.Row) }},
		{Title: "REMARK", Flex: true, Wrap: true, Cell: cli.TextCell(func(x bunch) string { return remark(x.Row, len(x.hosts) == 1) })},
	}
}

func hostColumns(a *cli.App) []cli.Column[view.Row] {
	return []cli.Column[view.Row]{
		{Title: "HOST", Cell: cli.TextCell(func(r view.Row) string { return r.Host })},
		{Title: "POWER", Cell: func(r view.Row) cli.Cell { return powerCell(a, r) }},
		{Title: "HEALTH", Cell: healthCell},
		{Title: "SITE", Drop: 2, Cell: cli.TextCell(func(r view.Row) string { return r.Site })},
		{Title: "RACK", Drop: 3, Cell: cli.TextCell(func(r view.Row) string { return r.Rack })},
		{Title: "DRIVER", Drop: 4, Cell: cli.TextCell(func(r view.Row) string { return r.Driver })},
		{Title: "REMARK", Flex: true, Wrap: true, Cell: cli.TextCell(func(r view.Row) string {
			if r.HealthUnread != "" {
				return strings.TrimPrefix(remark(r, true)+"; health not fully read: "+r.HealthUnread, "; ")
			}
			return remark(r, true)
		})},
	}
}
