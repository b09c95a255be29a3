package backup

import (
	"testing"

	"ringside/actions"
	"ringside/backends/fleet"
)

// A run holds its claim until no later stage uses the data.
func TestTheCopyFollowsInAStageThatUsesNoData(t *testing.T) {
	p := saving{Verify: true, Judged: true, Copies: true, Forgets: true, Uses: []fleet.Target{{Kind: fleet.KindVolume, Name: "uploads"}}}
	plan, err := p.plan(&actions.Env{}, nil, newShop(fleet.Backups{}))
	if err != nil {
		t.Fatal(err)
	}

	for _, step := range plan.Steps {
		isOffsite := step.Key == keyCopy || step.Key == keyForget
		if isLater, usesData := step.Stage > 0, step.Effects != nil; isLater != isOffsite || usesData == isOffsite {
			t.Errorf("%s is in stage %d, with the effects %v", step.Key, step.Stage, step.Effects)
		}
	}
}
