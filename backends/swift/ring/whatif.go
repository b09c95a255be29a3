package ring

import "slices"

// Counts describes the effect on a ring's partitions when some devices are down. The counts
// are nested: Unreadable is a subset of BelowQuorum, which is a subset of Degraded.
type Counts struct {
	Partitions  int // total in the ring
	Degraded    int // at least one primary is down
	BelowQuorum int // writes need handoffs; erasure-coded writes may be refused
	Unreadable  int // no replica is up, or too few distinct fragments
	ReplicasOff int // replicas on devices that are down
}

// Partition verdicts, packed so that one word can count up to 2^21-1 of each.
const (
	degraded    uint64 = 1
	belowQuorum uint64 = 1 << 21
	unreadable  uint64 = 1 << 42
	verdictMask uint64 = 1<<21 - 1

	maxRun = 1 << 20 // maximum partitions counted in one word
)

func (c *Counts) add(word uint64, sign int) {
	c.Degraded += sign * int(word&verdictMask)
	c.BelowQuorum += sign * int(word>>21&verdictMask)
	c.Unreadable += sign * int(word>>42)
}

// verdict evaluates a partition that has n primaries. off is the number of primaries down,
// and fragmentsOn is the number of distinct fragments up. Copies of a fragment count once.
func (q Quorum) verdict(n, off, fragmentsOn int) (word uint64) {
	if off > 0 {
		word |= degraded
	}
	if n-off < q.Write(n) {
		word |= belowQuorum
	}
	if fragmentsOn < q.Read() {
		word |= unreadable
	}
	return word
}

// WhatIf counts the partitions affected when the devices in off are down. It does not
// allocate and is fast enough to call on every key press: half a millisecond for 2^18
// partitions with 3 replicas.
//
// The caller decides how to treat devices in an unknown state. Counting them as up gives a
// lower bound; counting them as down gives an upper bound.
func (r *Ring) WhatIf(off Off, q Quorum) Counts {
	var table [maxDevices]uint8
	c := Counts{Partitions: r.Partitions()}
	for id, parts := range r.parts {
		if off.Has(id) {
			table[id] = 1
			c.ReplicasOff += parts
		}
	}
	rows := r.spec.Rows
	short := len(rows[len(rows)-1])
	for lo := 0; lo < c.Partitions; {
		hi := min(lo+maxRun, c.Partitions)
		n := len(rows)
		if lo < short {
			hi = min(hi, short)
		} else {
			n--
		}
		c.add(judge(rows[:n], lo, hi, &table, q), 1)
		lo = hi
	}
	for _, p := range r.weakened {
		c.add(r.judgeRows(p, &table, q), -1)
		c.add(r.Part(p, off, q).word, 1)
	}
	return c
}

// judge sums the verdicts of the partitions in [lo, hi), which must be present in every row.
func judge(rows [][]uint16, lo, hi int, off *[maxDevices]uint8, q Quorum) (word uint64) {
	if q.copies > 1 {
		return judgeCopies(rows, lo, hi, off, q)
	}
	var verdicts [256]uint64 // indexed by the number of replicas down
	for k := range len(rows) + 1 {
		verdicts[k] = q.verdict(len(rows), k, len(rows)-k)
	}
	if len(rows) == 3 { // fast path for the common case
		a, b, c := rows[0][lo:hi], rows[1][lo:hi], rows[2][lo:hi]
		b, c = b[:len(a)], c[:len(a)]
		for i, id := range a {
			word += verdicts[off[id]+off[b[i]]+off[c[i]]]
		}
		return word
	}
	var block [4096]uint8
	for ; lo < hi; lo += len(block) {
		n := block[:min(len(block), hi-lo)]
		countOff(n, rows, lo, off)
		for _, k := range n {
			word += verdicts[k]
		}
	}
	return word
}

// countOff sets n[i] to the number of replicas of partition lo+i that are down.
func countOff(n []uint8, rows [][]uint16, lo int, off *[maxDevices]uint8) {
	clear(n)
	for _, row := range rows {
		row = row[lo:][:len(n)]
		for i, id := range row {
			n[i] += off[id]
		}
	}
}

// judgeCopies is like judge, for an erasure code with duplicated fragments. Replica i holds
// fragment i mod (data+parity).
func judgeCopies(rows [][]uint16, lo, hi int, off *[maxDevices]uint8, q Quorum) (word uint64) {
	var block, lost, gone [4096]uint8 // replicas down, fragments lost, all copies of this fragment down
	for ; lo < hi; lo += len(block) {
		n, lost := block[:min(len(block), hi-lo)], lost[:min(len(block), hi-lo)]
		countOff(n, rows, lo, off)
		clear(lost)
		for f := range min(q.fragments(), len(rows)) {
			gone := gone[:len(n)]
			for i := range gone {
				gone[i] = 1
			}
			for i := f; i < len(rows); i += q.fragments() {
				row := rows[i][lo:][:len(n)]
				for p, id := range row {
					gone[p] &= off[id]
				}
			}
			for p, g := range gone {
				lost[p] += g
			}
		}
		different := min(q.fragments(), len(rows))
		for i, k := range n {
			word += q.verdict(len(rows), int(k), different-int(lost[i]))
		}
	}
	return word
}

// judgeRows evaluates one partition the way judge does: a device that holds the partition
// twice is counted twice.
func (r *Ring) judgeRows(part int, off *[maxDevices]uint8, q Quorum) uint64 {
	return judge(r.spec.Rows[:r.ReplicaCount(part)], part, part+1, off, q)
}

// PartState is the availability of one partition.
type PartState struct {
	Part      int
	Primaries int // distinct primary devices
	On        int // primaries that are up
	Fragments int // distinct fragments that are up; equal to On if replicated

	word uint64
}

// Degraded reports whether any primary is down.
func (s PartState) Degraded() bool { return s.word&degraded != 0 }

// BelowQuorum reports whether a write relies on handoffs.
func (s PartState) BelowQuorum() bool { return s.word&belowQuorum != 0 }

// Unreadable reports whether too few primaries are up to serve a read.
func (s PartState) Unreadable() bool { return s.word&unreadable != 0 }

// Part returns the state of one partition.
func (r *Ring) Part(part int, off Off, q Quorum) PartState {
	var buffer [maxRows]uint16
	ids := r.Holders(part, buffer[:0])
	s := PartState{Part: part, Primaries: len(ids)}
	var seen [maxRows + 1]bool
	for i, id := range ids {
		if off.Has(int(id)) {
			continue
		}
		s.On++
		f := i
		if q.Erasure() {
			f %= q.fragments()
		}
		if !seen[f] {
			seen[f] = true
			s.Fragments++
		}
	}
	s.word = q.verdict(s.Primaries, s.Primaries-s.On, s.Fragments)
	return s
}

// Worst returns up to limit degraded partitions, worst first: unreadable, then below
// quorum, then merely degraded. Within each class, those with the most primaries down come
// first, and ties are sorted by partition number.
func (r *Ring) Worst(off Off, q Quorum, limit int) []PartState {
	var found [3][maxRows + 1][]PartState
	kind := func(word uint64) int {
		switch {
		case word&unreadable != 0:
			return 2
		case word&belowQuorum != 0:
			return 1
		}
		return 0
	}
	weakened := r.weakened
	for p := range r.Partitions() {
		special := len(weakened) > 0 && weakened[0] == p
		if special {
			weakened = weakened[1:]
		}
		n, gone := r.ReplicaCount(p), r.gone(p, off)
		if special {
			s := r.Part(p, off, q)
			gone = s.Primaries - s.On
		}
		if gone == 0 || !special && q.copies <= 1 && len(found[kind(q.verdict(n, gone, n-gone))][gone]) >= limit {
			continue
		}
		s := r.Part(p, off, q)
		if list := &found[kind(s.word)][s.Primaries-s.On]; len(*list) < limit {
			*list = append(*list, s)
		}
	}
	var out []PartState
	for kind := range slices.Backward(found[:]) {
		for missing := range slices.Backward(found[kind][:]) {
			out = append(out, found[kind][missing]...)
		}
	}
	return out[:min(limit, len(out))]
}

// gone counts a partition's replicas that are down.
func (r *Ring) gone(part int, off Off) (n int) {
	for _, row := range r.spec.Rows {
		if part < len(row) && off.Has(int(row[part])) {
			n++
		}
	}
	return n
}
