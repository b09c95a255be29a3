package command

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	plans "ringside/actions/power"
	"ringside/backends/bmc"
	"ringside/backends/fleet"
	"ringside/views/kit"
	view "ringside/views/power"
)

// power returns the `power` command and its subcommands.
func (a *app) power() *cobra.Command {
	c := group("power", "Host power through BMCs: status and control", "p")
	c.AddGroup(&cobra.Group{ID: "look", Title: "Monitor:"}, &cobra.Group{ID: "act", Title: "Manage:"})
	c.AddCommand(grouped("look", a.powerStatus(), a.watts(), a.sensors(), a.events(), a.info(), a.serialConsole())...)
	for _, x := range a.registry.All(fleet.KindHost) {
		if strings.HasPrefix(x.ID, "power.") {
			c.AddCommand(a.actCommand(x))
		}
	}
	return c
}

func (a *app) powerStatus() *cobra.Command {
	c := &cobra.Command{Use: "status [HOST...]", Short: "Show the power state of hosts",
		Long: `Show the power state of hosts (default: all). Hosts in the same state share a line,
such as sw[001-238]; --each prints one line per host. The exit code is 3 if a BMC
does not answer.`}
	choice := &hostChoice{}
	choice.flags(a, c)
	each := c.Flags().Bool("each", false, "one line per host")
	c.RunE = a.run(func(ctx context.Context, args []string) error {
		choice.all = choice.all || len(args) == 0 && !choice.restricts()
		picked, err := choice.choose(a, args)
		if err != nil {
			return err
		}
		rows, failed, err := a.powerRows(ctx, picked)
		if err != nil {
			return err
		}
		switch {
		case a.flags.output != "table" || *each:
			err = emit(a, rows, a.hostColumns())
		default:
			err = emit(a, a.foldHosts(rows), a.foldedColumns())
		}
		if err == nil && failed > 0 {
			return said(ExitFailed)
		}
		return err
	})
	return c
}

// choose validates the selection and returns the selected hosts.
func (c *hostChoice) choose(a *app, args []string) ([]fleet.Host, error) {
	if err := c.check(args); err != nil {
		return nil, err
	}
	return c.pick(a, args)
}

// powerRows reads the hosts and returns the same rows as the power screen.
func (a *app) powerRows(ctx context.Context, picked []fleet.Host) (rows []view.Row, failed int, err error) {
	state := a.sweep(ctx, picked)
	rows = view.Rows(state, &fleet.Fleet{Hosts: picked}, plans.Asks(a.lately(ctx)), time.Now())
	for _, r := range rows {
		if r.Error != "" {
			failed++
		}
	}
	return rows, failed, ctx.Err()
}

// ledgerLimit is the timeout for a read-only command's ledger queries, including opening
// the ledger.
const ledgerLimit = 5 * time.Second

// lately returns the most recent runs. They are optional for a read-only command, so errors
// are only logged.
func (a *app) lately(ctx context.Context) []actions.RunRecord {
	ctx, cancel := a.limited(ctx, ledgerLimit)
	defer cancel()
	list, err := a.open().Runs(ctx, actions.RunQuery{Limit: 100})
	if err != nil {
		a.log.Warn("cannot read the ledger", "error", err)
	}
	return list
}

// held returns the holds in the ledger. As in lately, errors are only logged.
func (a *app) held(ctx context.Context) []actions.Hold {
	ctx, cancel := a.limited(ctx, ledgerLimit)
	defer cancel()
	list, err := a.open().Holds(ctx)
	if err != nil {
		a.log.Warn("cannot read the ledger", "error", err)
	}
	return list
}

// late returns the proxies that the ledger records as having missed a switch.
func (a *app) late(ctx context.Context) []actions.Late {
	ctx, cancel := a.limited(ctx, ledgerLimit)
	defer cancel()
	list, err := a.open().Late(ctx)
	if err != nil {
		a.log.Warn("cannot read the ledger", "error", err)
	}
	return list
}

// onHold maps each host that is on hold to the reason for the hold.
func (a *app) onHold(ctx context.Context, f *fleet.Fleet) map[string]string {
	return actions.Quiet(f, a.held(ctx), time.Now())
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
func (a *app) foldHosts(rows []view.Row) []bunch {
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
		for i, names := range foldWithin(x.hosts, a.width()/2) {
			if i > 0 {
				x = bunch{}
			}
			x.names = names
			out = append(out, x)
		}
	}
	return out
}

// foldWithin folds names into self-contained patterns of at most room columns each. If room
// is 0, the width is unlimited.
func foldWithin(names []string, room int) []string {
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

var powerStyles = map[string]kit.Style{"on": good, "off": dim, "turning_on": warn, "turning_off": warn, "unknown": warn}

func (a *app) powerGlyph(power string) string {
	g := a.glyphs()
	signs := map[string]string{"on": g.Lit, "off": g.Unlit, "turning_on": g.Busy, "turning_off": g.Busy}
	if s := signs[power]; s != "" {
		return s
	}
	return g.Unknown
}

func (a *app) powerCell(r view.Row) cell {
	if r.Power == "" {
		return cell{}
	}
	return cell{a.powerGlyph(r.Power) + " " + strings.ReplaceAll(r.Power, "_", " "), powerStyles[r.Power]}
}

func healthCell(r view.Row) cell {
	return cell{r.Health, map[string]kit.Style{"ok": good, "warning": warn, "critical": bad}[r.Health]}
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
	add(strings.Join(r.Faults, ", "))
	if r.Unverified != "" {
		add("not verified: " + r.Unverified)
	}
	return strings.Join(out, "; ")
}

func (a *app) foldedColumns() []column[bunch] {
	return []column[bunch]{
		{title: "HOSTS", cell: text(func(x bunch) string { return x.names })},
		{title: "COUNT", right: true, drop: 2, cell: text(func(x bunch) string {
			if x.hosts == nil {
				return ""
			}
			return fmt.Sprint(len(x.hosts))
		})},
		{title: "POWER", cell: func(x bunch) cell { return a.powerCell(x.Row) }},
		{title: "HEALTH", drop: 1, cell: func(x bunch) cell { return healthCell(x.Row) }},
		{title: "REMARK", flex: true, cell: text(func(x bunch) string { return remark(x.Row, len(x.hosts) == 1) })},
	}
}

func (a *app) hostColumns() []column[view.Row] {
	return []column[view.Row]{
		{title: "HOST", cell: text(func(r view.Row) string { return r.Host })},
		{title: "POWER", cell: a.powerCell},
		{title: "HEALTH", cell: healthCell},
		{title: "SITE", drop: 2, cell: text(func(r view.Row) string { return r.Site })},
		{title: "RACK", drop: 3, cell: text(func(r view.Row) string { return r.Rack })},
		{title: "DRIVER", drop: 4, cell: text(func(r view.Row) string { return r.Driver })},
		{title: "REMARK", flex: true, cell: text(func(r view.Row) string { return remark(r, true) })},
	}
}
