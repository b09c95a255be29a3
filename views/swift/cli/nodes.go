package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions/reading/ringpush"
	"ringside/backends/swift"
	"ringside/views/cli"
	"ringside/views/kit"
)

// nodeRow is one storage node. Values it did not report are null.
type nodeRow struct {
	Cluster      string   `json:"cluster"`
	Node         string   `json:"node"` // address in the rings
	Host         string   `json:"host"` // name in the fleet
	Region       int      `json:"region"`
	Zone         int      `json:"zone"`
	State        string   `json:"state"` // up, down, unknown
	Why          string   `json:"why"`
	Dead         []string `json:"servers_down"` // such as "object server"; set only if the node answers
	Age          *float64 `json:"age_seconds"`
	Devices      int      `json:"devices"`
	DevicesUp    int      `json:"devices_up"`
	Used         *float64 `json:"used_percent"` // across the disks with known usage
	Replicated   *float64 `json:"object_replication_age_seconds"`
	StaleRings   []string `json:"stale_rings"`
	ConfDiffers  bool     `json:"conf_differs"`
	Quarantined  *int64   `json:"quarantined"`
	AsyncPending *int64   `json:"async_pending"`
	AsyncAge     *float64 `json:"async_age_seconds"`
	Drift        *float64 `json:"clock_drift_seconds"`
	Load         *float64 `json:"load_1m"`
	Version      *string  `json:"version"`
}

func seconds(d time.Duration) *float64 { s := d.Seconds(); return &s }

func nodeRows(o *swift.Overview, nodes []*swift.NodeView) []nodeRow {
	var out []nodeRow
	for _, n := range nodes {
		r := nodeRow{Cluster: o.Cluster.Name, Node: n.Name, Host: n.Host, Region: n.Region, Zone: n.Zone, State: string(n.State), Why: n.Why,
			Devices: len(n.Devices), StaleRings: n.StaleRings, ConfDiffers: n.ConfDiffers}
		for _, d := range n.Dead() {
			r.Dead = append(r.Dead, d.String())
		}
		var size, used int64
		for _, d := range n.Devices {
			if d.State == swift.DeviceOK {
				r.DevicesUp++
			}
			if d.Usage != nil {
				size, used = size+d.Usage.Size, used+d.Usage.Used
			}
		}
		if size > 0 {
			part := 100 * float64(used) / float64(size)
			r.Used = &part
		}
		if n.DriftKnown {
			r.Drift = seconds(n.Drift)
		}
		if f := n.Facts; f != nil {
			r.Age = seconds(o.Now.Sub(n.At))
			if swift.IsKnown(f.Replication.Object) && !f.Replication.Object.Value.Last.IsZero() {
				r.Replicated = seconds(o.Now.Sub(f.Replication.Object.Value.Last))
			}
			if swift.IsKnown(f.Quarantined) {
				total := f.Quarantined.Value.Total()
				r.Quarantined = &total
			}
			if swift.IsKnown(f.Async) {
				r.AsyncPending = &f.Async.Value.Pending
				if !f.Async.Value.Counted.IsZero() {
					r.AsyncAge = seconds(o.Now.Sub(f.Async.Value.Counted))
				}
			}
			if swift.IsKnown(f.Load) {
				r.Load = &f.Load.Value.One
			}
			if swift.IsKnown(f.Version) {
				r.Version = &f.Version.Value
			}
		}
		out = append(out, r)
	}
	return out
}

// orUnknown formats *v with show, or returns "?" if v is nil.
func orUnknown[T any](v *T, show func(T) string) string {
	if v == nil {
		return "?"
	}
	return show(*v)
}

func agoText(s float64) string { return kit.Age(time.Duration(s * float64(time.Second))) }

func number64(n int64) string { return fmt.Sprint(n) }

var upStyles = map[string]kit.Style{"up": cli.GoodStyle, "ok": cli.GoodStyle, "down": cli.BadStyle, "unknown": cli.WarnStyle}

func nodeColumns(*cli.App) []cli.Column[nodeRow] {
	return []cli.Column[nodeRow]{
		{Title: "NODE", Cell: cli.TextCell(func(r nodeRow) string {
			if r.Host != "" {
				return r.Host
			}
			return r.Node
		})},
		{Title: "ADDRESS", Drop: 4, Cell: cli.TextCell(func(r nodeRow) string { return r.Node })},
		{Title: "ZONE", Drop: 5, Cell: cli.TextCell(func(r nodeRow) string { return fmt.Sprintf("r%dz%d", r.Region, r.Zone) })},
		{Title: "STATE", Cell: func(r nodeRow) cli.Cell { return cli.Cell{Text: r.State, Style: upStyles[r.State]} }},
		{Title: "DISKS", Right: true, Cell: func(r nodeRow) cli.Cell {
			c := cli.Cell{Text: fmt.Sprintf("%d/%d", r.DevicesUp, r.Devices)}
			if r.DevicesUp < r.Devices {
				c.Style = cli.WarnStyle
			}
			return c
		}},
		{Title: "USED", Right: true, Cell: cli.TextCell(func(r nodeRow) string {
			return orUnknown(r.Used, func(p float64) string { return fmt.Sprintf("%.0f%%", p) })
		})},
		{Title: "REPLICATED", Right: true, Cell: cli.TextCell(func(r nodeRow) string { return orUnknown(r.Replicated, agoText) })},
		{Title: "PENDING", Right: true, Drop: 2, Cell: cli.TextCell(func(r nodeRow) string { return orUnknown(r.AsyncPending, number64) })},
		{Title: "QUARANTINED", Right: true, Drop: 1, Cell: cli.TextCell(func(r nodeRow) string { return orUnknown(r.Quarantined, number64) })},
		{Title: "VERSION", Drop: 3, Cell: cli.TextCell(func(r nodeRow) string { return orUnknown(r.Version, func(s string) string { return s }) })},
		{Title: "REMARK", Flex: true, Wrap: true, Cell: func(r nodeRow) cli.Cell {
			var out []string
			if r.Why != "" {
				out = append(out, r.Why)
			}
			if len(r.Dead) > 0 {
				out = append(out, cli.SomeNames(r.Dead)+" down")
			}
			if len(r.StaleRings) > 0 {
				out = append(out, "rings differ: "+cli.SomeNames(r.StaleRings))
			}
			if r.ConfDiffers {
				out = append(out, "swift.conf differs")
			}
			return cli.Cell{Text: strings.Join(out, "; "), Style: cli.WarnStyle}
		}},
	}
}

func swiftNodes(a *cli.App) *cobra.Command {
	return ofMembers(a, "nodes", "Show every storage node", `Show one line per storage node in the rings, whether or not it answers. Values that
a node does not report appear as "?", or as null in JSON.`, listNodes, nodeColumns)
}

// deviceRow is one disk in the rings.
type deviceRow struct {
	Cluster  string   `json:"cluster"`
	Device   string   `json:"device"` // "sw017/sdb1"
	Node     string   `json:"node"`
	Host     string   `json:"host"`
	Region   int      `json:"region"`
	Zone     int      `json:"zone"`
	State    string   `json:"state"` // ok, read-only, unmounted, faulty, absent, silent, unknown
	Why      string   `json:"why"`
	Weight   float64  `json:"weight"`
	Replicas int      `json:"replicas"` // across all rings
	Draining bool     `json:"draining"`
	Leftover bool     `json:"leftover"` // has weight 0 but still holds data
	Size     *int64   `json:"size_bytes"`
	Used     *int64   `json:"used_bytes"`
	Percent  *float64 `json:"used_percent"`
	Expected int64    `json:"expected_bytes"` // based on its weight; 0 if unknown
	UsedAge  *float64 `json:"used_age_seconds"`
}

func deviceRows(o *swift.Overview, disks []*swift.DeviceView) []deviceRow {
	var out []deviceRow
	for _, d := range disks {
		r := deviceRow{Cluster: o.Cluster.Name, Device: d.Label(), Node: d.Node.Name, Host: d.Node.Host, Region: d.Node.Region, Zone: d.Node.Zone,
			State: string(d.State), Why: d.Why, Weight: d.Weight, Replicas: d.Parts, Draining: d.Draining, Leftover: d.Leftover(), Expected: d.Expected}
		if r.Why == "" {
			r.Why = d.Lacks()
		}
		if r.Why == "" && d.Return.IsUnsure && d.Return.IsNews(o.Now, o.ReclaimAge(swift.Object, d.Node)) {
			r.Why = ringpush.DescribeUnsureReturn(d)
		}
		for _, m := range d.In {
			if d.State == swift.DeviceOK && d.StateIn(m) != swift.Up {
				r.Why = string(m.Kind) + " server does not answer"
			}
		}
		if part, known := d.Fullness(); known {
			part *= 100
			r.Percent, r.Size, r.Used, r.UsedAge = &part, &d.Usage.Size, &d.Usage.Used, seconds(o.Now.Sub(d.UsedAt))
		}
		out = append(out, r)
	}
	return out
}

func deviceColumns(*cli.App) []cli.Column[deviceRow] {
	return []cli.Column[deviceRow]{
		{Title: "DEVICE", Cell: cli.TextCell(func(r deviceRow) string { return r.Device })},
		{Title: "ZONE", Drop: 2, Cell: cli.TextCell(func(r deviceRow) string { return fmt.Sprintf("r%dz%d", r.Region, r.Zone) })},
		{Title: "STATE", Cell: func(r deviceRow) cli.Cell {
			if s, known := upStyles[r.State]; known {
				return cli.Cell{Text: r.State, Style: s}
			}
			return cli.Cell{Text: r.State, Style: cli.BadStyle}
		}},
		{Title: "USED", Right: true, Cell: cli.TextCell(func(r deviceRow) string {
			return orUnknown(r.Percent, func(p float64) string { return fmt.Sprintf("%.1f%%", p) })
		})},
		{Title: "WEIGHT", Right: true, Cell: cli.TextCell(func(r deviceRow) string { return fmt.Sprintf("%g", r.Weight) })},
		counted("REPLICAS", func(r deviceRow) int { return r.Replicas }, nil),
		{Title: "REMARK", Flex: true, Wrap: true, Cell: func(r deviceRow) cli.Cell {
			switch {
			case r.Why != "":
				return cli.Cell{Text: r.Why, Style: cli.WarnStyle}
			case r.Percent != nil && *r.Percent >= 100*ringpush.FullLimit:
				return cli.Cell{Text: "nearly full", Style: cli.BadStyle}
			case r.Leftover:
				return cli.Cell{Text: "weight 0 but not empty yet", Style: cli.WarnStyle}
			case r.Draining:
				return cli.Cell{Text: "draining", Style: cli.DimStyle}
			}
			return cli.Cell{}
		}},
	}
}

func swiftDevices(a *cli.App) *cobra.Command {
	return ofMembers(a, "devices", "Show every disk", `Show one line per device in the rings, with what its node reports. A device that is in
the rings but not on its node is "absent"; recon does not report those.`, listDevices, deviceColumns)
}

// fileRow is one version of a file that must be the same everywhere.
type fileRow struct {
	Cluster string   `json:"cluster"`
	File    string   `json:"file"`    // account, container, object-1, swift.conf
	MD5     string   `json:"md5"`     // "" for members that lack the file, cannot read it or did not report
	State   string   `json:"state"`   // majority, other, missing, unreadable, unknown
	Version int      `json:"version"` // ring version; 0 if unknown
	Behind  int      `json:"behind"`  // versions behind, if both are known
	Ours    bool     `json:"ours"`    // the local copy is this version
	Count   int      `json:"count"`
	Members []string `json:"members"` // node addresses, or "proxy ADDRESS"
}

func fileRows(o *swift.Overview) []fileRow {
	var out []fileRow
	for i := range o.Files {
		f := &o.Files[i]
		major := f.Majority()
		for g := range f.Groups {
			group := &f.Groups[g]
			r := fileRow{Cluster: o.Cluster.Name, File: f.Name, MD5: group.MD5, State: "other", Version: group.Version, Behind: group.Behind,
				Ours: group.MD5 == f.Ours, Count: len(group.Members), Members: group.Members}
			if group == major {
				r.State = "majority"
			}
			out = append(out, r)
		}
		for _, x := range []struct {
			state   string
			members []string
		}{{"missing", f.Missing}, {"unreadable", f.Unreadable}, {"unknown", slices.Concat(f.Unknown, f.Uncompared)}} {
			if len(x.members) > 0 {
				out = append(out, fileRow{Cluster: o.Cluster.Name, File: f.Name, State: x.state, Count: len(x.members), Members: x.members})
			}
		}
	}
	return out
}

func fileColumns(*cli.App) []cli.Column[fileRow] {
	styles := map[string]kit.Style{"majority": cli.GoodStyle, "other": cli.WarnStyle, "missing": cli.BadStyle, "unreadable": cli.BadStyle, "unknown": cli.WarnStyle}
	return []cli.Column[fileRow]{
		{Title: "FILE", Cell: cli.TextCell(func(r fileRow) string { return r.File })},
		{Title: "STATE", Cell: func(r fileRow) cli.Cell { return cli.Cell{Text: r.State, Style: styles[r.State]} }},
		counted("ON", func(r fileRow) int { return r.Count }, nil),
		{Title: "VERSION", Right: true, Cell: cli.TextCell(func(r fileRow) string {
			switch {
			case r.Version == 0:
				return ""
			case r.Behind > 0:
				return fmt.Sprintf("%d, %d behind", r.Version, r.Behind)
			}
			return fmt.Sprint(r.Version)
		})},
		{Title: "OURS", Drop: 1, Cell: cli.TextCell(func(r fileRow) string { return map[bool]string{true: "ours"}[r.Ours] })},
		{Title: "MD5", Drop: 2, Cell: cli.TextCell(func(r fileRow) string { return r.MD5 })},
		{Title: "WHO", Flex: true, Cell: cli.TextCell(func(r fileRow) string {
			if r.State == "majority" {
				return ""
			}
			return cli.SomeNames(r.Members)
		})},
	}
}

func swiftFiles(a *cli.App) *cobra.Command {
	return ofCluster(a, "md5", "Compare ring files and swift.conf across all nodes and proxies", `For each file that must match everywhere, show one line per version, with the nodes and
proxies that have it. A node that lacks a ring it needs is "missing"; swift-recon counts
that as a match. A member that was not compared is "unknown": a proxy needs recon in
its pipeline, or a login to its host.`, fileRows, fileColumns)
}
