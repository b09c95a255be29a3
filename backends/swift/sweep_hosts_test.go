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
