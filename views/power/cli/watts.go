package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"ringside/backends/bmc"
	"ringside/views/cli"
)

// wattRow is the power draw of a rack, or of one host.
type wattRow struct {
	Site  string  `json:"site"`
	Rack  string  `json:"rack"`
	Host  string  `json:"host"`  // "" for a rack
	Hosts int     `json:"hosts"` // hosts in the rack that reported a value
	Watts float64 `json:"watts"` // their total
}

func watts(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "watts [HOST...]", Short: "Show power draw per rack, or per host with --each"}
	choice := &bmcChoice{}
	choice.Flags(a, c)
	each := c.Flags().Bool("each", false, "one line per host")
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		choice.All = choice.All || len(args) == 0 && !choice.Restricts()
		return readFolded(ctx, a, choice, args, bmcLimit, func(ctx context.Context, c *bmc.Controller) ([]wattRow, error) {
			h := c.Host()
			watts, err := c.Draw(ctx)
			if err != nil {
				return nil, err
			}
			return []wattRow{{Site: h.Site, Rack: h.Rack, Host: h.Name, Hosts: 1, Watts: watts}}, nil
		}, func(all []wattRow) []wattRow {
			if *each {
				return all
			}
			return byRack(all)
		}, wattColumns(*each))
	})
	return c
}

// byRack sums the hosts in each rack, in order of first appearance.
func byRack(hosts []wattRow) []wattRow {
	out := []wattRow{}
	at := map[[2]string]int{}
	for _, h := range hosts {
		key := [2]string{h.Site, h.Rack}
		i, known := at[key]
		if !known {
			i = len(out)
			at[key] = i
			out = append(out, wattRow{Site: h.Site, Rack: h.Rack})
		}
		out[i].Hosts++
		out[i].Watts += h.Watts
	}
	return out
}

func wattColumns(each bool) []cli.Column[wattRow] {
	who := cli.Column[wattRow]{Title: "HOSTS", Right: true, Cell: cli.TextCell(func(r wattRow) string { return fmt.Sprint(r.Hosts) })}
	if each {
		who = cli.Column[wattRow]{Title: "HOST", Flex: true, Cell: cli.TextCell(func(r wattRow) string { return r.Host })}
	}
	return []cli.Column[wattRow]{
		{Title: "SITE", Cell: cli.TextCell(func(r wattRow) string { return r.Site })},
		{Title: "RACK", Cell: cli.TextCell(func(r wattRow) string { return r.Rack })},
		who,
		{Title: "WATTS", Right: true, Cell: cli.TextCell(func(r wattRow) string { return fmt.Sprintf("%.0f", r.Watts) })},
	}
}
