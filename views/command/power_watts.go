package command

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"ringside/backends/bmc"
)

// wattRow is the power draw of a rack, or of one host.
type wattRow struct {
	Site  string  `json:"site"`
	Rack  string  `json:"rack"`
	Host  string  `json:"host"`  // "" for a rack
	Hosts int     `json:"hosts"` // hosts in the rack that reported a value
	Watts float64 `json:"watts"` // their total
}

func (a *app) watts() *cobra.Command {
	c := &cobra.Command{Use: "watts [HOST...]", Short: "Show power draw per rack, or per host with --each"}
	choice := &hostChoice{}
	choice.flags(a, c)
	each := c.Flags().Bool("each", false, "one line per host")
	c.RunE = a.run(func(ctx context.Context, args []string) error {
		choice.all = choice.all || len(args) == 0 && !choice.restricts()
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

func wattColumns(each bool) []column[wattRow] {
	who := column[wattRow]{title: "HOSTS", right: true, cell: text(func(r wattRow) string { return fmt.Sprint(r.Hosts) })}
	if each {
		who = column[wattRow]{title: "HOST", flex: true, cell: text(func(r wattRow) string { return r.Host })}
	}
	return []column[wattRow]{
		{title: "SITE", cell: text(func(r wattRow) string { return r.Site })},
		{title: "RACK", cell: text(func(r wattRow) string { return r.Rack })},
		who,
		{title: "WATTS", right: true, cell: text(func(r wattRow) string { return fmt.Sprintf("%.0f", r.Watts) })},
	}
}
