package guards

import (
	"testing"

	"ringside/actions"
	"ringside/backends/fleet"
)

func TestStartingWhatARunLeftDownIsNoLaterChange(t *testing.T) {
	php := fleet.Target{Kind: fleet.KindUnit, Scope: "h", Name: "php"}
	cron := fleet.Target{Kind: fleet.KindUnit, Scope: "h", Name: "cron"}
	overSSH := actions.Effect{Verb: actions.Changes, Target: fleet.Target{Kind: fleet.KindHost, Name: "h"}, Identity: "ssh h"}
	runOf := func(status actions.Status, effects []actions.Effect) actions.RunRecord {
		return actions.RunRecord{Status: status, Steps: []actions.StepRecord{{Target: php, Status: status, Acted: true, Effects: effects}}}
	}
	killed := runOf(actions.Running, actions.TakesDown.InManner(actions.ByRestart, php))

	for name, c := range map[string]struct {
		effects []actions.Effect
		want    bool
	}{
		"its start":            {append(actions.Starts.On(php), overSSH), true},
		"another unit's start": {actions.Starts.On(php, cron), false},
		"its stop":             {actions.TakesDown.On(php), false},
		"unknown effects":      {[]actions.Effect{overSSH}, false},
	} {
		if got := onlyStartsWhatIsLeft(runOf(actions.Succeeded, c.effects), killed); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
