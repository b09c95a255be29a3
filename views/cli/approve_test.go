package cli

import (
	"slices"
	"strings"
	"testing"

	"ringside/actions"
)

func TestAMixedWaveKeepsTheOrderOfItsSteps(t *testing.T) {
	var rows []planRow
	for _, step := range strings.Fields("a/hold a/reboot a/return b/hold b/drain b/reboot b/return") {
		target, key, _ := strings.Cut(step, "/")
		rows = append(rows, planRow{Type: "step", Key: key, Target: target})
	}

	var got []string
	for _, r := range foldWaves(&actions.Plan{Waves: true, Steps: make([]actions.Step, actions.ManyTargets+1)}, rows) {
		got = append(got, r.Key)
	}
	if want := []string{"hold", "drain", "reboot", "return"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
