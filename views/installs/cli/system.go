// Package cli has the commands for installs, and the entry that registers the system.
package cli

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	plans "ringside/actions/installs"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/install"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/installs"
	"ringside/views/screen"
)

// System returns the system's pages, actions and commands.
func System(a *cli.App) cli.System {
	set := func() *plans.Set { return a.Installs }
	s := installs.System(a.Installs.Store, a.BMCs, a.Flags.ReadOnly)
	s.Actions, s.Guards = plans.Actions(set), plans.Guards(set)
	for _, p := range a.Installs.Store.Profiles {
		s.Checks = append(s.Checks, screen.Check{Kind: fleet.KindInstall, Name: p.Name, Do: func(context.Context) (string, error) {
			if err := plans.Check(a.Fleet, p, nil); err != nil {
				return "", err
			}
			machines, _ := p.ReadMachines() // Check has read them
			logs, err := p.DescribeLogs()
			return human.Count(len(machines.MACs()), "machine") + "; " + logs, cmp.Or(err, screen.CaveatIf(len(p.Logs) > 0)) // only a person can tell whether enough lines are recognised
		}})
	}
	return cli.System{
		System:   s,
		Choosers: cli.Choosers{fleet.KindInstall: func(actions.Action) cli.Chooser { return &installChoice{} }},
		Commands: func() []*cobra.Command {
			c := cli.Group("install", "Installs: progress from power-on to tests, and stuck hosts")
			c.AddGroup(&cobra.Group{ID: "look", Title: "Monitor:"}, &cobra.Group{ID: "act", Title: "Manage:"})
			c.AddCommand(cli.Grouped("look", installList(a), installShow(a))...)
			for _, act := range a.ActionCommands(fleet.KindInstall) {
				if act.Use = act.Name() + " HOST..."; act.Name() == "run" {
					takeProfile(a, act)
				}
				c.AddCommand(act)
			}
			c.AddCommand(installServe(a))
			return []*cobra.Command{c}
		},
		Status: func(snap *screen.Snapshot) cli.Section {
			return cli.SectionOf(a.Output, installRows(plans.Hosts(snap.Fleet, snap.State, snap.Runs)), installColumns, nil)
		},
	}
}

// takeProfile makes the profile the first argument of a command.
func takeProfile(a *cli.App, c *cobra.Command) {
	run, hosts := c.RunE, c.ValidArgsFunction
	c.Use, c.Example = "run PROFILE HOST...", "  ringside install run storage tag:new --dry-run\n  ringside install run storage sw017 --erase sw017"
	c.Long = `Boot hosts from the network once, track them in the logs of the DHCP and web servers,
check their markers, apply the profile's change and run its tests. A host is erased
only if it is tagged "new" and powered off, or if --erase names it. --override does
not change that rule.
Hosts with disks in a ring, containers or a live service are always refused.`
	c.Flag("profile").Hidden = true
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) == 0 || c.Flags().Set("profile", args[0]) != nil {
			return cli.Usagef("which profile? Name one listed under installs: in ringside.yaml")
		}
		return run(c, args[1:])
	}
	c.ValidArgsFunction = func(c *cobra.Command, args []string, begun string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return hosts(c, args[1:], begun)
		}
		return completeProfiles(a, c, args, begun)
	}
}

func completeProfiles(a *cli.App, _ *cobra.Command, _ []string, _ string) (out []cobra.Completion, _ cobra.ShellCompDirective) {
	a.Silence()
	f, _ := a.Load()
	for _, p := range fleet.Profiles.Of(f) {
		out = append(out, p.Name)
	}
	return out, cobra.ShellCompDirectiveNoFileComp
}

// installChoice selects installs by their hosts.
type installChoice struct{ cli.HostChoice }

func (c *installChoice) Targets(ctx context.Context, a *cli.App, args []string) ([]fleet.Target, *watch.State, error) {
	picked, err := c.PickForRun(a, args)
	if err != nil {
		return nil, nil, err
	}

	var targets []fleet.Target
	for _, h := range picked {
		a.Installs.Store.ExpectInstall(h.Name) // the reading logs in to it
		targets = append(targets, h.Target())
	}
	state, err := a.ReadAround(ctx, targets)

	for i := range targets {
		targets[i].Kind = fleet.KindInstall
	}
	return targets, state, err
}

// installRow is a group of hosts in the same state.
type installRow struct {
	Kind    string        `json:"kind"` // install
	Hosts   string        `json:"hosts"`
	Count   int           `json:"count"`
	Profile string        `json:"profile"`
	State   install.State `json:"state"`
	Stage   install.Stage `json:"stage"`
	Missing string        `json:"missing"`
	Cause   string        `json:"cause"`
	Says    string        `json:"-"`
}

var installColumns = []cli.Column[installRow]{
	{Title: "HOSTS", Flex: true, Cell: cli.TextCell(func(r installRow) string { return r.Hosts })},
	{Title: "COUNT", Right: true, Drop: 2, Cell: cli.NumberCell(func(r installRow) int { return r.Count })},
	{Title: "PROFILE", Drop: 1, Cell: cli.TextCell(func(r installRow) string { return r.Profile })},
	{Title: "INSTALL", Cell: cli.TextCell(func(r installRow) string { return r.Says })},
	{Title: "CAUSE", Flex: true, Wrap: true, Cell: cli.TextCell(func(r installRow) string { return r.Cause })},
}

func installRows(hosts []plans.Host) (out []installRow) {
	for _, g := range plans.Fold(hosts) {
		out = append(out, installRow{fleet.KindInstall, g.Names, len(g.Hosts), g.Profile, g.State, g.Stage, g.Missing, g.Cause, g.Says()})
	}
	return out
}

// installCommand sets up a command that prints the installs of the named hosts, or of all
// hosts.
func installCommand(a *cli.App, c *cobra.Command, show func([]plans.Host) error) *cobra.Command {
	c.ValidArgsFunction = func(_ *cobra.Command, args []string, begun string) ([]cobra.Completion, cobra.ShellCompDirective) {
		return new(cli.HostChoice).Complete(a.Complete, args, begun)
	}
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		f, err := a.Load()
		if err != nil {
			return err
		}
		named, _, err := cli.FindHosts(f, args)
		if err != nil {
			return err
		}
		ctx, cancel := a.Flags.WithReadLimit(ctx, time.Minute)
		defer cancel()
		snap := &screen.Snapshot{Fleet: f}
		if snap.Runs, err = plans.Locking(ctx, a.Stores.Ledger()); err != nil {
			return err
		}
		snap.State = watch.Once(ctx, a.Installs.Store)
		if _, e := install.Latest(snap.State); e.Err != nil {
			return e.Err
		}
		hosts := slices.DeleteFunc(plans.Hosts(snap.Fleet, snap.State, snap.Runs), func(h plans.Host) bool { return len(args) > 0 && !named[h.Spec.Name] })
		if len(args) > 0 && len(hosts) == 0 {
			return cli.Usagef("no install is recorded for %s, and none is expected without the tag %q", fleet.Fold(slices.Collect(maps.Keys(named))), plans.NewTag)
		}
		if err := show(hosts); err != nil || !slices.ContainsFunc(hosts, func(h plans.Host) bool { return h.State == install.Stuck || h.State == install.Paused }) {
			return err
		}
		return cli.ExitQuietly(cli.ExitFailed)
	})
	return c
}

func installList(a *cli.App) *cobra.Command {
	return installCommand(a, &cobra.Command{Use: "list [HOST...]", Aliases: []string{"ls"}, Short: "Show each host's progress; exit 3 if one is stuck"},
		func(hosts []plans.Host) error { return cli.Emit(a.Output, installRows(hosts), installColumns) })
}

func installShow(a *cli.App) *cobra.Command {
	return installCommand(a, &cobra.Command{Use: "show HOST...", Short: "Show each host's evidence and recorded console output", Args: cobra.MinimumNArgs(1)},
		func(hosts []plans.Host) error {
			if a.Flags.Output != "table" {
				return cli.Emit(a.Output, hosts, nil)
			}
			for _, h := range hosts {
				a.Printf("%s: %s\n", h.Spec.Name, (&plans.Group{Host: h}).Says())
				facts := h.ListFacts(len(h.Events), func(at time.Time) string { return human.Span(time.Since(at).Round(time.Second)) })
				facts = append(facts, plans.Fact{Name: "console", Lines: h.Console}, plans.Fact{Name: "no console", Lines: []string{h.Deaf}})
				for _, fact := range facts {
					if text := strings.Join(fact.Lines, "\n             "); text != "" {
						a.Printf("  %-10s %s\n", fact.Name, text)
					}
				}
			}
			return nil
		})
}
