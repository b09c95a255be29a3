package ring

import (
	"slices"
	"time"
)

// Hints describes what to expect from a builder's next rebalance.
type Hints struct {
	MinPartHours int
	Wait         time.Duration // time until recently moved partitions may move again
	LastMoves    time.Time     // zero if never
	Movable      int           // partitions that may move now
	Away         int           // replicas in excess of their device's share; at least this many would move
	Balance      float64       // with the current weights
	Dispersion   float64       // with the current assignments
	Overload     float64       // 0.1 means 10%
	Pending      []Pending     // devices that differ between the builder and the ring file
	Behind       int           // how many versions the ring file is behind the builder; negative if ahead
	Obsolete     bool          // the ring file differs from what the builder would write
}

// Pending is a device change that is in the builder but not yet in the ring file.
type Pending struct {
	Device *Device // from the builder, or from the ring if removed
	Change Change
	Was    float64 // weight in the ring file
	Weight float64 // weight in the builder
}

// Hints compares the builder with r, the ring in use, which may be nil. A builder that was
// never rebalanced has no balance or dispersion.
func (b *Builder) Hints(r *Ring, now time.Time) Hints {
	h := Hints{MinPartHours: b.MinPartHours, LastMoves: b.LastMoves, Overload: b.Overload, Wait: b.Wait(now), Movable: b.movable(now)}
	if b.ring != nil {
		h.Balance, h.Dispersion = b.ring.Balance(), b.ring.dispersion(b.Replicas)
		perWeight := float64(b.ring.slots) / b.ring.Weight()
		for id, d := range b.Devices {
			if d != nil {
				h.Away += max(0, b.ring.parts[id]-int(d.Weight*perWeight+1))
			}
		}
	}
	if r == nil {
		return h
	}
	h.Behind = b.Version - r.Version()
	h.Pending = b.pending(r)
	h.Obsolete = b.ring == nil || h.Behind != 0 || len(h.Pending) > 0 || !sameRows(b.ring, r)
	return h
}

// Wait returns the time until recently moved partitions may move again, or 0 if they already
// can. swift-ring-builder shows it as "remaining".
func (b *Builder) Wait(now time.Time) time.Duration {
	if b.LastMoves.IsZero() {
		return 0
	}
	elapsed := now.Sub(b.LastMoves).Truncate(time.Second)
	return max(0, time.Duration(b.MinPartHours)*time.Hour-elapsed)
}

// movable counts the partitions that last moved at least min_part_hours ago.
func (b *Builder) movable(now time.Time) int {
	hours := 0
	if !b.LastMoves.IsZero() {
		hours = max(0, int(now.Sub(b.LastMoves)/time.Hour))
	} else {
		hours = 255 // Swift counts from 1970
	}
	n := 0
	for _, since := range b.sinceMove {
		if min(int(since)+hours, 255) >= b.MinPartHours {
			n++
		}
	}
	return n
}

func (b *Builder) pending(r *Ring) []Pending {
	var out []Pending
	for id := range max(len(b.Devices), len(r.spec.Devices)) {
		var mine *Device
		if id < len(b.Devices) {
			mine = b.Devices[id]
		}
		switch its := r.Device(id); {
		case mine == nil && its == nil:
		case mine == nil, its != nil && slices.Contains(b.Removing, id):
			out = append(out, Pending{its, Removed, its.Weight, 0})
		case its == nil:
			out = append(out, Pending{mine, Added, 0, mine.Weight})
		case mine.Weight != its.Weight:
			out = append(out, Pending{mine, Reweighted, its.Weight, mine.Weight})
		case *mine != *its:
			out = append(out, Pending{mine, Readdressed, its.Weight, mine.Weight})
		}
	}
	return out
}

func sameRows(a, b *Ring) bool {
	return slices.EqualFunc(a.spec.Rows, b.spec.Rows, func(x, y []uint16) bool { return slices.Equal(x, y) })
}
