package ring

import (
	"iter"
	"slices"
)

// Move is the change to one partition's primaries.
type Move struct {
	Part int   // in the new ring
	From []int // positions among the old primaries whose replicas leave
	To   []int // positions among the new primaries that receive one
}

// Moves yields the partitions that differ between two rings. It identifies disks as Compare does,
// and new must have at least as many partitions as old.
func Moves(old, new *Ring, q Quorum) iter.Seq[Move] {
	return func(yield func(Move) bool) {
		c := &comparison{old: old, new: new, shift: new.PartPower() - old.PartPower(), disks: pairUp(old, new)}
		for part := range new.Partitions() {
			if c.still(part) {
				continue
			}

			was := numberDisks(old.Primaries(part>>c.shift), c.disks.old)
			is := numberDisks(new.Primaries(part), c.disks.new)
			m := Move{Part: part, From: findUnmatched(was, is, q), To: findUnmatched(is, was, q)}
			if len(m.From)+len(m.To) > 0 && !yield(m) {
				return
			}
		}
	}
}

func numberDisks(devices []*Device, numbers []int) (disks []int) {
	for _, d := range devices {
		disks = append(disks, numbers[d.ID])
	}
	return disks
}

// findUnmatched returns the positions of the disks that are missing from others, or hold another fragment there.
func findUnmatched(disks, others []int, q Quorum) (positions []int) {
	for i, disk := range disks {
		if j := slices.Index(others, disk); j < 0 || q.FragmentBit(i) != q.FragmentBit(j) {
			positions = append(positions, i)
		}
	}
	return positions
}

// PartitionsOn returns the partitions that have a primary among the devices.
func (r *Ring) PartitionsOn(devices Off) (parts Bits) {
	if devices.Len() == 0 {
		return nil
	}

	for _, row := range r.spec.Rows {
		for part, id := range row {
			if devices.Has(int(id)) {
				parts.Add(part)
			}
		}
	}
	return parts
}
