package swift

import (
	"slices"

	"ringside/backends/swift/ring"
)

// tally compares what the disks hold with what one ring assigns. It takes each node's answer as it
// comes, so its memory is a few bytes for each replica.
type tally struct {
	ring       ring.Named
	read, dead ring.Off

	replicas  []replica       // by slot
	fullest   []amount        // by partition, without recent writes
	elsewhere ring.Bits       // slots whose fragment is on another disk
	misplaced ring.Bits       // partitions with a copy that has yet to leave its disk
	sources   map[int][]int32 // those partitions, by the ID of that disk
	orphaned  ring.Bits       // partitions with a copy on a disk that the ring lacks
}

// replica repeats its device from the ring. A disk's partitions are scattered over the ring's rows, and
// looking there would cost a cache miss for each row.
type replica struct {
	device uint16
	held   amount
}

func newTally(r ring.Named, dead ring.Off) *tally {
	t := &tally{ring: r, read: r.NewOff(), dead: dead, sources: map[int][]int32{}, fullest: make([]amount, r.Partitions()),
		replicas: slices.Repeat([]replica{{device: ring.Nowhere}}, r.Partitions()*r.Rows())}

	var primaries []uint16
	for part := range t.fullest {
		primaries = r.Holders(part, primaries)
		for i, id := range primaries {
			t.replicas[r.Slot(part, i)].device = id
		}
	}
	return t
}

// shortOf allows for what whole replicas differ by: a failed write, or tombstones that one has reclaimed.
func (a amount) shortOf(b amount) bool {
	return a.suffixes < b.suffixes-b.suffixes/50 || a.objects < b.objects-b.objects/10
}

// addDisk takes in the copies on a device of the ring.
func (t *tally) addDisk(id int, copies []partitionCopy) {
	t.read.Add(id)
	quorum := t.ring.Quorum()

	var primaries []uint16
	for _, c := range copies {
		part := int(c.part)
		if part >= len(t.fullest) {
			continue
		}
		fullest := &t.fullest[part]
		*fullest = amount{max(fullest.suffixes, c.old.suffixes), max(fullest.objects, c.old.objects)}

		replicas := t.replicas[t.ring.Slot(part, 0):][:t.ring.Rows()]
		foreign := uint64(c.fragments)
		if index := slices.IndexFunc(replicas, func(r replica) bool { return int(r.device) == id }); index >= 0 {
			foreign &^= quorum.FragmentBit(index)
			onlyForeign := quorum.Erasure() && foreign != 0 && foreign == uint64(c.fragments)
			if !onlyForeign {
				replicas[index].held = c.all
			}
			if foreign == 0 || !quorum.Erasure() {
				continue
			}
		}

		primaries = t.ring.Holders(part, primaries)
		t.addMisplaced(id, part, foreign, primaries)
	}
}

// addMisplaced notes a copy that belongs elsewhere, unless it stands in for a dead disk: Swift keeps
// such a copy until the disk is replaced or removed.
func (t *tally) addMisplaced(id, part int, fragments uint64, primaries []uint16) {
	standsIn := slices.ContainsFunc(primaries, func(id uint16) bool { return t.dead.Has(int(id)) })
	quorum := t.ring.Quorum()
	for i, primary := range primaries {
		if t.dead.Has(int(primary)) {
			fragments &^= quorum.FragmentBit(i)
		}
	}

	for i := range primaries {
		if fragments&quorum.FragmentBit(i) != 0 {
			t.elsewhere.Add(t.ring.Slot(part, i))
			standsIn = false
		}
	}
	if !standsIn {
		t.misplaced.Add(part)
		t.sources[id] = append(t.sources[id], int32(part))
	}
}

// addOutsider takes in a disk that the ring lacks. No replicator visits it, so its copies stay for
// ever. They only show that a partition is not empty.
func (t *tally) addOutsider(copies []partitionCopy) {
	for _, c := range copies {
		part := int(c.part)
		if part < len(t.fullest) && c.old.objects > 0 {
			t.orphaned.Add(part)
		}
	}
}

// lacks reports whether a primary that was read does not have its replica.
func (t *tally) lacks(part, slot int) bool {
	onlyOutside := t.orphaned.Has(part) && t.fullest[part] == amount{}
	hasNothing := t.replicas[slot].held == amount{} && (t.misplaced.Has(part) || onlyOutside)
	return hasNothing || t.elsewhere.Has(slot) || t.replicas[slot].held.shortOf(t.fullest[part])
}

// findDepleted returns the disks that lack more than failed writes explain: a tenth of their replicas.
func (t *tally) findDepleted(among func(part int) bool) ring.Off {
	assigned, lacking := make([]int, ring.Nowhere+1), make([]int, ring.Nowhere+1)
	var primaries []uint16
	for part, fullest := range t.fullest {
		if fullest == (amount{}) || !among(part) {
			continue
		}
		primaries = t.ring.Holders(part, primaries)
		for i, id := range primaries {
			assigned[id]++
			if t.replicas[t.ring.Slot(part, i)].held.shortOf(fullest) {
				lacking[id]++
			}
		}
	}

	depleted := t.ring.NewOff()
	for id, count := range lacking {
		if t.read.Has(id) && count > max(2, assigned[id]/10) {
			depleted.Add(id)
		}
	}
	return depleted
}

// judgement is the outcome of a tally.
type judgement struct {
	absent             ring.Bits   // slots
	waiting            ring.Bits   // partitions
	count              int         // of waiting
	missing, misplaced map[int]int // partitions, by device ID
}

// judge finds the replicas that are on their way. A busy cluster always has some stray copy, so a
// partition that was seen in place stays so, unless one of its disks has lost data. What was on its
// way to a disk that cannot be read now still is.
func (t *tally) judge(before *RingPlacement) judgement {
	j := judgement{missing: map[int]int{}, misplaced: map[int]int{}}
	wasInPlace := func(part int) bool { return before.Baseline && !before.Open.Has(part) }
	depleted := t.findDepleted(wasInPlace)

	var primaries []uint16
	for part := range t.fullest {
		open := !wasInPlace(part)
		waits := open && t.misplaced.Has(part)

		primaries = t.ring.Holders(part, primaries)
		for i, primary := range primaries {
			id, slot := int(primary), t.ring.Slot(part, i)
			absent := before.Absent.Has(slot) && !t.dead.Has(id)
			if t.read.Has(id) {
				absent = (open || depleted.Has(id)) && t.lacks(part, slot)
			}
			if absent {
				j.absent.Add(slot)
				j.missing[id]++
				waits = true
			}
		}

		if waits {
			j.waiting.Add(part)
			j.count++
		}
	}

	for id, parts := range t.sources {
		for _, part := range parts {
			if j.waiting.Has(int(part)) {
				j.misplaced[id]++
			}
		}
	}
	return j
}
