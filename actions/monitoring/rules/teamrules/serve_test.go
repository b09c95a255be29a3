package teamrules

import (
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
)

func TestAFastClockDoesNotMakeAServeSilent(t *testing.T) {
	now := time.Now()
	lastSeen := map[string]time.Time{"desk": now.Add(-10 * time.Minute)}
	for ahead, want := range map[time.Duration]int{0: 1, -5 * time.Minute: 1, -10 * time.Minute: 0} {
		if got := SilentServes(&fleet.Fleet{}, lastSeen, actions.TeamState{ClockAhead: ahead}, now); len(got) != want {
			t.Errorf("with the database %v ahead: got %v, want %d problems", ahead, got, want)
		}
	}
}
