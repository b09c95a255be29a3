package exposure

import (
	"net/netip"
	"strings"
	"testing"

	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
)

func TestOnlyANewlyOpenPortWarns(t *testing.T) {
	mail, git := compose.OpenPort{Number: 8025, Serves: compose.ServesConsole}, compose.OpenPort{Number: 22, Public: 2222}
	publishing := func(address string) *docker.Container {
		ip := netip.MustParseAddr(address)
		return &docker.Container{State: docker.Running, Ports: []docker.Port{{IP: ip, Private: 8025, Public: 8025}, {IP: ip, Private: 22, Public: 2222}}}
	}

	for name, c := range map[string]struct {
		live *docker.Container
		want string
	}{
		"a first deploy":     {nil, "exposure/port exposure/other-port"},
		"open already":       {publishing("0.0.0.0"), ""},
		"on loopback so far": {publishing("127.0.0.1"), "exposure/port exposure/other-port"},
		"stopped":            {&docker.Container{State: docker.Exited}, "exposure/port"},
	} {
		var found services.Findings
		JudgePorts(&found, "shop/tools", []compose.OpenPort{mail, git}, c.live)

		if strings.Contains(c.want, "other-port") && !strings.Contains(found[len(found)-1].Text, "port 2222 ") {
			t.Errorf("%s: got %v, want the server's port named", name, found)
		}

		var keys []string
		for _, f := range found {
			keys = append(keys, f.ID())
		}
		if got := strings.Join(keys, " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
