package command

import (
	"strings"
	"testing"

	"ringside/backends/fleet"
)

func TestNameOfHostAndItsEngineHoldsTheHost(t *testing.T) {
	t.Parallel()
	f := &fleet.Fleet{Hosts: []fleet.Host{{Name: "a"}, {Name: "b"}}, Engines: []fleet.Engine{{Name: "a", Host: "a"}, {Name: "b", Host: "a"}}}
	if got, err := inFleet(f, "a"); err != nil || len(got) != 1 || got[0].Kind != fleet.KindHost {
		t.Errorf("got %+v, %v; want the host", got, err)
	}
	if got, err := inFleet(f, "b"); err == nil {
		t.Errorf("got %+v; want a refusal, since engine b runs on another host", got)
	}
}

func TestEmptyHoldListSaysSo(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	if got := b.onTerminal(t, "hold", "list"); !strings.Contains(got, "No holds found.") {
		t.Errorf("a terminal got %q, want a sentence", got)
	}
	if got := b.run(t, "hold", "list").out; !strings.HasPrefix(got, "TARGET") {
		t.Errorf("a pipe got %q, want the header", got)
	}
}
