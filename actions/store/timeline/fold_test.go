package timeline

import (
	"testing"

	"ringside/backends/fleet"
)

func TestAttemptsAtRepairAreNotFlapping(t *testing.T) {
	change := Event{Kind: Problem, Key: "mailq", Targets: []fleet.Target{{Kind: fleet.KindHost, Name: "s003"}}}
	for host, want := range map[string]int{"s003": 7, "another": 4} {
		start := Event{Kind: Run, Run: "r", Targets: []fleet.Target{{Kind: fleet.KindUnit, Scope: host, Name: "mailq"}}}
		if got := len(Fold([]Event{change, start, change, change, start, change, change})); got != want {
			t.Errorf("with runs on %s: %d entries, want %d", host, got, want)
		}
	}
}
