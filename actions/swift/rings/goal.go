package rings

import (
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"

	"ringside/backends/swift"
	"ringside/backends/swift/ring"
)

// goal is what the rings should become. The next round follows from it and the present rings alone.
type goal struct {
	Action string                   `json:"action"`
	Disks  map[string][]ring.Device `json:"disks"` // by ring; with their full weight
	Step   float64                  `json:"step"`  // in percent of that weight
}

func chooseLeaving(o *swift.Overview, names []string) (map[string][]ring.Device, error) {
	for _, name := range names {
		if !slices.ContainsFunc(o.Devices, func(d *swift.DeviceView) bool { return o.NamesDisk([]string{name}, d.ID()) }) {
			return nil, usagef("the rings of %s have no node or disk %q", o.Cluster.Name, name)
		}
	}

	disks := map[string][]ring.Device{}
	for _, v := range o.Policies {
		for id, d := range v.At {
			if d != nil && o.NamesDisk(names, d.ID()) {
				disks[v.Ring.Name] = append(disks[v.Ring.Name], *v.Ring.Device(id))
			}
		}
	}
	return disks, nil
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
		return !slices.ContainsFunc(g.Disks[d.In[0].Ring], func(x ring.Device) bool { return x.Name == d.Name && ring.Canonical(x.IP) == n.Name })
	}
	return g.Action != Add && !slices.ContainsFunc(n.Devices, stays)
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
			weights[d.ID] = 0
		}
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

// listEdits returns the builder's commands for the next step of weight.
func (g goal) listEdits(r ring.Named) (commands [][]string) {
	var added, weighted []string
	for _, wanted := range g.Disks[r.Name] {
		switch d := r.FindDisk(wanted.IP, wanted.Name); {
		case d == nil && g.Action == Add:
			added = append(added, formatDevice(wanted), formatWeight(g.stepWeight(0, wanted.Weight)))
		case d != nil && g.stepWeight(d.Weight, wanted.Weight) != d.Weight:
			weighted = append(weighted, fmt.Sprint("d", d.ID), formatWeight(g.stepWeight(d.Weight, wanted.Weight)))
		}
	}

	if weighted != nil {
		commands = append(commands, append([]string{"set_weight"}, weighted...))
	}
	if added != nil {
		commands = append(commands, append([]string{"add"}, added...))
	}
	return commands
}

func formatWeight(w float64) string { return strconv.FormatFloat(w, 'f', -1, 64) }

func formatDevice(d ring.Device) string {
	return fmt.Sprintf("r%dz%d-%sR%s/%s", d.Region, d.Zone,
		net.JoinHostPort(d.IP, strconv.Itoa(d.Port)), net.JoinHostPort(d.ReplicationIP, strconv.Itoa(d.ReplicationPort)), d.Name)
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

// removesNext reports whether only the removal of the disks is left.
func (g goal) removesNext(o *swift.Overview) bool {
	return g.Action != Add && !slices.ContainsFunc(o.Policies, g.needsRebalance) && g.listDisks(o) != nil
}

func (g goal) isReached(o *swift.Overview) bool {
	return !slices.ContainsFunc(o.Policies, g.needsRebalance) && !g.removesNext(o)
}

// frozenHours is more than a builder can count, so it moves only the replicas of removed disks.
const frozenHours = "256"

// listCommands returns all of the builder's commands for a ring's next round, or nil.
func (g goal) listCommands(o *swift.Overview, v *swift.PolicyView) [][]string {
	rebalance := []string{"rebalance", "--force"} // saves a small change too; min_part_hours still holds
	if format := v.Ring.File().Format; format > 1 {
		rebalance = append(rebalance, "--format-version", strconv.Itoa(format))
	}
	if g.needsRebalance(v) {
		return append(g.listEdits(v.Ring), rebalance)
	}

	leaving := g.findDevices(v.Ring)
	if leaving == nil || !g.removesNext(o) {
		return nil
	}
	remove := []string{"remove", "--yes"}
	for _, d := range leaving {
		remove = append(remove, fmt.Sprint("d", d.ID))
	}
	return [][]string{remove, {"set_min_part_hours", frozenHours}, rebalance, {"set_min_part_hours", strconv.Itoa(v.Builder.MinPartHours)}}
}
