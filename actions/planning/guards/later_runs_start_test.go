package guards

import (
	"testing"

	"ringside/actions"
	"ringside/backends/fleet"
)

func TestStartingWhatARunLeftDownIsNoLaterChange(t *testing.T) {
	php := fleet.Target{Kind: fleet.KindUnit, Scope: "h", Name: "php"}
	cron := fleet.Target{Kind: fleet.KindUnit, Scope: "h", Name: "cron"}
	runOf := func(status actions.Status, effects []actions.Effect) actions.RunRecord {
		return actions.RunRecord{Status: status, Steps: []actions.StepRecord{{Target: php, Status: status, Acted: true, Effects: effects}}}
	}
	killed := runOf(actions.Running, actions.TakesDown.InManner(actions.ByRestart, php))

	for name, c := range map[string]struct {
		effects []actions.Effect
		want    bool
	}{
		"its start":            {actions.Starts.On(php), true},
		"another unit's start": {actions.Starts.On(php, cron), false},
		"its stop":             {actions.TakesDown.On(php), false},
		"unknown effects":      {nil, false},
	} {
		if got := onlyStartsWhatIsLeft(runOf(actions.Succeeded, c.effects), killed); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
