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
			"it may have left e/web down|start e/web, if it is still down: ringside containers start e/web|dismiss the run: ringside runs dismiss ID"},
		"container.recreate": {[]actions.StepRecord{killedIn(web, actions.ByReplacement, "")},
			"it may have left e/web down|roll the run back: ringside runs rollback ID"},
		"units.restart": {[]actions.StepRecord{drain, killedIn(unit, actions.ByRestart, "it is restarted")},
			"it may have left h/php down, h drained|start h/php, if it is still down: ringside units start h/php|roll the run back, which ends its drains: ringside runs rollback ID|" +
				"the rollback exits with 3 if it leaves a step that cannot be undone, such as a restart"},
		"hosts.maintain": {[]actions.StepRecord{killedIn(host, actions.ByRestart, "it is rebooted")},
			"it may have left h down|it has left h on hold|start h, if it is still down and has a BMC: ringside power on h|dismiss the run: ringside runs dismiss ID"},
	} {
		run := actions.RunRecord{ID: kind, Kind: kind, Version: actions.Unversioned, Status: actions.Running, Targets: []fleet.Target{c.steps[0].Target}, Steps: c.steps}
		lines := ExplainOtherVersion(run, holds)
		if got, want := strings.Join(lines[1:len(lines)-1], "|"), strings.ReplaceAll(c.want, "ID", kind); got != want {
			t.Errorf("%s:\n got %s\nwant %s", kind, got, want)
		}

		problems := AbandonedRuns([]actions.RunRecord{run})
		if len(problems) != 1 || problems[0].Advice.Command == "runs resume" || !strings.Contains(problems[0].Why, "cannot be resumed") {
			t.Errorf("%s: got %+v, want one problem that advises no resume", kind, problems)
		}
	}
}
