package traffic

import (
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"ringside/backends/fleet"
)

func TestIdleConnections(t *testing.T) {
	green, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer green.Close()
	conn, err := net.Dial("tcp", green.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	p := New(fleet.Service{}, fleet.Traffic{Caddy: &fleet.Caddy{Blue: []string{"127.0.0.1:1"}, Green: []string{green.Addr().String()}}})
	p.fromInit = true
	for idle, want := range map[fleet.Colour]int{fleet.Blue: 0, fleet.Green: -1} {
		v := &View{Live: idle.Other(), Blue: nothing(""), Green: nothing("")}
		if p.Count(t.Context(), v); v.side(idle).Sessions != want {
			t.Errorf("idle %s: got %d sessions, want %d", idle, v.side(idle).Sessions, want)
		}
	}

	// A proxy that cannot be seen proves nothing, and neither does one with a connection.
	self, _ := os.ReadFile("/proc/self/comm")
	name, used := strings.TrimSpace(string(self)), fmt.Sprintf(":%04X", green.Addr().(*net.TCPAddr).Port)
	for args, want := range map[[2]string]bool{{"0001", name}: true, {used, name}: false, {"0001", "no-such-proxy"}: false} {
		out, err := p.on.run(t.Context(), []string{"sh", "-c", connectionsScript, "sh", args[0], args[1]})
		if proven := err == nil && out == "0\n"; proven != want {
			t.Errorf("%v: got %q, %v; want proof: %t", args, out, err, want)
		}
	}
}
