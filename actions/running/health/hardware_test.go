package health

import (
	"testing"

	"ringside/backends/bmc/bmcstate"
)

func TestOnlyANewFaultIsALoss(t *testing.T) {
	for name, c := range map[string]struct {
		was  hardware
		lost int
	}{
		"new":                        {hardware{Whole: true}, 1},
		"known":                      {hardware{Whole: true, Faults: map[string]bmcstate.Health{"drive 2": bmcstate.Critical}}, 0},
		"worse":                      {hardware{Whole: true, Faults: map[string]bmcstate.Health{"drive 2": bmcstate.Warning}}, 1},
		"perhaps not reached before": {hardware{Health: bmcstate.Critical}, 0},
	} {
		texts := []string{"drive 2: critical"}
		w := newPlaceWatch(&expectation{before: snapshot{Hardware: &c.was}}, nil)
		w.judgeFaults(&bmcstate.Facts{Faults: texts, Parts: &bmcstate.Condition{Faults: texts, Failed: []bmcstate.Fault{{Label: "drive 2", Text: texts[0], Health: bmcstate.Critical}}}})
		if len(w.latest.lost) != c.lost {
			t.Errorf("%s: got %v, want %d losses", name, w.latest.lost, c.lost)
		}
	}
}
