package swift

import (
	"cmp"
	"math"
	"slices"

	"ringside/backends/swift/ring"
)

// Fill is the part of a disk that is in use now, and under other rings.
type Fill struct {
	Disk          *DeviceView
	Before, After float64
	AtMost        bool // After is an upper bound, since the disk's object rings change unequally
}

// Forecast is where the data ends up under other rings.
type Forecast struct {
	Moved float64 // bytes
	Fills []Fill  // of the rings' disks that report their size; the fullest afterwards comes first
}

// evenChange is the part of a disk by which rounding alone lets the bound exceed the estimate.
const evenChange = 0.02

// replicaSizes has the bytes of one replica, by ring.
type replicaSizes map[string]float64

// Forecast takes the replicas of a ring to be of one size. Recon does not say how the object rings share a
// disk, so where that matters, the worst share counts. l.After must have the rings' new disks.
func (l *Outlook) Forecast(rings []ring.Named) (f Forecast) {
	likely := l.Now.estimateReplicaSizes(nil)
	var extremes []replicaSizes
	for _, v := range l.Now.Policies {
		if size, isShared := findLargestReplica(v); isShared {
			extremes = append(extremes, l.Now.estimateReplicaSizes(replicaSizes{v.Ring.Name: size}))
		}
	}

	gained := map[string][]float64{} // replicas, by disk ID and in the order of rings
	for i, next := range rings {
		v, _ := l.Now.Policy(next.Name)
		split := float64(next.Partitions()) / float64(v.Ring.Partitions())
		count := func(d *ring.Device, replicas float64) {
			id := l.Now.diskID(d)
			if gained[id] == nil {
				gained[id] = make([]float64, len(rings))
			}
			gained[id][i] += replicas
		}

		for _, d := range v.Ring.Devices() {
			count(d, -float64(v.Ring.Parts(d.ID)))
		}
		for _, d := range next.Devices() {
			count(d, float64(next.Parts(d.ID))/split)
		}
		for m := range ring.Moves(v.Ring.Ring, next.Ring, v.Ring.Quorum()) {
			f.Moved += float64(len(m.To)) * likely[next.Name] / split
		}
	}

	for _, d := range slices.Concat(l.After.Devices, l.Now.Devices) {
		now, known := d.Fullness()
		if !known || gained[d.ID()] == nil {
			continue
		}
		fillWith := func(sizes replicaSizes) float64 {
			bytes := 0.0
			for i, replicas := range gained[d.ID()] {
				bytes += replicas * sizes[rings[i].Name]
			}
			return max(0, now+bytes/float64(d.Usage.Size))
		}

		fill := Fill{Disk: d, Before: now, After: fillWith(likely)}
		bound := fill.After
		for _, sizes := range extremes {
			bound = max(bound, fillWith(sizes))
		}
		if bound > fill.After+evenChange {
			fill.After, fill.AtMost = bound, true
		}
		f.Fills = append(f.Fills, fill)
		delete(gained, d.ID())
	}
	slices.SortStableFunc(f.Fills, func(a, b Fill) int { return cmp.Compare(b.After, a.After) })
	return f
}

// findLargestReplica returns the size of an object ring's replicas if the other rings on its disks are empty.
// Each group of disks with the same rings sets a limit.
func findLargestReplica(v *PolicyView) (size float64, isShared bool) {
	if v.Ring.Kind != Object {
		return 0, false
	}

	bytes, replicas := map[string]float64{}, map[string]float64{}
	for id, d := range v.At {
		if d == nil || v.Ring.Parts(id) == 0 {
			continue
		}
		if _, known := d.Fullness(); !known {
			continue
		}

		others := ""
		for _, m := range d.In {
			if m.Kind == Object && m.Parts > 0 && m.Ring != v.Ring.Name {
				others += " " + m.Ring
				isShared = true
			}
		}
		bytes[others] += float64(d.Usage.Used)
		replicas[others] += float64(v.Ring.Parts(id))
	}

	size = math.Inf(1)
	for group := range bytes {
		size = min(size, bytes[group]/replicas[group])
	}
	return size, isShared
}

// estimateReplicaSizes completes the assumed sizes with those of the other rings.
func (o *Overview) estimateReplicaSizes(assumed replicaSizes) replicaSizes {
	sizes := replicaSizes{}
	for _, v := range o.Policies {
		size, isAssumed := assumed[v.Ring.Name]
		if !isAssumed {
			size = estimateReplicaSize(v, assumed)
		}
		sizes[v.Ring.Name] = size
	}
	return sizes
}

// estimateReplicaSize lets the rings without an assumed size share the rest of each disk by replicas.
// Databases count as nothing beside objects.
func estimateReplicaSize(v *PolicyView, assumed replicaSizes) float64 {
	bytes, replicas := 0.0, 0
	for _, device := range v.Ring.Devices() {
		d, own := v.At[device.ID], v.Ring.Parts(device.ID)
		if _, known := d.Fullness(); !known || own == 0 {
			continue
		}

		rest, objects, hasObjects := float64(d.Usage.Used), 0, false
		for _, m := range d.In {
			hasObjects = hasObjects || m.Kind == Object && m.Parts > 0
			if size, isAssumed := assumed[m.Ring]; isAssumed {
				rest -= size * float64(m.Parts)
			} else if m.Kind == Object {
				objects += m.Parts
			}
		}
		if v.Ring.Kind == Object || !hasObjects {
			bytes += rest * float64(own) / float64(cmp.Or(objects, d.Parts))
		}
		replicas += own
	}
	return max(0, bytes) / float64(max(1, replicas))
}
