package ring

// Ring returns the ring the builder would write, or nil if it was never rebalanced.
func (b *Builder) Ring() *Ring { return b.ring }

// Missing counts partitions by how many primaries are down. Element 2 is what
// swift-dispersion-report calls missing_2.
func (r *Ring) Missing(off Off) []int {
	out := make([]int, r.Rows()+1)
	for p := range r.Partitions() {
		if r.gone(p, off) == 0 {
			out[0]++
			continue
		}
		s := r.Part(p, off, Quorum{})
		out[s.Primaries-s.On]++
	}
	return out
}
