package docker

import (
	"net/netip"
	"testing"

	"ringside/backends/fleet"
)

func TestOnlyAnotherMachinesLoopbackNeedsATunnel(t *testing.T) {
	for _, c := range []struct{ engine, boundTo, want string }{
		{"unix:///run/engine.sock", "127.0.0.1", ""},
		{"tcp://dev.example:2376", "0.0.0.0", ""},
		{"tcp://dev.example:2376", "127.0.0.1", "ssh -N -L 32768:127.0.0.1:32768 dev.example"},
		{"ssh://ops@dev.example:2222", "127.0.0.1", "ssh -N -L 32768:127.0.0.1:32768 -l ops -p 2222 dev.example"},
	} {
		way := (&Engine{spec: fleet.Engine{Address: c.engine}}).FindWay(t.Context())
		if got := way.TunnelTo(Port{IP: netip.MustParseAddr(c.boundTo), Public: 32768, Protocol: "tcp"}); got != c.want {
			t.Errorf("%s on %s: got %q, want %q", c.boundTo, c.engine, got, c.want)
		}
	}
}
