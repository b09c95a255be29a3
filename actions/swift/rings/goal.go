package rings

import (
	"maps"
	"math"
	"slices"
	"strconv"

	"ringside/actions"
	"ringside/backends/swift"
	"ringside/backends/swift/ring"
)

// goal is what the rings should become. The next round follows from it and the present rings alone.
type goal struct {
	Action string                   `json:"action"`
	Disks  map[string][]ring.Device `json:"disks"` // by ring; with their full weight
	Step   float64                  `json:"step"`  // in percent of that weight

	Until    *float64 `json:"until,omitempty"`    // the weight at which a drain stops, and leaves its disks in the rings
	Overload float64  `json:"overload,omitempty"` // in percent: the least that the builders get

	// Replaced are the dead disks that leave in the first round of a drain or a replacement, by ring.
	Replaced map[string][]ring.Device `json:"replaced,omitempty"`

	Full []string `json:"full,omitempty"` // the IDs of the disks that were full when it was planned

	crowded []string // see withCrowded
}

// newGoal returns one without disks.
func newGoal(action string, args actions.Args) goal {
	g := goal{Action: action}
	g.Step, _ = strconv.ParseFloat(args["step"], 64) // remove has none
	g.Overload, _ = strconv.ParseFloat(args["overload"], 64)
	if weight, err := strconv.ParseFloat(args["weight"], 64); err == nil && action == Drain {
		g.Until = &weight
	}
	return g
}

func (g *goal) chooseLeaving(o *swift.Overview, names []string) error {
	for _, name := range names {
		if !slices.ContainsFunc(o.Devices, func(d *swift.DeviceView) bool { return o.NamesDisk([]string{name}, d.ID()) }) {
			return usagef("the rings of %s have no node or disk %q", o.Cluster.Name, name)
		}
	}

	*g = g.withLeaving(o, keepDisks(o.Devices, func(d *swift.DeviceView) bool { return o.NamesDisk(names, d.ID()) }))
	return nil
}

// withLeaving sets the disks of a drain or a removal. Beside working ones, a drain gives the dead ones up.
func (g goal) withLeaving(o *swift.Overview, disks []*swift.DeviceView) goal {
	g.Disks = collectDevices(o.Policies, disks)
	g.Full = listFull(o)
	g.Replaced = nil
	if dead := keepDisks(disks, isDead); g.Action == Drain && len(dead) > 0 && len(dead) < len(disks) {
		g.Replaced = collectDevices(o.Policies, dead)
	}
	return g
}

// inPlaceOf turns an addition into the replacement of a removal's disks.
func (g goal) inPlaceOf(removal goal) goal {
	g.Replaced = removal.Disks
	g.Step = 100 // with less weight, the builder would crowd the dead disks' replicas onto the old ones

	g.Disks = maps.Clone(g.Disks)
	for name := range g.Replaced {
		if g.Disks[name] == nil {
			g.Disks[name] = []ring.Device{}
		}
	}
	return g
}

func keepDisks(disks []*swift.DeviceView, keep func(*swift.DeviceView) bool) (kept []*swift.DeviceView) {
	for _, d := range disks {
		if keep(d) {
			kept = append(kept, d)
		}
	}
	return kept
}

func collectDevices(rings []*swift.PolicyView, chosen []*swift.DeviceView) map[string][]ring.Device {
	disks := map[string][]ring.Device{}
	for _, v := range rings {
		for id, d := range v.At {
			if d != nil && slices.Contains(chosen, d) {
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

// givenUp returns the part of the goal that removes disks without draining them.
func (g goal) givenUp() goal {
	if g.Action == Remove {
		return g
	}
	return goal{Action: Remove, Disks: g.Replaced}
}

// endsInRemoval reports whether the goal's own disks leave the rings.
func (g goal) endsInRemoval() bool { return g.Action != Add && g.Until == nil }

// leavingNext returns the part of the goal whose disks are the next to leave the rings.
func (g goal) leavingNext(o *swift.Overview) goal {
	if g.endsInRemoval() && !g.removesAtOnce(o) {
		return g
	}
	return g.givenUp()
}

func (g goal) hasDisksIn(o *swift.Overview) bool {
	return slices.ContainsFunc(o.Policies, func(v *swift.PolicyView) bool { return g.findDevices(v.Ring) != nil })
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

// takesOut reports whether all disks of a node are given up.
func (g goal) takesOut(n *swift.NodeView) bool {
	stays := func(d *swift.DeviceView) bool {
		return !slices.ContainsFunc(g.givenUp().Disks[d.In[0].Ring], func(x ring.Device) bool { return diskID(x) == d.ID() })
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
		} else if d != nil {
			weights[d.ID] = min(d.Weight, g.lowestWeight())
		}
	}
	for _, d := range g.givenUp().findDevices(r) {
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
	return min(now, max(g.lowestWeight(), (math.Round(100*now)-step)/100))
}

func (g goal) lowestWeight() float64 {
	if g.Until == nil {
		return 0
	}
	return *g.Until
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

	share := weight / r.Weight() * float64(r.Slots())
	switch {
	case g.Action == Add:
		return max(0, int(nearlyFilled*share)-parts)
	case g.Until != nil:
		return max(0, parts-int(math.Ceil(share/nearlyFilled)))
	}
	return parts
}

func (g goal) needsRebalance(v *swift.PolicyView) bool {
	if g.Action == Remove {
		return false
	}
	return g.listEdits(v.Ring) != nil || g.countOwed(v.Ring) > 0 || slices.Contains(g.crowded, v.Ring.Name)
}

// removesNext reports whether the next round removes disks. That of a drain is its last.
func (g goal) removesNext(o *swift.Overview) bool {
	leaving := g.leavingNext(o)
	return !slices.ContainsFunc(o.Policies, leaving.needsRebalance) && leaving.hasDisksIn(o)
}

// removesAtOnce reports whether that round waits for nothing: an earlier move may be waiting for these very disks.
func (g goal) removesAtOnce(o *swift.Overview) bool { return g.givenUp().hasDisksIn(o) }

func (g goal) isReached(o *swift.Overview) bool {
	return !slices.ContainsFunc(o.Policies, g.needsRebalance) && !g.removesNext(o)
}
