package cli

import (
	"cmp"
	"context"
	"strings"

	"github.com/spf13/cobra"

	"ringside/actions/impact"
	"ringside/views/cli"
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
		if a.Inventory == nil {
			return cli.Usagef("no inventory is configured; add a hosts_from section to ringside.yaml")
		}
		l := a.Inventory.Get(ctx, 0, *accept && !a.Flags.DryRun && !a.Flags.ReadOnly)
		if l.Warning != "" {
			return cli.Exitf(cli.ExitFailed, "%s (%s)", l.Warning, impact.ListInUse(l))
		}
		if changes := l.Changes(a.ListedHosts); changes != "" {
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
		return cli.Emit(a, rows, listedColumns)
	})
	return c
}
