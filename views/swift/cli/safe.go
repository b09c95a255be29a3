package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringside/actions/planning/impact"
	"ringside/backends/fleet/advice"
	"ringside/backends/swift/ring"
	"ringside/views/cli"
)

// SafeRow is one host and the effect of taking it down now. Each count is the number of
// partitions, across all rings, that would newly enter that state.
type SafeRow struct {
	Host        string   `json:"host"`
	Region      int      `json:"region"`
	Zone        int      `json:"zone"`
	Devices     int      `json:"devices"` // distinct devices across all rings
	Off         bool     `json:"off"`     // all its devices are already down
	Degraded    int      `json:"degraded"`
	BelowQuorum int      `json:"below_quorum"`
	Unreadable  int      `json:"unreadable"`
	Safe        bool     `json:"safe"`   // safe to take down on its own
	InSet       bool     `json:"in_set"` // in the set that is safe to take down together
	AtMost      int      `json:"set_at_most"`
	Rings       []string `json:"rings"`
}

func (r SafeRow) nameZone() string { return fmt.Sprintf("r%dz%d", r.Region, r.Zone) }

// isCalled takes the name of a host or a zone.
func (r SafeRow) isCalled(name string) bool {
	return name == r.Host || name == r.nameZone() || name == fmt.Sprint("z", r.Zone)
}

func swiftSafe(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use: "safe [CLUSTER] [HOST...]", Short: "Show which hosts are safe to take down, alone or together",
		ValidArgsFunction: a.Completion(completeClusters),
		Long: `Show which hosts are safe to take down, on top of those already down. A host is safe if
losing it puts no additional partition below its primary quorum. The last line gives
the largest set found that can go down together. That set is verified against every
partition of every ring; the line also says whether a larger one might exist.
Name hosts or zones to see only their rows.`,
		Example: "  ringside swift safe --down 10.0.0.17",
	}
	files := &ringFiles{}
	files.flags(c)
	files.downFlags(a, c)
	files.unknownFlag(c, "treated as down")
	byPort := c.Flags().Bool("by-port", false, "identify hosts by address and port, for hosts that share an address")
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		hosts, err := files.chooseCluster(a, args)
		if err != nil {
			return err
		}
		d, damaged, err := files.read(ctx, a, nil)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(d.Rings, impact.MayBeErasureCoded); i >= 0 && files.live != nil {
			return fmt.Errorf("cannot tell: %s may be erasure coded, and this account can read no swift.conf that describes it; set the cluster's swift_conf to a readable copy", d.Rings[i].Name)
		}

		_, layers, err := files.layers(d)
		if err != nil {
			return err
		}
		key := ring.ByIP
		if *byPort || files.live != nil && files.live.Cluster.NodesBy == "port" {
			key = ring.ByAddress
		}
		set := ring.SafeHosts(layers, key)
		rows := safeRows(d, layers, key, set)
		for i := range rows {
			rows[i].Host = files.label(rows[i].Host)
		}
		for i, h := range set.Hosts {
			set.Hosts[i] = files.label(h)
		}
		for _, h := range hosts {
			if !slices.ContainsFunc(rows, func(r SafeRow) bool { return r.isCalled(h) }) {
				return cli.Usagef("%s is neither a cluster, nor a host or zone in the rings of %s", h, files.cluster)
			}
		}
		rows = slices.DeleteFunc(rows, func(r SafeRow) bool { return len(hosts) > 0 && !slices.ContainsFunc(hosts, r.isCalled) })

		if err := cli.Emit(a.Output, rows, safeColumns()); err != nil {
			return err
		}
		if a.Flags.Output == "table" {
			a.Printf("\n%s\n", setText(set))
		}
		return damaged
	})
	return c
}

// setText describes the largest safe set.
func setText(s ring.Safe) string {
	switch {
	case len(s.Hosts) == 0:
		return "No host is safe to take down."
	case s.Largest():
		return fmt.Sprintf("Safe to take down together: %d (the maximum): %s", len(s.Hosts), strings.Join(s.Hosts, " "))
	}
	return fmt.Sprintf("Safe to take down together: %d (upper bound %d): %s", len(s.Hosts), s.AtMost, strings.Join(s.Hosts, " "))
}

func safeRows(d *ring.Dir, layers []ring.Layer, key ring.HostKey, set ring.Safe) []SafeRow {
	at := map[string]int{}
	disks := map[[2]string]bool{} // one disk may be in several rings
	var rows []SafeRow
	for i, n := range d.Rings {
		hosts := n.HostsBy(key)
		for j, c := range n.Next(hosts, layers[i].Off, n.Quorum()) {
			h := hosts[j]
			k, known := at[h.Name]
			if !known {
				k = len(rows)
				at[h.Name] = k
				rows = append(rows, SafeRow{Host: h.Name, Region: h.Region, Zone: h.Zone, Off: true, InSet: slices.Contains(set.Hosts, h.Name), AtMost: set.AtMost})
			}
			r := &rows[k]
			for _, id := range h.Devices {
				if disk := [2]string{h.Name, n.Device(id).Name}; !disks[disk] {
					disks[disk] = true
					r.Devices++
				}
			}
			r.Degraded += c.Degraded
			r.BelowQuorum += c.BelowQuorum
			r.Unreadable += c.Unreadable
			r.Rings = append(r.Rings, n.Name)
			r.Off = r.Off && !slices.ContainsFunc(h.Devices, func(id int) bool { return !layers[i].Off.Has(id) })
		}
	}
	for i := range rows {
		rows[i].Safe = !rows[i].Off && rows[i].BelowQuorum == 0 && rows[i].Unreadable == 0
	}
	return rows
}

func safeColumns() []cli.Column[SafeRow] {
	return []cli.Column[SafeRow]{
		{Title: "HOST", Cell: cli.TextCell(func(r SafeRow) string { return r.Host })},
		{Title: "ZONE", Cell: cli.TextCell(SafeRow.nameZone)},
		counted("DEVICES", func(r SafeRow) int { return r.Devices }, nil),
		{Title: "SAFE", Cell: func(r SafeRow) cli.Cell {
			switch {
			case r.Off:
				return cli.Cell{Text: "already down", Style: cli.DimStyle}
			case r.Safe:
				return cli.Cell{Text: "yes", Style: cli.GoodStyle}
			}
			return cli.Cell{Text: "no", Style: cli.BadStyle}
		}},
		{Title: "TOGETHER", Cell: cli.TextCell(func(r SafeRow) string {
			if r.InSet {
				return "yes"
			}
			return ""
		})},
		counted("DEGRADES", func(r SafeRow) int { return r.Degraded }, nil),
		counted("BELOW QUORUM", func(r SafeRow) int { return r.BelowQuorum }, func(r SafeRow) bool { return r.BelowQuorum > 0 }),
		counted("UNREADABLE", func(r SafeRow) int { return r.Unreadable }, func(r SafeRow) bool { return r.Unreadable > 0 }),
	}
}

// chooseCluster takes [CLUSTER] [HOST...], and returns the hosts.
func (r *ringFiles) chooseCluster(a *cli.App, args []string) (hosts []string, err error) {
	if len(args) == 0 {
		return nil, nil
	}
	if r.offline() {
		return nil, cli.Usagef("name either one cluster or ring files")
	}
	if args, err = r.findCluster(a, args); err != nil {
		return nil, err
	}

	for _, text := range args {
		names, device := splitDiskName(r.cluster, text)
		if len(names) == 0 {
			return nil, cli.Usagef("%q is neither a cluster nor a host", text)
		}
		if device != "" {
			return nil, cli.Usagef("%s is a disk; to see what its loss does, run: %s", text, advice.Command("swift what-if", text))
		}
		hosts = append(hosts, names...)
	}
	if r.cluster == "" {
		_, err = pickClusters(a, "") // it says that there is none
	}
	return hosts, err
}
