package ring

import (
	"bytes"
	"cmp"
	"iter"
	"math/bits"
	"slices"
)

// Bits is a set of partitions, or of replicas as numbered by Slot. The zero value is empty.
type Bits []byte

// Add adds a number.
func (b *Bits) Add(n int) {
	if short := n/8 + 1 - len(*b); short > 0 {
		*b = append(*b, make(Bits, short)...)
	}
	(*b)[n/8] |= 1 << (n % 8)
}

// Has reports whether a number is in the set.
func (b Bits) Has(n int) bool { return n/8 < len(b) && b[n/8]&(1<<(n%8)) != 0 }

// Remove removes a number. An empty set has no bytes.
func (b *Bits) Remove(n int) {
	if b.Has(n) {
		(*b)[n/8] &^= 1 << (n % 8)
		*b = bytes.TrimRight(*b, "\x00")
	}
}

// Set adds or removes a number.
func (b *Bits) Set(n int, member bool) {
	if member {
		b.Add(n)
	} else {
		b.Remove(n)
	}
}

// Merge adds all numbers of another set.
func (b *Bits) Merge(other Bits) {
	*b = append(*b, make(Bits, max(0, len(other)-len(*b)))...)
	for i, word := range other {
		(*b)[i] |= word
	}
}

// Minus returns a new set without the numbers of another.
func (b Bits) Minus(other Bits) Bits {
	out := slices.Clone(b)
	for i := range min(len(b), len(other)) {
		out[i] &^= other[i]
	}
	return bytes.TrimRight(out, "\x00")
}

// Len counts the numbers.
func (b Bits) Len() (count int) {
	for _, word := range b {
		count += bits.OnesCount8(word)
	}
	return count
}

// All yields the numbers in order.
func (b Bits) All() iter.Seq[int] {
	return func(yield func(int) bool) {
		for i, word := range b {
			for ; word != 0; word &= word - 1 {
				if !yield(8*i + bits.TrailingZeros8(word)) {
					return
				}
			}
		}
	}
}

// Slot numbers a replica by its partition and its position among the primaries.
func (r *Ring) Slot(part, index int) int { return part*r.Rows() + index }

// Nowhere stands for the device of an absent replica, and is in every Off. Swift too reserves this
// ID for "no device".
const Nowhere = maxDevices - 1

// Without returns the ring with some replicas absent. They count as down in WhatIf, Part, Worst,
// Next and SafeHosts, whatever the state of their devices.
func (r *Ring) Without(slots Bits) *Ring {
	if len(slots) == 0 {
		return r
	}

	out := *r
	out.absent = slots
	out.whole = r
	out.weakened = nil
	for part := range r.Partitions() {
		_, sharesDevice := slices.BinarySearch(r.twiceOnOneDevice, part)
		if sharesDevice || r.lacksReplica(part, slots) {
			out.weakened = append(out.weakened, part)
		}
	}
	return &out
}

func (r *Ring) lacksReplica(part int, absent Bits) bool {
	for i := range r.Rows() {
		if absent.Has(r.Slot(part, i)) {
			return true
		}
	}
	return false
}

// Whole returns the ring with no replica absent.
func (r *Ring) Whole() *Ring { return cmp.Or(r.whole, r) }

// Holders returns the IDs of a partition's primaries, with Nowhere for each absent replica. It
// reuses the memory of ids.
func (r *Ring) Holders(part int, ids []uint16) []uint16 {
	ids = r.primaries(part, ids[:0])
	if r.absent == nil {
		return ids
	}

	for i := range ids {
		if r.absent.Has(r.Slot(part, i)) {
			ids[i] = Nowhere
		}
	}
	return ids
}

// FragmentBit returns a bit for the fragment index that a primary stores, or 0 for replication.
func (q Quorum) FragmentBit(index int) uint64 {
	if !q.Erasure() {
		return 0
	}
	return 1 << (index % q.fragments())
}

// WhatIfOneLess is like WhatIf, but each partition lacks one replica more. That is the worst case
// during a rebalance of which nothing else is known.
func (r *Ring) WhatIfOneLess(off Off, q Quorum) Counts {
	c := Counts{Partitions: r.Partitions()}
	for part := range c.Partitions {
		s := r.Part(part, off, q)
		c.add(q.verdict(s.Primaries, s.Primaries-s.On+1, s.Fragments-1), 1)
	}
	return c
}
