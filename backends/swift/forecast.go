package swift

import (
	"cmp"
	"slices"

	"ringside/backends/swift/ring"
)

// Fill is the part of a disk that is in use now, and under other rings.
type Fill struct {
	Disk          *DeviceView
	Before, After float64
}

// Forecast is where the data ends up under other rings.
type Forecast struct {
	Moved float64 // bytes that disks gain
	Fills []Fill  // of the rings' disks that report their size; the fullest afterwards comes first
}

// Forecast takes the replicas of a ring to be of one size. l.After must have the rings' new disks.
func (l *Outlook) Forecast(rings []ring.Named) (f Forecast) {
	gained := map[string]float64{}
	for _, next := range rings {
		v, _ := l.Now.Policy(next.Name)
		size := estimateReplicaSize(v)
		split := float64(next.Partitions()) / float64(v.Ring.Partitions())

		replicas := map[string]float64{}
		for _, d := range v.Ring.Devices() {
			replicas[l.Now.diskID(d)] -= float64(v.Ring.Parts(d.ID))
		}
		for _, d := range next.Devices() {
			replicas[l.Now.diskID(d)] += float64(next.Parts(d.ID)) / split
		}
		for id, count := range replicas {
			gained[id] += count * size
			f.Moved += max(0, count*size)
		}
	}

	for _, d := range slices.Concat(l.After.Devices, l.Now.Devices) {
		change, concerned := gained[d.ID()]
		if now, known := d.Fullness(); known && concerned {
			f.Fills = append(f.Fills, Fill{Disk: d, Before: now, After: max(0, now+change/float64(d.Usage.Size))})
			delete(gained, d.ID())
		}
	}
	slices.SortStableFunc(f.Fills, func(a, b Fill) int { return cmp.Compare(b.After, a.After) })
	return f
}

// estimateReplicaSize returns bytes. Recon only knows disks, so their rings share them by replicas,
// and databases count as nothing beside objects.
func estimateReplicaSize(v *PolicyView) float64 {
	bytes, replicas := 0.0, 0
	for _, device := range v.Ring.Devices() {
		d, own := v.At[device.ID], v.Ring.Parts(device.ID)
		if _, known := d.Fullness(); !known || own == 0 {
			continue
		}

		objects := 0
		for _, m := range d.In {
			if m.Kind == Object {
				objects += m.Parts
			}
		}
		if v.Ring.Kind == Object || objects == 0 {
			bytes += float64(d.Usage.Used) * float64(own) / float64(cmp.Or(objects, d.Parts))
		}
		replicas += own
	}
	return bytes / float64(max(1, replicas))
}
