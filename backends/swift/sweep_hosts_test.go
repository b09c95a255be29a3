package swift

import (
	"testing"

	"ringside/backends/fleet"
)

func TestSweepHostsAsksNoOtherNode(t *testing.T) {
	w := newWorld(t, small())
	address := w.lab.Address("sw003")
	w.fleet.Hosts = []fleet.Host{{Name: "sw003", IPs: []string{address}}}

	w.SweepHosts(t.Context(), []string{"sw003"}, w.put)

	if got := w.entries[NodeSource("objects", address)]; got.Facts == nil {
		t.Errorf("got %+v for sw003, want its facts", got)
	}
	if got := w.lab.Connections("sw002"); got != 0 {
		t.Errorf("sw002 got %d connections, want none", got)
	}
}

func TestSweepHostsReadsDisksButNoStatistics(t *testing.T) {
	w := newWorld(t, small())
	w.fleet.Hosts = []fleet.Host{{Name: "sw003", IPs: []string{w.lab.Address("sw003")}}}
	w.lab.Unmount("sw003", "d1")

	w.SweepHosts(t.Context(), []string{"sw003"}, w.put)

	n := w.overview().mustNode(t, "sw003")
	if n.State != Up || len(n.Dead()) > 0 || IsKnown(n.Facts.Load) {
		t.Errorf("got %v, the dead servers %v and the load %+v; want it up, whole and without a load", n.State, n.Dead(), n.Facts.Load)
	}
	for _, d := range n.Devices {
		want := DeviceOK
		if d.Name == "d1" {
			want = Unmounted
		}
		if d.State != want {
			t.Errorf("%s is %v, want %v", d.Name, d.State, want)
		}
	}
}
