package swift

import (
	"testing"

	"ringside/backends/swift/ring"
)

func TestPassesThatSkipData(t *testing.T) {
	t.Parallel()
	erasure, err := ring.ErasureCoded(4, 2, 1)
	if err != nil {
		t.Fatal(err)
	}
	tiny, err := ring.New(ring.Spec{PartPower: 1, Rows: [][]uint16{{0, 0}}, Devices: []*ring.Device{{IP: "10.0.0.1", Port: 6200, Name: "d1", Weight: 1}}})
	if err != nil {
		t.Fatal(err)
	}
	rings := []ring.Named{{Ring: tiny, Name: "object", Kind: Object}, {Ring: tiny, Name: "object-1", Kind: Object, Policy: ring.Policy{Quorum: erasure}}}
	replicas := []Member{{Ring: "object"}}
	for name, c := range map[string]struct {
		stats string
		used  int64
		in    []Member
		skips bool
	}{
		"data, and no attempt":   {`{"attempted": 0}`, 50, replicas, true},
		"an empty disk":          {`{"attempted": 0}`, 2, replicas, false},
		"the data may be coded":  {`{"attempted": 0}`, 50, []Member{{Ring: "object"}, {Ring: "object-1"}}, false},
		"a disk for databases":   {`{"attempted": 0}`, 50, []Member{{Ring: "container"}}, false},
		"a pass without figures": {`null`, 50, replicas, false},
		"an ordinary pass":       {`{"attempted": 9}`, 50, replicas, false},
	} {
		pass, _, err := parseReplication([]byte(`{"replication_last": 1700000000, "replication_stats": `+c.stats+`}`), Object, 0)
		if err != nil {
			t.Fatal(err)
		}
		d := &DeviceView{In: c.in, Usage: &Usage{}}
		d.Usage.Mounted, d.Usage.Size, d.Usage.Used = true, 100, c.used
		n := &NodeView{Facts: &Node{}, Devices: []*DeviceView{d}, place: &place{}}
		n.Facts.Replication.Object = Timed[Replication]{Value: pass, At: pass.Last}
		(&Overview{Rings: &Rings{Rings: rings}, Nodes: []*NodeView{n}}).skipped()
		if _, counts := n.PassBegan(rings[0]); n.Skips(rings[0]) != c.skips || counts == c.skips || n.Skips(rings[1]) {
			t.Errorf("%s: skipping %v, the pass counts: %v", name, n.Skipping, counts)
		}
	}
}
