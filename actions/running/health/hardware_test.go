package health

import (
	"testing"

	"ringside/backends/bmc"
)

func TestOnlyANewFaultIsALoss(t *testing.T) {
	for name, c := range map[string]struct {
		was  hardware
		lost int
	}{
		"new":                        {hardware{Whole: true}, 1},
		"known":                      {hardware{Whole: true, Faults: map[string]bmc.Health{"drive 2": bmc.Critical}}, 0},
		"worse":                      {hardware{Whole: true, Faults: map[string]bmc.Health{"drive 2": bmc.Warning}}, 1},
		"perhaps not reached before": {hardware{Health: bmc.Critical}, 0},
	} {
		texts := []string{"drive 2: critical"}
		w := &placeWatch{before: snapshot{Hardware: &c.was}}
		w.judgeFaults(&bmc.Facts{Faults: texts, Parts: &bmc.Condition{Faults: texts, Failed: []bmc.Fault{{Label: "drive 2", Text: texts[0], Health: bmc.Critical}}}})
		if len(w.lost) != c.lost {
			t.Errorf("%s: got %v, want %d losses", name, w.lost, c.lost)
		}
	}
}
