package ring_test

import (
	"fmt"
	"slices"
	"testing"

	"ringside/backends/swift/ring"
)

// A device whose replicas are all absent is as good as down.
func TestAbsentReplicasCountAsDown(t *testing.T) {
	for replicas, q := range map[float64]ring.Quorum{3: {}, 6: erasure(t, 4, 2, 1)} {
		r := made(t, 8, 2, 4, 6, replicas, 1)
		var slots ring.Bits
		for part := range r.Partitions() {
			if i := slices.Index(r.Holders(part, nil), 0); i >= 0 {
				slots.Add(r.Slot(part, i))
			}
		}

		judge := func(r *ring.Ring, down ...int) string {
			off := r.NewOff()
			for _, id := range down {
				off.Add(id)
			}
			counts := r.WhatIf(off, q)
			counts.ReplicasOff = 0
			return fmt.Sprint(counts, r.Worst(off, q, 50), r.Next(r.Hosts(), off, q), ring.SafeHosts([]ring.Layer{{Ring: r, Quorum: q, Off: off}}, ring.ByIP))
		}
		if got, want := judge(r.Without(slots), 5), judge(r, 0, 5); got != want {
			t.Errorf("%s:\n got %s\nwant %s", q, got, want)
		}
	}
}

func TestOneReplicaLessEverywhere(t *testing.T) {
	r := made(t, 8, 2, 4, 6, 2, 1)
	off := r.NewOff()
	off.Add(0)
	if got := r.WhatIfOneLess(off, ring.Quorum{}); got.Unreadable != r.Parts(0) || got.Degraded != r.Partitions() {
		t.Errorf("got %+v, want all degraded and %d unreadable", got, r.Parts(0))
	}
}
