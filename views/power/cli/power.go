package cli

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/backends/base/human"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/views/cli"
	"ringside/views/kit"
	view "ringside/views/power"
)

// powerCommand returns the `power` command and its subcommands.
func powerCommand(a *cli.App) *cobra.Command {
	c := cli.Group("power", "Host power through BMCs: status and control", "p")
	c.AddGroup(&cobra.Group{ID: "look", Title: "Monitor:"}, &cobra.Group{ID: "act", Title: "Manage:"})
	c.AddCommand(cli.Grouped("look", powerStatus(a), watts(a), sensors(a), events(a), info(a), parts(a), firmware(a), serialConsole(a))...)
	c.AddCommand(cli.Grouped("act", forgetParts(a))...)
	for _, x := range a.Actions.All(fleet.KindHost) {
		if strings.HasPrefix(x.ID, "power.") {
			c.AddCommand(a.ActionCommand(x))
		}
	}
	return c
}

// bunch is one table row for a group of hosts in the same state, or a continuation of that
// row.
type bunch struct {
	hosts []string // the whole group; nil on continuation rows
	names string   // folded into ranges
	view.Row
}

// describeState is equal for hosts that can share a row.
func describeState(r view.Row) string {
	state := fmt.Sprint(r.Power, r.Health, r.Faults, r.Unconfirmed, r.Trouble, r.Requested, r.Unverified, r.Starting)
	if namesUnreadParts(r) {
		state += r.HealthUnread
	}
	return state
}

func healthAge(r view.Row) time.Duration {
	if r.HealthAge == nil || r.Health == "" {
		return 0
	}
	return time.Duration(*r.HealthAge * float64(time.Second))
}

// foldHosts groups hosts in the same state into one row, in order of first appearance. On a
// terminal, long name lists wrap onto continuation rows.
func foldHosts(a *cli.App, rows []view.Row) []bunch {
	var found []bunch
	at := map[string]int{}
	for _, r := range rows {
		key := describeState(r)
		i, known := at[key]
		if !known {
			i = len(found)
			at[key] = i
			found = append(found, bunch{Row: r})
		}
		if healthAge(r) > healthAge(found[i].Row) {
			found[i].HealthAge = r.HealthAge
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

// namesUnreadParts reports whether a host's remark says which parts were not read.
func namesUnreadParts(r view.Row) bool {
	return r.HealthGap == bmcstate.GapParts && r.HealthUnread != ""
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
	case r.Trouble == string(bmcstate.BadTLS): // the remedy differs from host to host
		add(r.Trouble + " (add --each to see why)")
	case r.Error != "":
		add(r.Trouble)
	}
	if r.Requested != "" {
		add("requested: " + r.Requested + " by " + r.RequestedBy)
	}
	add(r.Starting)
	add(human.Few(r.Faults, 4))
	add(r.Unconfirmed)
	if namesUnreadParts(r) {
		add(r.HealthUnread)
	}
	if age := healthAge(r); age > 0 {
		add("health read " + human.Rounded(max(age, time.Second)) + " ago")
	}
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
			if r.HealthUnread != "" && !namesUnreadParts(r) {
				return strings.TrimPrefix(remark(r, true)+"; health not fully read: "+r.HealthUnread, "; ")
			}
			return remark(r, true)
		})},
	}
}
