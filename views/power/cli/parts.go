package cli

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/backends/bmc"
	"ringside/backends/fleet"
	"ringside/views/cli"
	"ringside/views/kit"
	view "ringside/views/power"
)

var healthStyles = map[string]kit.Style{"ok": cli.GoodStyle, "warning": cli.WarnStyle, "critical": cli.BadStyle}

// partRow is one part of one host.
type partRow struct {
	Host string `json:"host"`
	bmc.Part
}

func readParts(ctx context.Context, c *bmc.Controller) (rows []partRow, err error) {
	list, err := c.Inventory(ctx)
	for _, p := range list {
		rows = append(rows, partRow{c.Host().Name, p})
	}
	return rows, err
}

func parts(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "parts HOST...", Short: "List parts with health, serial number and firmware",
		Example: "  ringside power parts sw018\n  ringside power parts --all --faulty"}
	choice := &bmcChoice{}
	choice.Flags(a, c)
	faulty := c.Flags().Bool("faulty", false, "only the parts that report a fault")

	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		return readFolded(ctx, a, choice, args, walkLimit, readParts, func(all []partRow) []partRow {
			return slices.DeleteFunc(all, func(r partRow) bool { return *faulty && !r.Health.Faulty() })
		}, partColumns)
	})
	return c
}

var partColumns = []cli.Column[partRow]{
	{Title: "HOST", Cell: cli.TextCell(func(r partRow) string { return r.Host })},
	{Title: "KIND", Drop: 2, Cell: cli.TextCell(func(r partRow) string { return r.Kind })},
	{Title: "PART", Cell: cli.TextCell(func(r partRow) string { return r.Name })},
	{Title: "MODEL", Drop: 3, Cell: cli.TextCell(func(r partRow) string { return r.Model })},
	{Title: "SERIAL", Cell: cli.TextCell(func(r partRow) string { return r.Serial })},
	{Title: "FIRMWARE", Drop: 1, Cell: cli.TextCell(func(r partRow) string { return r.Firmware })},
	{Title: "HEALTH", Flex: true, Wrap: true, Cell: func(r partRow) cli.Cell {
		if r.State != "" {
			return cli.Cell{Text: view.DescribePart(r.Part, time.Now()), Style: healthStyles[string(r.Health)]}
		}
		return cli.Cell{Text: strings.TrimSuffix(string(r.Health)+": "+r.Detail, ": "), Style: healthStyles[string(r.Health)]}
	}},
}

func firmware(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "firmware [HOST...]", Short: "Compare firmware versions, and mark the unusual ones",
		Example: "  ringside power firmware --site tokyo --odd"}
	choice := &bmcChoice{}
	choice.Flags(a, c)
	odd := c.Flags().Bool("odd", false, "only the versions that are unusual for their model")

	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		choice.All = choice.All || len(args) == 0 && !choice.Restricts()
		return readFolded(ctx, a, choice, args, walkLimit, readParts, func(all []partRow) []bmc.Firmware {
			inventories := map[string][]bmc.Part{}
			for _, r := range all {
				inventories[r.Host] = append(inventories[r.Host], r.Part)
			}
			return slices.DeleteFunc(bmc.CompareFirmware(inventories), func(f bmc.Firmware) bool { return *odd && !f.Odd })
		}, firmwareColumns)
	})
	return c
}

var firmwareColumns = []cli.Column[bmc.Firmware]{
	{Title: "KIND", Cell: cli.TextCell(func(f bmc.Firmware) string { return f.Kind })},
	{Title: "MODEL", Cell: cli.TextCell(func(f bmc.Firmware) string { return f.Model })},
	{Title: "VERSION", Cell: func(f bmc.Firmware) cli.Cell {
		if f.Odd {
			return cli.Cell{Text: f.Version + " (odd)", Style: cli.WarnStyle}
		}
		return cli.Cell{Text: f.Version}
	}},
	{Title: "COUNT", Right: true, Drop: 1, Cell: cli.NumberCell(func(f bmc.Firmware) int { return len(f.Hosts) })},
	{Title: "HOSTS", Flex: true, Cell: cli.TextCell(func(f bmc.Firmware) string { return fleet.Fold(f.Hosts) })},
}
