package ring

import "math"

// Disk is the size and usage of a device's file system, in bytes.
type Disk struct{ Size, Used int64 }

// Capacity is how much data a ring can hold. Data means what clients store: raw bytes
// divided by the replica count or erasure code overhead.
type Capacity struct {
	Raw, Used      int64   // raw bytes on the known disks
	Known, Unknown int     // devices with replicas or weight, of known and unknown size
	Usable         int64   // data that fits before any disk is full, if disks are empty and unshared
	Free           int64   // additional data that fits before any disk is full
	First          *Device // the disk that will fill up first; nil if unknown
	Balanced       int64   // what Usable would be if replicas were placed exactly by weight
	PerHost        int64   // capacity gained from one more average host, after rebalancing
}

// Capacity computes the ring's capacity from each device's disk and share of the replicas. A
// disk counts as full at the given fraction of its size, such as 0.9. Unknown disks are
// ignored, which makes Usable and Free upper bounds.
//
// PerHost considers only weight. A new host adds less if there are too few zones for
// replicas to move to it.
func (r *Ring) Capacity(q Quorum, full float64, disk func(*Device) (Disk, bool)) Capacity {
	overhead := q.Overhead(r.Replicas())
	weight, hosts := r.Weight(), 0
	for _, h := range r.hosts {
		if h.Weight > 0 {
			hosts++
		}
	}
	c := Capacity{}
	usable, free, perWeight := math.Inf(1), math.Inf(1), math.Inf(1)
	for id, d := range r.spec.Devices {
		if d == nil || r.parts[id] == 0 && d.Weight == 0 {
			continue
		}
		x, known := disk(d)
		if !known || x.Size <= 0 {
			c.Unknown++
			continue
		}
		c.Known++
		c.Raw += x.Size
		c.Used += x.Used
		room := float64(x.Size) * full
		if d.Weight > 0 {
			perWeight = min(perWeight, room/d.Weight)
		}
		if r.parts[id] == 0 {
			continue
		}
		share := float64(r.parts[id]) / float64(r.slots) * overhead // bytes on this disk per byte of data
		usable = min(usable, room/share)
		if left := max(0, room-float64(x.Used)) / share; left < free {
			free, c.First = left, d
		}
	}
	c.Usable, c.Free, c.Balanced = whole(usable), whole(free), whole(perWeight*weight/overhead)
	if hosts > 0 {
		c.PerHost = whole(perWeight * weight / float64(hosts) / overhead)
	}
	return c
}

// whole converts x to a byte count, or 0 if it is not finite.
func whole(x float64) int64 {
	if !(x < math.MaxInt64/2) {
		return 0
	}
	return int64(x)
}

// MoveBytes estimates how many bytes a change moves, using the mean replica size on each
// source disk. The unknown result counts the replicas on disks of unknown size.
func (d *Diff) MoveBytes(disk func(*Device) (Disk, bool)) (bytes int64, unknown int) {
	for _, x := range d.Devices {
		if x.Out == 0 {
			continue
		}
		if u, known := disk(x.Old); known && x.OldParts > 0 {
			bytes += int64(float64(u.Used) / float64(x.OldParts) * float64(x.Out))
		} else {
			unknown += x.Out
		}
	}
	return bytes, unknown
}
