package unreverted

import (
	"strings"
	"testing"

	"ringside/actions"
	"ringside/backends/fleet"
)

func TestAnOlderRunNamesWhatPutsItRight(t *testing.T) {
	web := fleet.Target{Kind: fleet.KindContainer, Scope: "e", Name: "web"}
	host := fleet.Target{Kind: fleet.KindHost, Name: "h"}
	unit := fleet.Target{Kind: fleet.KindUnit, Scope: "h", Name: "php"}
	shop := fleet.Target{Kind: fleet.KindService, Name: "shop"}

	killedIn := func(target fleet.Target, manner actions.Manner, final string) actions.StepRecord {
		return actions.StepRecord{Target: target, Status: actions.Running, Acted: true, Final: final, Effects: actions.TakesDown.InManner(manner, target)}
	}
	drain := actions.StepRecord{Key: actions.StepDrain, Target: host, Status: actions.Succeeded, Acted: true,
		Notes: actions.Notes{}.WithDrainedServers([]actions.DrainedServer{{Front: "lb", Name: "shop/h"}})}
	holds := []actions.Hold{{Target: host, Purpose: actions.InWave("hosts.maintain")}, {Target: web, Why: "somebody's own"}}

	for kind, c := range map[string]struct {
		steps []actions.StepRecord
		want  string
	}{
		"container.restart": {[]actions.StepRecord{killedIn(web, actions.ByRestart, "it is restarted")},
			"it may have left e/web down|if e/web is still down: ringside containers start e/web|to end the run: ringside runs dismiss ID"},
		"container.recreate": {[]actions.StepRecord{killedIn(web, actions.ByReplacement, "")},
			"it may have left e/web down|to undo its steps: ringside runs rollback ID"},
		"units.restart": {[]actions.StepRecord{drain, killedIn(unit, actions.ByRestart, "it is restarted")},
			"it may have left h/php down, h drained|if h/php is still down: ringside units start h/php|to undo its steps, and put back what it has drained: ringside runs rollback ID"},
		"hosts.maintain": {[]actions.StepRecord{killedIn(host, actions.ByRestart, "it is rebooted")},
			"it may have left h down|it has left h on hold|if h is still down: ringside power on h|to end the run: ringside runs dismiss ID"},
		"service.rollback": {[]actions.StepRecord{{Target: shop, Status: actions.Running, Acted: true}},
			"if users are not back yet: ringside rollback shop|to end the run: ringside runs dismiss ID"},
	} {
		run := actions.RunRecord{ID: kind, Kind: kind, Version: actions.Unversioned, Status: actions.Running, Targets: []fleet.Target{c.steps[0].Target}, Steps: c.steps}
		lines := ExplainOtherVersion(run, holds)
		if got, want := strings.Join(lines[1:len(lines)-1], "|"), strings.ReplaceAll(c.want, "ID", kind); got != want {
			t.Errorf("%s:\n got %s\nwant %s", kind, got, want)
		}

		problems := AbandonedRuns([]actions.RunRecord{run})
		if len(problems) != 1 || problems[0].Advice.Command == "runs resume" || !strings.Contains(problems[0].Do, "cannot be resumed") {
			t.Errorf("%s: got %+v, want one problem that advises no resume", kind, problems)
		}
	}
}
