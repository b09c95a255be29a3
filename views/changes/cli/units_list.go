package cli

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions/monitoring/alerts"
	"ringside/actions/monitoring/rules/hostrules"
	"ringside/actions/planning/livestate"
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
	Listed  bool             `json:"listed"` // under "units:"
	Failed  bool             `json:"failed"`
}

var unitStyles = map[survey.UnitState]kit.Style{survey.Running: cli.GoodStyle, survey.Stale: cli.WarnStyle, survey.Stopped: cli.BadStyle, survey.Frozen: cli.BadStyle}

var unitColumns = []cli.Column[unitRow]{
	{Title: "UNIT", Cell: cli.TextCell(func(r unitRow) string { return r.Host + "/" + r.Unit })},
	{Title: "STATE", Cell: func(r unitRow) cli.Cell {
		c := cli.Cell{Text: string(r.State), Style: unitStyles[r.State]}
		if r.State == survey.Stale {
			c.Text = "running, old configuration"
		}
		if r.Failed {
			c.Text += ", failed"
		} else if r.State == survey.Stopped && !r.Listed {
			c.Style = cli.DimStyle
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
	{Title: "ERROR", Flex: true, Wrap: true, Cell: cli.TextCell(func(r unitRow) string { return r.Error })},
}

func unitsList(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "list [HOST...] [UNIT...]", Aliases: []string{"ls"}, Short: "Show whether daemons are running and use their current configuration",
		Long: `List the daemons under "units:". For a host with no such daemon, list the systemd services that are
running, failed or on hold. Without arguments, read the hosts listed under "units:", or all hosts if
there is no such list.`,
		GroupID: "look", ValidArgsFunction: cobra.NoFileCompletions}
	all := c.Flags().Bool("all", false, "list every systemd service, including stopped ones; without HOST, on every host")

	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		a.HostList.Wait = livestate.WaitIfOld
		if _, err := a.Load(); err != nil {
			return err
		}
		l := unitListing{App: a, all: *all, named: map[string][]string{}, whole: map[string]bool{}, partial: map[string]bool{}}
		if err := l.choose(ctx, args); err != nil {
			return err
		}

		rows := l.read(ctx)
		if err := cli.Emit(a.Output, rows, unitColumns); err != nil || !slices.ContainsFunc(rows, func(r unitRow) bool { return r.Error != "" }) {
			return err
		}
		return cli.ExitQuietly(cli.ExitFailed)
	})
	return c
}

// unitListing is what "units list" was asked for.
type unitListing struct {
	*cli.App
	all     bool
	named   map[string][]string // units, by host
	whole   map[string]bool     // hosts whose other services are wanted too
	partial map[string]bool     // those of them whose stopped services could not be listed
}

func (l unitListing) choose(ctx context.Context, args []string) error {
	if len(l.Survey.Hosts) == 0 {
		return cli.Usagef(`no host has an SSH address; add "ssh:" to a host in ringside.yaml`)
	}
	queries, err := parseUnits(l.Fleet, args)
	if err != nil {
		return err
	}

	targets, err := resolveUnits(ctx, l.App, queries)
	for _, t := range targets {
		l.named[t.Scope] = append(l.named[t.Scope], t.Name)
	}
	if err != nil || queries[0].units != nil {
		return err
	}
	return l.chooseWhole(ctx, queries[0].hosts)
}

func (l unitListing) chooseWhole(ctx context.Context, args []string) error {
	chosen, _, err := cli.FindHosts(l.Fleet, args)
	if err != nil {
		return err
	}

	listed := l.Fleet.UnitsByHost()
	hosts := slices.DeleteFunc(slices.Clone(l.Fleet.Hosts), func(h fleet.Host) bool {
		byDefault := l.all || len(listed) == 0 || listed[h.Name] != nil
		return h.SSH == nil || (args != nil && !chosen[h.Name]) || (args == nil && !byDefault)
	})
	if len(hosts) == 0 {
		return noMatch(strings.Join(args, " "))
	}

	var installed map[string][]string
	if l.all {
		installed = readInstalled(ctx, l.App, hosts)
	}
	for _, h := range hosts {
		_, answered := installed[h.Name]
		l.whole[h.Name] = l.all || listed[h.Name] == nil // scripts rely on getting just the listed units
		l.partial[h.Name] = l.all && !answered
		for _, u := range listed[h.Name] {
			l.named[h.Name] = append(l.named[h.Name], u.Name)
		}
		for _, service := range installed[h.Name] {
			l.named[h.Name] = append(l.named[h.Name], fleet.UnitNamed(listed[h.Name], service).Name)
		}
	}
	return nil
}

// read logs in to the hosts once.
func (l unitListing) read(ctx context.Context) (rows []unitRow) {
	hosts := slices.DeleteFunc(slices.Clone(l.Survey.Hosts), func(h *survey.Host) bool { return l.named[h.Spec().Name] == nil && !l.whole[h.Spec().Name] })
	limited, cancel := l.Flags.WithReadLimit(ctx, survey.ReadLimit)
	defer cancel()
	store := watch.NewStore()
	survey.ReadAll(limited, hosts, store.Put)

	holds, now, listed := l.Stores.Holds(ctx), time.Now(), l.Fleet.UnitsByHost()
	held := alerts.UnitsHeldSince(holds, now)
	for _, r := range hostrules.Reports(hosts, store.State(), l.Stores.OnHold(ctx, l.Fleet), now) {
		for _, name := range l.namesOn(r, held) {
			row := unitRowOf(r, name)
			row.Listed = isListed(listed[r.Name], name)
			_, row.Held = held[r.Name+"/"+name]
			rows = append(rows, row)
		}
	}
	return rows
}

// namesOn returns the units to show for a host. "*" stands for those that could not be listed.
func (l unitListing) namesOn(r *hostrules.Report, held map[string]time.Time) []string {
	names := slices.Clone(l.named[r.Name])
	if l.whole[r.Name] {
		if r.Facts != nil {
			for _, u := range r.Facts.AllUnits() {
				names = append(names, u.Name)
			}
		}
		for _, unit := range slices.Sorted(maps.Keys(held)) {
			if name, isHere := strings.CutPrefix(unit, r.Name+"/"); isHere {
				names = append(names, name)
			}
		}

		systemctlFailed := r.Facts != nil && r.Facts.Services.Failed
		if names == nil || l.partial[r.Name] || systemctlFailed {
			names = append(names, "*")
		}
	}

	seen := map[string]bool{}
	return slices.DeleteFunc(names, func(name string) bool {
		twice := seen[name]
		seen[name] = true
		return twice
	})
}

func unitRowOf(r *hostrules.Report, name string) unitRow {
	row := unitRow{Host: r.Name, Unit: name, State: survey.Unknown}
	if r.Entry.Err != nil || r.Facts == nil {
		row.Error = fleet.Reason(cmp.Or(r.Entry.Err, errors.New("not read")))
		return row
	}

	units := r.Facts.Units
	if s, found := r.Facts.Service(name); found {
		u := s.Unit()
		u.Started = r.Entry.At.Add(-u.Age)
		units = append(slices.Clip(units), u)
	}

	switch i := slices.IndexFunc(units, func(u survey.Unit) bool { return u.Name == name }); {
	case i >= 0:
		u := units[i]
		row.State, row.Error, row.Failed = u.State, u.Why, u.Active == "failed"
		if u.Life() != 0 && !u.Started.IsZero() {
			row.Started = &u.Started
		}
	case r.Facts.Services.Known && name == "*":
		row.Error = "some services may be missing from this list"
	case r.Facts.Services.Known:
		row.State = survey.Stopped
	case r.Facts.Services.Failed:
		row.Error = "systemctl does not answer"
	default:
		row.Error = `it has no systemd; list its daemons under "units:"`
	}
	return row
}
