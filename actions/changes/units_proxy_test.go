package changes

import (
	"testing"

	"ringside/backends/fleet"
)

func TestStoppingTheLastProxyIsAnOutage(t *testing.T) {
	on := func(host string) fleet.Traffic { return fleet.Traffic{SSH: host, HAProxy: &fleet.HAProxy{}} }
	f := &fleet.Fleet{Services: []fleet.Service{{Name: "web", Traffic: []fleet.Traffic{on("a")}}, {Name: "wiki", Traffic: []fleet.Traffic{on("a"), on("b")}}, {Name: "worker"}}}
	for unit, want := range map[string]string{"haproxy": "web", "haproxy.service": "web", "nginx": ""} {
		got := ""
		for _, found := range findClosedSites(f, []fleet.Target{{Kind: fleet.KindUnit, Scope: "a", Name: unit}}) {
			got += found.Subject
		}
		if got != want {
			t.Errorf("stopping %s closes %q, want %q", unit, got, want)
		}
	}
}
