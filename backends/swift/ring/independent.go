package ring

import "math/bits"

// bitset is a set of small integers.
type bitset []uint64

func newBitset(n int) bitset       { return make(bitset, (n+63)/64) }
func (b bitset) add(i int)         { b[i>>6] |= 1 << (i & 63) }
func (b bitset) remove(i int)      { b[i>>6] &^= 1 << (i & 63) }
func (b bitset) has(i int) bool    { return b[i>>6]&(1<<(i&63)) != 0 }
func (b bitset) copyFrom(o bitset) { copy(b, o) }
func (b bitset) intersect(o bitset) {
	for i := range b {
		b[i] &= o[i]
	}
}
func (b bitset) minus(a, o bitset) {
	for i := range b {
		b[i] = a[i] &^ o[i]
	}
}

func (b bitset) len() (n int) {
	for _, w := range b {
		n += bits.OnesCount64(w)
	}
	return n
}

// first returns the smallest element, or -1 if the set is empty.
func (b bitset) first() int {
	for i, w := range b {
		if w != 0 {
			return i<<6 + bits.TrailingZeros64(w)
		}
	}
	return -1
}

// independent searches for a maximum independent set by branch and bound. A greedy partition
// into cliques bounds what each branch can gain (Tomita's maximum clique algorithm, on the
// complement graph). If it runs out of steps, it returns the best set so far and an upper
// bound.
type independent struct {
	joined []bitset
	steps  int
	best   []int
	chosen []int
}

// search returns the largest independent set it finds within the given vertices, along with
// an upper bound on the size. If it finds no set larger than known, it returns known.
func (s *independent) search(among bitset, known []int) (best []int, atMost int) {
	s.best = known
	_, groups := s.group(among)
	if len(groups) > 0 {
		atMost = groups[len(groups)-1]
	}
	s.expand(among)
	if s.steps > 0 { // the search was exhaustive
		atMost = len(s.best)
	}
	return s.best, max(atMost, len(s.best))
}

func (s *independent) expand(among bitset) {
	if s.steps--; s.steps <= 0 {
		return
	}
	order, groups := s.group(among)
	left, rest := newBitset(len(s.joined)), newBitset(len(s.joined))
	left.copyFrom(among)
	for i := len(order) - 1; i >= 0; i-- {
		if len(s.chosen)+groups[i] <= len(s.best) {
			return
		}
		v := order[i]
		s.chosen = append(s.chosen, v)
		left.remove(v)
		rest.minus(left, s.joined[v])
		if rest.first() >= 0 {
			s.expand(rest)
		} else if len(s.chosen) > len(s.best) {
			s.best = append([]int(nil), s.chosen...)
		}
		s.chosen = s.chosen[:len(s.chosen)-1]
	}
}

// group partitions the vertices into cliques, each of which can contribute at most one
// vertex. It returns the vertices in clique order and each one's 1-based clique number.
func (s *independent) group(among bitset) (order, groups []int) {
	left, fit := newBitset(len(s.joined)), newBitset(len(s.joined))
	left.copyFrom(among)
	for n := 1; left.first() >= 0; n++ {
		fit.copyFrom(left)
		for v := fit.first(); v >= 0; v = fit.first() {
			left.remove(v)
			fit.remove(v)
			fit.intersect(s.joined[v])
			order, groups = append(order, v), append(groups, n)
		}
	}
	return order, groups
}
