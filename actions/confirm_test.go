package actions

import (
	"testing"

	"ringside/backends/fleet"
)

func TestAHarmlessPlanNeedsNoCountUnlessItWarns(t *testing.T) {
	for _, environment := range []string{"production", "staging", "development", ""} {
		targets := make([]fleet.Target, ManyTargets+1)
		for i := range targets {
			targets[i].Environment = environment
		}

		for _, c := range []struct {
			name string
			plan *Plan
			want ConfirmKind
		}{
			{"harmless", &Plan{Targets: targets, Harmless: true}, Enter},
			{"harmless, with a warning", &Plan{Targets: targets, Harmless: true, Findings: []Finding{{Level: Warn}}}, TypeOut},
			{"ordinary", &Plan{Targets: targets}, TypeOut},
		} {
			if got := confirmation(c.plan); got.Kind != c.want {
				t.Errorf("%s, in %q: got %+v, want kind %d", c.name, environment, got, c.want)
			}
		}
	}
}
