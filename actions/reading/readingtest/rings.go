package readingtest

import (
	"testing"
	"time"

	"ringside/backends/swift"
	"ringside/backends/swift/ring"
)

// TinyRing returns a ring with a partition power of 1.
func TinyRing(t *testing.T, nextPower int) *ring.Ring {
	t.Helper()
	r, err := ring.New(ring.Spec{PartPower: 1, NextPartPower: nextPower, Rows: [][]uint16{{0, 0}},
		Devices: []*ring.Device{{IP: "10.0.0.1", Port: 6200, Name: "d1", Weight: 1}}})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// PushedRings returns a cluster of four nodes and a proxy with two fully settled rings, one
// replicated and one erasure-coded.
func PushedRings(t *testing.T) *swift.Overview {
	t.Helper()
	erasure, err := ring.ErasureCoded(4, 2, 1)
	if err != nil {
		t.Fatal(err)
	}
	o := &swift.Overview{Now: Noon}
	for _, n := range []ring.Named{{Ring: TinyRing(t, 0), Name: "object", Kind: ring.Object}, {Ring: TinyRing(t, 0), Name: "object-1", Kind: ring.Object, Policy: ring.Policy{Name: "archive", Quorum: erasure}}} {
		o.Policies = append(o.Policies, &swift.PolicyView{Ring: n, Changed: Noon.Add(-2 * time.Hour),
			Builder: &ring.Builder{MinPartHours: 1, LastMoves: Noon.Add(-2 * time.Hour)}})
		o.Files = append(o.Files, swift.Agreement{Name: n.Name, Ours: "a", Groups: []swift.Group{{MD5: "a", Members: []string{"n1", "n2", "n3", "n4", "proxy p"}}}})
	}
	o.Policies[1].Changed = Noon.Add(-24 * time.Hour)
	seen := func(f *swift.Node, last time.Time) {
		f.Replication.Object = swift.Timed[swift.Replication]{Value: swift.Replication{Last: last, Took: 30 * time.Minute}, At: Noon}
		f.Reconstruction = swift.Timed[swift.Reconstruction]{Value: swift.Reconstruction{Last: last, Took: 30 * time.Minute}, At: Noon}
	}
	for _, name := range []string{"n1", "n2", "n3", "n4"} {
		n := &swift.NodeView{Name: name, State: swift.Up, Facts: &swift.Node{}}
		seen(n.Facts, Noon.Add(-time.Hour))
		n.Devices = []*swift.DeviceView{{Node: n, Name: "d1", In: []swift.Member{{Ring: "object", Parts: 1}, {Ring: "object-1", Parts: 1}}}}
		o.Nodes = append(o.Nodes, n)
	}
	p := &swift.ProxyView{Address: "p", State: swift.Up, Facts: &swift.Proxy{}}
	p.Facts.RingMD5 = swift.Timed[map[string]string]{Value: map[string]string{}, At: Noon}
	o.Proxies = []*swift.ProxyView{p}
	return o
}
