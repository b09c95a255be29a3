package swift

import (
	"testing"

	"ringside/backends/swift"
	"ringside/backends/swift/ring"
)

func TestBackfillingNodeIsNotFree(t *testing.T) {
	r, err := ring.New(ring.Spec{PartPower: 1, Rows: [][]uint16{{0, 0}}, Devices: []*ring.Device{{IP: "10.0.0.1", Port: 6200, Name: "d1", Weight: 1}}})
	if err != nil {
		t.Fatal(err)
	}
	p := &swift.PolicyView{Ring: ring.Named{Ring: r}, Off: r.NewOff(), Maybe: r.NewOff(),
		At: []*swift.DeviceView{{Node: &swift.NodeView{Name: "10.0.0.1"}, Data: swift.Down}}}
	p.Maybe.Add(0)
	if l := losses(question{o: &swift.Overview{Policies: []*swift.PolicyView{p}}})["10.0.0.1"]; l.unreadable != 2 {
		t.Errorf("%+v", l)
	}
}
