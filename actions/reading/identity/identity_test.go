package identity_test

import (
	"testing"

	"ringside/actions"
	"ringside/actions/reading/identity"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Targets in two configurations match by address, not by name.
func TestKeysMeet(t *testing.T) {
	host := func(b *fleet.BMC, s *fleet.SSH, ips ...string) *fleet.Fleet {
		return &fleet.Fleet{Hosts: []fleet.Host{{Name: "x", BMC: b, SSH: s, IPs: ips}}}
	}
	bmc := func(address string, port int, system string) *fleet.Fleet {
		return host(&fleet.BMC{Address: address, Port: port, System: system}, nil)
	}
	engine := func(e fleet.Engine) *fleet.Fleet {
		e.Name = "x"
		return &fleet.Fleet{Engines: []fleet.Engine{e}}
	}
	proxy := func(p fleet.Traffic) *fleet.Fleet {
		return &fleet.Fleet{Services: []fleet.Service{{Name: "x", Traffic: []fleet.Traffic{p}}}}
	}
	registry := func(address string) *fleet.Fleet {
		return &fleet.Fleet{Registries: []fleet.Registry{{Name: "r", Address: address}}}
	}
	haproxy := func(socket, key string) *fleet.Fleet {
		return proxy(fleet.Traffic{HAProxy: &fleet.HAProxy{Socket: socket, Map: "/m", Key: key}})
	}
	gateway := func(user string) *fleet.Fleet {
		f := host(nil, &fleet.SSH{Address: "10.0.0.1", User: user})
		f.Hosts = append(f.Hosts, fleet.Host{Name: "y", SSH: &fleet.SSH{Address: "10.0.0.1", User: "y"}})
		return f
	}
	for _, tt := range []struct {
		name string
		kind string
		a, b *fleet.Fleet
		want bool
	}{
		{"IPMI and Redfish of one BMC", fleet.KindHost, bmc("10.0.0.9", 623, ""), bmc("10.0.0.9", 443, ""), true},
		{"two BMCs behind one address", fleet.KindHost, bmc("10.0.0.9", 6231, ""), bmc("10.0.0.9", 6232, ""), false},
		{"two systems of one BMC", fleet.KindHost, bmc("10.0.0.9", 0, "1"), bmc("10.0.0.9", 0, "2"), false},
		{"one system of a BMC", fleet.KindHost, bmc("10.0.0.9", 0, "1"), bmc("10.0.0.9", 0, "1"), true},
		{"a system and the whole", fleet.KindHost, bmc("10.0.0.9", 0, "1"), bmc("10.0.0.9", 0, ""), true},
		{"letters and the last dot", fleet.KindHost, bmc("SW1.bmc.invalid.", 0, ""), bmc("sw1.bmc.invalid", 0, ""), true},
		{"a name and its address", fleet.KindHost, bmc("localhost", 0, ""), bmc("127.0.0.1", 0, ""), true},
		{"ssh and ip", fleet.KindHost, host(nil, &fleet.SSH{Address: "10.0.0.1", Port: 22}), host(nil, nil, "10.0.0.1"), true},
		{"ssh at two ports", fleet.KindHost, host(nil, &fleet.SSH{Address: "10.0.0.1", Port: 2201}), host(nil, &fleet.SSH{Address: "10.0.0.1"}), false},
		{"two logins on one host", fleet.KindHost, host(nil, &fleet.SSH{Address: "10.0.0.1", User: "a"}), host(nil, &fleet.SSH{Address: "10.0.0.1", User: "b"}), true},
		{"two hosts behind one gateway", fleet.KindHost, gateway("a"), gateway("b"), false},
		{"one host behind a gateway", fleet.KindHost, gateway("a"), gateway("a"), true},
		{"ssh is no BMC", fleet.KindHost, host(nil, &fleet.SSH{Address: "10.0.0.9"}), bmc("10.0.0.9", 0, ""), false},
		{"local engine", fleet.KindEngine, engine(fleet.Engine{Address: "unix:///var/run/docker.sock"}), engine(fleet.Engine{Context: "default"}), true},
		{"two engines", fleet.KindEngine, engine(fleet.Engine{Address: "tcp://10.0.0.1:2376"}), engine(fleet.Engine{Address: "tcp://10.0.0.2:2376"}), false},
		{"one proxy", fleet.KindService, haproxy("/run/haproxy/a.sock", "web"), haproxy("/var/run/haproxy/a.sock", "web"), true},
		{"two services of one proxy", fleet.KindService, haproxy("/run/haproxy/a.sock", "web"), haproxy("/run/haproxy/a.sock", "api"), false},
		{"one registry", fleet.KindTag, registry("reg.example"), registry("reg.example:443"), true},
		{"two registries", fleet.KindTag, registry("reg.example"), registry("reg.example:5000"), false},
	} {
		target := fleet.Target{Kind: tt.kind, Name: "x"}
		if tt.kind == fleet.KindTag {
			target.Scope = "r"
		}
		a, b := &actions.Env{EngineAddress: docker.Address, Fleet: tt.a}, &actions.Env{EngineAddress: docker.Address, Fleet: tt.b}
		identity.Resolve(t.Context(), a, target)
		identity.Resolve(t.Context(), b, target)
		one, other := identity.KeysOf(a, target), identity.KeysOf(b, target)
		if one.Meet(other) != tt.want || other.Meet(one) != tt.want {
			t.Errorf("%s: one thing: %v", tt.name, !tt.want)
		}
	}
}
