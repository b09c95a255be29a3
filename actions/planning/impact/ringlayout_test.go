package impact

import (
	"testing"

	"ringside/backends/swift/ring"
)

// An erasure code in few zones always writes to some handoffs.
func TestOnlyALeapCountsWhereWritesNeedHandoffs(t *testing.T) {
	for after, want := range map[float64]int{0.65: 0, 1: 1} {
		if got := FindSetbacks(ring.Tolerance{{BelowQuorum: 0.59}}, ring.Tolerance{{BelowQuorum: after}}); len(got) != want {
			t.Errorf("from 0.59 to %v below quorum: got %+v, want %d setbacks", after, got, want)
		}
	}
}
