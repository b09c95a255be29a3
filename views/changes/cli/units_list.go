package cli

import (
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/kit"
	"ringside/views/screen"
)

// unitRow is one daemon on one host.
type unitRow struct {
	Host    string           `json:"host"`
	Unit    string           `json:"unit"`
	State   survey.UnitState `json:"state"`
	Started *time.Time       `json:"started"`
	Held    bool             `json:"held"`
	Error   string           `json:"error"`
}

var unitStyles = map[survey.UnitState]kit.Style{survey.Running: cli.GoodStyle, survey.Stale: cli.WarnStyle, survey.Stopped: cli.BadStyle, survey.Frozen: cli.BadStyle}

var unitColumns = []cli.Column[unitRow]{
	{Title: "UNIT", Cell: cli.TextCell(func(r unitRow) string { return r.Host + "/" + r.Unit })},
	{Title: "STATE", Cell: func(r unitRow) cli.Cell {
		c := cli.Cell{Text: string(r.State), Style: unitStyles[r.State]}
		if r.State == survey.Stale {
			c.Text = "running, old configuration"
		}
		if r.Held {
			c.Text += ", on hold"
		}
		return c
	}},
	{Title: "UP", Right: true, Cell: cli.TextCell(func(r unitRow) string {
		if r.Started == nil {
			return ""
		}
		return screen.Since(*r.Started, time.Now())
	})},
	{Title: "ERROR", Flex: true, Cell: cli.TextCell(func(r unitRow) string { return r.Error })},
}

func unitsList(a *cli.App) *cobra.Command {
	return &cobra.Command{Use: "list [HOST...] [UNIT...]", Aliases: []string{"ls"}, Short: "Show whether daemons run, and with their current configuration",
		GroupID: "look", ValidArgsFunction: cobra.NoFileCompletions,
		RunE: a.Handle(func(ctx context.Context, args []string) error {
			a.InventoryWait = cli.WaitIfOld
			f, err := a.Load()
			if err != nil {
				return err
			}
			if len(f.Units) == 0 {
				return cli.Usagef("no units configured; add one under units: in ringside.yaml")
			}
			targets, err := pickUnits(f, args, true)
			if err != nil {
				return err
			}
			rows := readUnits(ctx, a, targets)
			if err := cli.Emit(a, rows, unitColumns); err != nil || !slices.ContainsFunc(rows, func(r unitRow) bool { return r.Error != "" }) {
				return err
			}
			return cli.ExitQuietly(cli.ExitFailed)
		})}
}

// readUnits logs in to the units' hosts once.
func readUnits(ctx context.Context, a *cli.App, targets []fleet.Target) (rows []unitRow) {
	wanted := map[string][]string{}
	for _, t := range targets {
		wanted[t.Scope] = append(wanted[t.Scope], t.Name)
	}
	hosts := slices.DeleteFunc(slices.Clone(a.Survey.Hosts), func(h *survey.Host) bool { return wanted[h.Spec().Name] == nil })
	limited, cancel := a.WithReadLimit(ctx, survey.ReadLimit)
	defer cancel()
	store := watch.NewStore()
	survey.ReadAll(limited, hosts, store.Put)
	holds, now := a.Holds(ctx), time.Now()
	held := actions.UnitsHeldSince(holds, now)
	for _, r := range impact.HostReports(hosts, store.State(), actions.Quiet(a.Fleet, holds, now), now) {
		for _, name := range wanted[r.Name] {
			row := unitRow{Host: r.Name, Unit: name, State: survey.Unknown, Error: "not read"}
			_, row.Held = held[r.Name+"/"+name]
			if r.Entry.Err != nil {
				row.Error = fleet.Reason(r.Entry.Err)
			} else if r.Facts != nil {
				for _, u := range r.Facts.Units {
					if u.Name != name {
						continue
					}
					if row.State, row.Error = u.State, u.Why; u.Life() != 0 && !u.Started.IsZero() {
						row.Started = &u.Started
					}
				}
			}
			rows = append(rows, row)
		}
	}
	return rows
}
