package identity

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

func TestHoldsFollowSSHConfigUnderWildcardDNS(t *testing.T) {
	if _, err := exec.LookPath("ssh"); err != nil {
		t.Skip("needs ssh")
	}
	defer func(was time.Duration) { lookupLimit = was }(lookupLimit)
	lookupLimit = time.Minute

	const wildcard = "192.0.2.1"
	hosts := []struct{ name, machine, config string }{
		{"server", "a", ""},
		{"www", "a", "HostName server\nUser web"},
		{"s001", "b", "HostName 192.0.2.11"},
		{"s002", "c", "HostName 192.0.2.12"},
		{"mail", "c", "HostName 192.0.2.12"},
		{"192.0.2.12", "c", ""},
		{"port1", "d", "HostName server\nPort 2201"},
		{"port2", "e", "Port 2202"},
		{"east", "f", "HostName 192.0.2.12\nProxyJump jump-east"},
		{"east-too", "f", "HostName 192.0.2.12\nProxyJump jump-east"},
		{"west", "g", "HostName 192.0.2.12\nProxyJump jump-west"},
		{"inner", "h", "ProxyJump jump-west"},
		{"tenant1", "i", "HostName 192.0.2.20\nUser one"},
		{"tenant2", "j", "HostName 192.0.2.20\nUser two"},
		{"proxied1", "k", "HostName 192.0.2.30\nProxyCommand false %n"},
		{"proxied2", "l", "HostName 192.0.2.30\nProxyCommand false %n"},
	}

	f := &fleet.Fleet{}
	file := filepath.Join(t.TempDir(), "config")
	var config string
	for _, h := range hosts {
		config += "Host " + h.name + "\n" + h.config + "\n"
		login := &fleet.SSH{Address: h.name, Config: file}
		f.Hosts = append(f.Hosts, fleet.Host{Name: h.name, SSH: login})
		f.Engines = append(f.Engines, fleet.Engine{Name: h.name, Address: login.URL(), Login: &fleet.HostLogin{SSH: login}})
		if h.name != "192.0.2.12" {
			dns.of[h.name] = answer{[]string{wildcard}, time.Now()}
		}
	}
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	pool := ssh.NewPool(nil, "")
	defer pool.Close()
	env := &actions.Env{Fleet: f, SSHRoute: pool.Route}

	for _, kind := range []string{fleet.KindHost, fleet.KindEngine} {
		for _, held := range hosts {
			hold := actions.Hold{Target: fleet.Target{Kind: kind, Name: held.name}, Account: "mika"}
			Resolve(t.Context(), env, hold.Target)
			hold.Keys = KeysOf(env, hold.Target)

			for _, other := range hosts {
				for _, target := range []fleet.Target{{Kind: kind, Name: other.name}, {Kind: fleet.KindContainer, Scope: other.name, Name: "web"}} {
					Resolve(t.Context(), env, target)
					if got, want := HoldApplies(env, hold, target), held.machine == other.machine; got != want {
						t.Errorf("the hold on %s %s applies to %s: %v, want %v", kind, held.name, target, got, want)
					}
				}
			}
		}
	}

	released := actions.Hold{Account: "mika", Keys: actions.Keys{actions.Hash("ssh", "s002", ""), actions.Hash("ssh", wildcard, "")}}
	slices.Sort(released.Keys)
	for name, want := range map[string]bool{"s002": true, "s001": false} {
		target := fleet.Target{Kind: fleet.KindHost, Name: name}
		if got := HoldApplies(env, released, target); got != want {
			t.Errorf("an earlier release's hold on s002 applies to %s: %v, want %v", target, got, want)
		}
	}
}

func TestHoldSilencesNoOtherHostOfItsFleet(t *testing.T) {
	login := &fleet.SSH{Address: "192.0.2.1"}
	env := &actions.Env{Fleet: &fleet.Fleet{Hosts: []fleet.Host{{Name: "a", SSH: login}, {Name: "b", SSH: login}}}}
	b := fleet.Target{Kind: fleet.KindHost, Name: "b"}
	for name, want := range map[string]bool{"a": false, "b": true, "named-elsewhere": true} {
		hold := actions.Hold{Target: fleet.Target{Kind: fleet.KindHost, Name: name}, Keys: KeysOf(env, b)}
		if got := HoldMeans(env, hold, b); got != want {
			t.Errorf("the hold on %s means b: %v, want %v", name, got, want)
		}
	}
}
