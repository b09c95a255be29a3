package screen

import (
	"testing"

	"ringside/backends/fleet"
)

func TestAnAcknowledgementSaysIfMessagesMayGoOn(t *testing.T) {
	phone := []fleet.Receiver{{}}
	for f, want := range map[*fleet.Fleet]bool{
		{}:                                      false,
		{Receivers: phone}:                      true,
		{Receivers: phone, Team: &fleet.Team{}}: false,
	} {
		var s Snapshot
		s.Fleet = f
		if got := s.DescribeAckReach(); (got != "") != want {
			t.Errorf("%d receivers, team %v: got %q, want a note: %v", len(f.Receivers), f.Team, got, want)
		}
	}
}
