package ringpush

import (
	"fmt"
	"strings"

	"ringside/backends/base/human"
	"ringside/backends/swift"
)

// PartitionCounts holds partition counts by ring.
type PartitionCounts struct {
	Total    int
	parts    []string
	erasure  []string // the erasure-coded rings
	replicas bool     // whether any ring is replicated
}

// Add counts n partitions of a ring.
func (f *PartitionCounts) Add(p *swift.PolicyView, n int) {
	if n <= 0 {
		return
	}
	f.Total += n
	f.parts = append(f.parts, fmt.Sprintf("%d of %s", n, p.Ring.Title()))
	if p.Ring.Quorum().Erasure() {
		f.erasure = append(f.erasure, p.Ring.Title())
	} else {
		f.replicas = true
	}
}

func (f *PartitionCounts) String() string { return strings.Join(f.parts, ", ") }

// DescribeWrites describes how losing primary quorum affects writes. Swift falls back to handoffs;
// only an erasure-coded policy can run out of nodes.
func (f *PartitionCounts) DescribeWrites() string {
	var out []string
	if f.replicas {
		out = append(out, "writes rely on handoffs")
	}
	if len(f.erasure) > 0 {
		out = append(out, "writes to "+strings.Join(f.erasure, ", ")+" may be refused")
	}
	return strings.Join(out, ", ")
}

// ListDown lists everything that is down: nodes, servers on reachable nodes, and disks.
func ListDown(o *swift.Overview) (out []string) {
	for _, n := range o.Nodes {
		if n.State == swift.Down {
			out = append(out, n.Label())
		}
		for _, d := range n.Dead() {
			out = append(out, d.String()+" of "+n.Label())
		}
	}
	for _, d := range o.Devices {
		if d.Node.State == swift.Up && d.State != swift.DeviceOK && d.State != swift.NotKnown {
			out = append(out, d.Label())
		}
	}
	return out
}

// NameDisks returns the labels of disks.
func NameDisks(list []*swift.DeviceView) []string {
	names := make([]string, len(list))
	for i, d := range list {
		names[i] = d.Label()
	}
	return names
}

// ListBackfilling returns the disks that have not received their data yet.
func ListBackfilling(o *swift.Overview) (out []*swift.DeviceView) {
	for _, d := range o.Devices {
		if d.Data == swift.Down {
			out = append(out, d)
		}
	}
	return out
}

// DescribeDamage returns a sentence for each disk with directories that cannot be read.
func DescribeDamage(o *swift.Overview) (texts []string) {
	for _, d := range o.Devices {
		if d.Damage != nil {
			texts = append(texts, d.Label()+" cannot read "+human.Few(d.Damage, 2)+"; that copy counts as missing")
		}
	}
	return texts
}

// IsUnknownRing reports whether b is a ring file that has never been read successfully.
func IsUnknownRing(o *swift.Overview, b swift.Broken) bool {
	name, isRing := strings.CutSuffix(b.Name, ".ring.gz")
	_, known := o.Rings.Ring(name)
	return isRing && !known
}

// DescribeUnmatched describes ring nodes that match no host, and how to mend that.
func DescribeUnmatched(nodes []*swift.NodeView) string {
	names := make([]string, len(nodes))
	for i, n := range nodes {
		names[i] = n.Name
	}
	return human.Plural(len(names), "ring node matches", "ring nodes match") + " no host: " + human.Some(names) + "; list each under ip: of its host"
}

// NameMembers maps the addresses of nodes to their labels. Proxies keep their names.
func NameMembers(o *swift.Overview, members []string) []string {
	names := make([]string, len(members))
	for i, member := range members {
		names[i] = member
		if strings.HasPrefix(member, swift.ProxyMember) {
			continue
		}
		if n, isNode := o.Node(member); isNode {
			names[i] = n.Label()
		}
	}
	return names
}
