package swift

import (
	"context"
	"slices"
	"testing"
	"time"
)

// When one node reports a different ring file, all the others are polled again.
func TestRingPushAsksEverybody(t *testing.T) {
	t.Parallel()
	w := newWorld(t, small())
	t.Cleanup(w.close)
	rings, err := w.rings.read(t.Context(), w.put)
	if err != nil {
		t.Fatal(err)
	}
	var nodes []*node
	w.setNodes(t.Context(), rings, func(n *node, _ context.Context) { nodes = append(nodes, n) })
	first, other := nodes[0], nodes[1]
	read := func() {
		clear(first.due)
		if _, err := first.read(t.Context(), w.put); err != nil {
			t.Fatal(err)
		}
	}
	read()
	read()
	if len(other.refresh) > 0 {
		t.Fatal("others are asked although nothing has changed")
	}
	for _, h := range w.fleet.Hosts {
		w.lab.Stale(h.Name, true)
	}
	read()
	if len(other.refresh) == 0 {
		t.Error("others are not asked")
	}
	read()
	i := slices.IndexFunc(checks, func(c check) bool { return c.path == "ringmd5" })
	if next := time.Until(first.due[i]); next > 2*pushEvery {
		t.Errorf("the next question comes in %v", next)
	}
}
