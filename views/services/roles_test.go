package services

import (
	"testing"

	"ringside/backends/fleet"
)

func TestServiceWithoutWebRole(t *testing.T) {
	w := newFleet()
	w.serve("mail", "production", []string{"tokyo-1"})
	s := &w.fleet.Services[0]
	s.Traffic, s.Roles = nil, []fleet.Role{{Name: "sender", Kind: fleet.Worker}}
	it := itemsOf(w.snapshot())[0]
	if at := it.read(); !at.Equal(noon) {
		t.Errorf("read at %v, want the time of the engine's reading", at)
	}
	view := newRobot(t, w, 80, 24).screen
	for _, c := range columns {
		if c.Key != "sessions" && c.Key != "requests" && c.Key != "errors" {
			continue
		}
		if got := c.Cell(view, it).Text; got != none {
			t.Errorf("%s is %q, but does not apply", c.Title, got)
		}
	}
}
