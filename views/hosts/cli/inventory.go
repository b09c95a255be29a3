package cli

import (
	"cmp"
	"context"
	"strings"

	"github.com/spf13/cobra"

	"ringside/actions/monitoring/rules/hostrules"
	"ringside/actions/problem"
	"ringside/backends/base/human"
	"ringside/backends/base/poll"
	"ringside/backends/fleet"
	"ringside/backends/inventory"
	"ringside/views/cli"
	"ringside/views/screen"
)

// listedHost is one inventory host in list output.
type listedHost struct {
	Host        string   `json:"host"`
	Address     string   `json:"address"`
	Site        string   `json:"site"`
	Rack        string   `json:"rack"`
	Role        string   `json:"role"`
	Environment string   `json:"environment"`
	Tags        []string `json:"tags"`
}

var listedColumns = []cli.Column[listedHost]{
	{Title: "HOST", Cell: cli.TextCell(func(h listedHost) string { return h.Host })},
	{Title: "ADDRESS", Cell: cli.TextCell(func(h listedHost) string { return h.Address })},
	{Title: "SITE", Drop: 1, Cell: cli.TextCell(func(h listedHost) string { return h.Site })},
	{Title: "ROLE", Drop: 2, Cell: cli.TextCell(func(h listedHost) string { return h.Role })},
	{Title: "ENVIRONMENT", Cell: cli.TextCell(func(h listedHost) string { return h.Environment })},
	{Title: "TAGS", Flex: true, Cell: cli.TextCell(func(h listedHost) string { return strings.Join(h.Tags, ",") })},
}

func hostsInventory(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "inventory", Short: "Refresh and list the hosts provided by hosts_from", Args: cobra.NoArgs,
		Long: `Run the hosts_from program now and list its hosts. If it fails, or if its list has shrunk
suddenly, Ringside keeps the previous list and the exit code is 3.`}
	accept := c.Flags().Bool("accept", false, "accept a list that has shrunk")
	c.RunE = a.Handle(func(ctx context.Context, _ []string) error {
		if _, err := a.Load(); err != nil {
			return err
		}
		if a.HostList.Inventory == nil {
			return cli.Usagef("no inventory is configured; add a hosts_from section to ringside.yaml")
		}
		l := a.HostList.Inventory.Get(ctx, 0, *accept && !a.Flags.DryRun && !a.Flags.ReadOnly)
		if l.Warning != "" {
			return cli.Exitf(cli.ExitFailed, "%s (%s)", l.Warning, l.DescribeFallback())
		}
		if changes := l.Changes(a.HostList.InUse); changes != "" {
			a.Complain("%s", changes)
		}
		if l.Unparsed != nil {
			a.Complain("hosts may be missing, because %s", l.Gap())
		}
		if len(l.Skipped) > 0 {
			a.Complain("skipped because of an unusable name or SSH setting: %s", strings.Join(l.Skipped, ", "))
		}
		var rows []listedHost
		for _, h := range l.Hosts {
			row := listedHost{h.Name, "", h.Site, h.Rack, h.Role, cmp.Or(h.Environment, a.Fleet.Environment), append([]string{}, h.Tags...)}
			if h.SSH != nil {
				row.Address = h.SSH.Address
			}
			rows = append(rows, row)
		}
		return cli.Emit(a.Output, rows, listedColumns)
	})
	return c
}

// watchInventory makes a system refresh the inventory and report its problems.
func watchInventory(a *cli.App, s *screen.System) {
	// Guards are registered before the fleet is loaded.
	s.Guards = append(s.Guards, a.HostList.Guards()...)
	if a.HostList.Inventory == nil {
		return
	}
	type facts struct{ problems []problem.Problem }
	const name = hostrules.InventorySource
	every, inUse := a.HostList.Inventory.Every, a.HostList.InUse
	look := func(ctx context.Context) (any, error) {
		newest := a.HostList.Refresh(ctx)
		return &facts{hostrules.InventoryProblems(newest, a.HostList.Changes())}, nil
	}
	s.Sources = append(s.Sources, poll.New(name, every, inventory.Limit, look))
	s.Checks = append(s.Checks, screen.Check{Kind: "inventory", Name: a.Fleet.HostsFrom[0].Command[0], Do: func(context.Context) (string, error) {
		if inUse.Warning != "" {
			return "", &fleet.Error{Why: inUse.Warning}
		}
		return human.Count(len(inUse.Hosts), "host"), nil
	}})
	others := s.Problems
	s.Problems = func(snap *screen.Snapshot) []problem.Problem {
		e, _ := snap.State.Entry(name)
		if f, ok := e.Facts.(*facts); ok {
			return append(others(snap), f.problems...)
		}
		return others(snap)
	}
}
