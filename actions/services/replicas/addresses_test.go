package replicas

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

func newNamedEngines() (*fleet.Fleet, fleet.Service) {
	f := &fleet.Fleet{
		Hosts: []fleet.Host{{Name: "h2", SSH: &fleet.SSH{Address: "two.example"}}},
		Engines: []fleet.Engine{
			{Name: "e1", Address: "ssh://ops@one.example"},
			{Name: "e2", Host: "h2"},
			{Name: "e3", Address: "ssh://ops@alias"},
		},
	}
	s := fleet.Service{Engines: []string{"e1", "e2", "e3"}}
	s.Ports.Publish = fleet.Publish{IP: "0.0.0.0", Blue: 19101, Green: 19102}
	return f, s
}

func TestAServersAddressIsMatchedToAnEnginesName(t *testing.T) {
	f, s := newNamedEngines()
	resolve := func(_ context.Context, _, host string) (ips []netip.Addr, _ error) {
		records := map[string]string{"one.example": "::ffff:192.0.2.1 192.0.2.9 127.0.0.1", "two.example": "192.0.2.2 192.0.2.9"}
		if records[host] == "" {
			return nil, errors.New("no such host")
		}
		for text := range strings.FieldsSeq(records[host]) {
			ips = append(ips, netip.MustParseAddr(text))
		}
		return ips, nil
	}

	for address, want := range map[string]string{"192.0.2.1": "e1", "192.0.2.2": "e2", "192.0.2.3": "", "192.0.2.9": "", "127.0.0.1": ""} {
		if got := findEngine(t.Context(), resolve, f, s, fleet.Blue, traffic.Server{Name: "a", Address: address + ":19101"}); got != want {
			t.Errorf("%s leads to %q, want %q", address, got, want)
		}
	}
}

func TestTheAdviceHasEveryRequiredKey(t *testing.T) {
	_, s := newNamedEngines()
	if got, want := adviseAddress(s, "e3"), "e3: {ip: ADDRESS, blue: 19101, green: 19102}"; !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want it to end with %q", got, want)
	}
}
