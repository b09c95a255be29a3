package docker

import (
	"testing"

	"ringside/backends/fleet"
)

func TestWhichAddressesLeadThroughAContainer(t *testing.T) {
	proxy := &Container{
		Name:      "gate",
		State:     Running,
		Addresses: []string{"192.0.2.7"},
		Ports:     []Port{{Public: 2375, Protocol: "tcp"}},
		Storage:   []Storage{{OnHost: "/run/docker.sock"}, {OnHost: "/srv/gate", Written: true}, {OnHost: "/var/run", Written: true}},
	}
	for address, want := range map[string]bool{
		"tcp://host.test:2375":        true,
		"tcp://host.test":             true,
		"tcp://gate:80":               true,
		"tcp://192.0.2.7:80":          true,
		"unix:///srv/gate/api.sock":   true,
		"tcp://host.test:2376":        false,
		"ssh://gate":                  false,
		"unix:///var/run/docker.sock": false,
	} {
		if got := (&Engine{spec: fleet.Engine{Address: address}}).IsReachedThrough(proxy); got != want {
			t.Errorf("%s: got %v, want %v", address, got, want)
		}
	}
}
