package ringpush

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/swift"
)

// AdviseRingChange recommends an action of "swift rings" for nodes or disks.
func AdviseRingChange(action string, c fleet.Cluster, names ...string) *advice.Advice {
	var targets []fleet.Target
	for _, name := range names {
		targets = append(targets, fleet.Target{Kind: fleet.KindDevice, Scope: c.Name, Name: name, Site: c.Site, Environment: c.Environment})
	}
	return advice.Action(action, targets...)
}

// AdviseDelivery returns the command that finishes the push of our ring. It returns nil if no member
// serves that ring, or if one is known to have a newer one.
func AdviseDelivery(o *swift.Overview, ringName string) *advice.Advice {
	ours, isRing := o.Rings.Ring(ringName)
	i := slices.IndexFunc(o.Files, func(a swift.Agreement) bool { return a.Name == ringName })
	if !isRing || i < 0 || o.Cluster.NodesBy == "port" {
		return nil
	}

	file := o.Files[i]
	if !file.IsOursServed() || slices.ContainsFunc(file.Groups, func(g swift.Group) bool { return g.Version > ours.Version() }) {
		return nil
	}

	for _, member := range file.ListWithoutOurs() { // one name delivers to all
		name := o.HostOfMember(member)
		if name == "" {
			continue
		}
		if n, isNode := o.Node(name); isNode && o.HasSpareDisk(n) { // the node's name would add that disk
			name = n.Devices[0].Label()
		}
		return AdviseRingChange("rings.add", o.Cluster, name)
	}
	return nil
}

// relievedShare is the part of its replicas that a full disk is advised to keep.
const relievedShare = 0.75

// AdviseRelief returns the command that lowers the weight of full disks, or nil if no one weight suits them.
func AdviseRelief(o *swift.Overview, disks ...*swift.DeviceView) *advice.Advice {
	differs := func(d *swift.DeviceView) bool { return d.Weight != disks[0].Weight }
	if o.Cluster.NodesBy == "port" || 2*len(disks) > len(o.Devices) || slices.ContainsFunc(disks, differs) {
		return nil
	}

	weight := 0.0
	for _, d := range disks {
		weight = max(weight, relievedShare*findCarriedWeight(o, d))
	}
	weight = RoundWeight(weight)
	if weight == 0 {
		return nil
	}
	return AdviseRingChange("rings.drain", o.Cluster, NameDisks(disks)...).With("weight", strconv.FormatFloat(weight, 'f', -1, 64))
}

// findCarriedWeight returns a disk's weight, or less if it has less than its share of replicas. Objects count before databases.
func findCarriedWeight(o *swift.Overview, d *swift.DeviceView) float64 {
	weights := map[swift.Kind]float64{}
	for _, m := range d.In {
		if v, known := o.Policy(m.Ring); known {
			carried := v.Ring.Weight() * float64(m.Parts) / float64(v.Ring.Slots())
			weights[m.Kind] = max(weights[m.Kind], min(m.Weight, carried))
		}
	}
	return cmp.Or(weights[swift.Object], weights[swift.Container], weights[swift.Account])
}

// RoundWeight keeps decimals only where weights are small, such as terabytes.
func RoundWeight(w float64) float64 {
	if w >= 20 {
		return math.Round(w)
	}
	return math.Round(100*w) / 100
}
