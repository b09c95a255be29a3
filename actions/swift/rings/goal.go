package rings

import (
	"maps"
	"math"
	"slices"

	"ringside/backends/swift"
	"ringside/backends/swift/ring"
)

// goal is what the rings should become. The next round follows from it and the present rings alone.
type goal struct {
	Action string                   `json:"action"`
	Disks  map[string][]ring.Device `json:"disks"` // by ring; with their full weight
	Step   float64                  `json:"step"`  // in percent of that weight

	// Replaced are the dead disks that an addition removes in its first round, by ring.
	Replaced map[string][]ring.Device `json:"replaced,omitempty"`
}

func chooseLeaving(o *swift.Overview, names []string) (map[string][]ring.Device, error) {
	for _, name := range names {
		if !slices.ContainsFunc(o.Devices, func(d *swift.DeviceView) bool { return o.NamesDisk([]string{name}, d.ID()) }) {
			return nil, usagef("the rings of %s have no node or disk %q", o.Cluster.Name, name)
		}
	}

	return collectDevices(o.Policies, func(d *swift.DeviceView) bool { return o.NamesDisk(names, d.ID()) }), nil
}

func collectDevices(rings []*swift.PolicyView, chosen func(*swift.DeviceView) bool) map[string][]ring.Device {
	disks := map[string][]ring.Device{}
	for _, v := range rings {
		for id, d := range v.At {
			if d != nil && chosen(d) {
				disks[v.Ring.Name] = append(disks[v.Ring.Name], *v.Ring.Device(id))
			}
		}
	}
	return disks
}

// keepPresent returns the goal without the disks that are not in its rings, and their labels.
func (g goal) keepPresent(o *swift.Overview) (_ goal, gone []string) {
	g.Disks = maps.Clone(g.Disks)
	for _, v := range g.listRings(o) {
		present := []ring.Device{} // not nil: the ring's data must still arrive
		for _, d := range g.Disks[v.Ring.Name] {
			if v.Ring.FindDisk(d.IP, d.Name) != nil {
				present = append(present, d)
			} else if label := o.LabelDisk(diskID(d)); !slices.Contains(gone, label) {
				gone = append(gone, label)
			}
		}
		g.Disks[v.Ring.Name] = present
	}
	return g, gone
}

func diskID(d ring.Device) string { return ring.Canonical(d.IP) + "/" + d.Name }

// leaving returns the part of the goal that takes disks out.
func (g goal) leaving() goal {
	if g.Action == Add {
		return goal{Action: Remove, Disks: g.Replaced}
	}
	return g
}

// listRings returns the rings that change.
func (g goal) listRings(o *swift.Overview) []*swift.PolicyView {
	return slices.DeleteFunc(slices.Clone(o.Policies), func(v *swift.PolicyView) bool { return g.Disks[v.Ring.Name] == nil })
}

// listDisks returns the goal's disks that are in its rings.
func (g goal) listDisks(o *swift.Overview) (disks []*swift.DeviceView) {
	for _, v := range o.Policies {
		for _, d := range g.findDevices(v.Ring) {
			if !slices.Contains(disks, v.At[d.ID]) {
				disks = append(disks, v.At[d.ID])
			}
		}
	}
	return disks
}

func (g goal) findDevices(r ring.Named) (devices []*ring.Device) {
	for _, wanted := range g.Disks[r.Name] {
		if d := r.FindDisk(wanted.IP, wanted.Name); d != nil {
			devices = append(devices, d)
		}
	}
	return devices
}

// takesOut reports whether all disks of a node leave.
func (g goal) takesOut(n *swift.NodeView) bool {
	stays := func(d *swift.DeviceView) bool {
		return !slices.ContainsFunc(g.leaving().Disks[d.In[0].Ring], func(x ring.Device) bool { return diskID(x) == d.ID() })
	}
	return !slices.ContainsFunc(n.Devices, stays)
}

// finalWeights returns them by device ID.
func (g goal) finalWeights(r ring.Named) map[int]float64 {
	weights := map[int]float64{}
	for _, d := range r.Devices() {
		weights[d.ID] = d.Weight
	}
	for _, wanted := range g.Disks[r.Name] {
		if d := r.FindDisk(wanted.IP, wanted.Name); d != nil && g.Action == Add {
			weights[d.ID] = max(d.Weight, wanted.Weight)
		}
	}
	for _, d := range g.leaving().findDevices(r) {
		weights[d.ID] = 0
	}
	return weights
}

// stepWeight returns a disk's weight in the next round. It counts in hundredths, as the builder prints them.
func (g goal) stepWeight(now, full float64) float64 {
	step := math.Ceil(max(full, now) * g.Step)
	if g.Action == Add {
		return max(now, min(full, (math.Round(100*now)+step)/100))
	}
	return max(0, (math.Round(100*now)-step)/100)
}

// nearlyFilled is the part of their share at which new disks count as added. A builder hardly ever stands still.
const nearlyFilled = 0.95

// countOwed returns how many replicas the disks have yet to gain or lose at their present weights.
func (g goal) countOwed(r ring.Named) int {
	parts, weight := 0, 0.0
	for _, d := range g.findDevices(r) {
		parts += r.Parts(d.ID)
		weight += d.Weight
	}

	if g.Action == Add {
		return max(0, int(nearlyFilled*weight/r.Weight()*float64(r.Slots()))-parts)
	}
	return parts
}

func (g goal) needsRebalance(v *swift.PolicyView) bool {
	return g.Action != Remove && (g.listEdits(v.Ring) != nil || g.countOwed(v.Ring) > 0)
}

// removesNext reports whether the next round removes disks. That of a drain is its last.
func (g goal) removesNext(o *swift.Overview) bool {
	leaving := g.leaving()
	return !slices.ContainsFunc(o.Policies, leaving.needsRebalance) && leaving.listDisks(o) != nil
}

// removesAtOnce reports whether that round waits for nothing: an earlier move may be waiting for these very disks.
func (g goal) removesAtOnce(o *swift.Overview) bool { return g.Action != Drain && g.removesNext(o) }

func (g goal) isReached(o *swift.Overview) bool {
	return !slices.ContainsFunc(o.Policies, g.needsRebalance) && !g.removesNext(o)
}
