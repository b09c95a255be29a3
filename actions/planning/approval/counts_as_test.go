package approval

import (
	"context"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/backends/fleet"
)

func TestUndoCountsAsTheActionWithItsEffects(t *testing.T) {
	host, unit := fleet.Target{Kind: fleet.KindHost, Name: "h1"}, fleet.Target{Kind: fleet.KindUnit, Scope: "h1", Name: "db"}
	for _, c := range []struct {
		kind string
		undo []actions.Effect
		want string
	}{
		{"power.on", actions.TakesDown.On(host), "power.off"},
		{"power.force", actions.Starts.On(host), "power.on"},
		{"power.boot", actions.Changes.On(host), "power.boot"},
		{"changes.apply", actions.TakesDown.On(unit), "units.stop changes.apply"},
	} {
		step := actions.Step{Target: host, UndoEffects: c.undo, Undo: func(context.Context, actions.Progress) error { return nil }}
		p := &actions.Plan{Kind: c.kind, Undo: true, Steps: []actions.Step{step}, Recorded: []actions.StepRecord{{Status: actions.Succeeded, Acted: true}}}
		if got := strings.Join(countsAs(p), " "); got != c.want {
			t.Errorf("undoing %s counts as %q, want %q", c.kind, got, c.want)
		}
	}
}

func TestRulesForPowerCoverRebootsAndRecoveries(t *testing.T) {
	for kind, want := range map[string]string{
		"hosts.reboot":  "hosts.reboot power.restart",
		"hosts.recover": "hosts.recover power.cycle",
		"hosts.run":     "hosts.run",
	} {
		if got := strings.Join(countsAs(&actions.Plan{Kind: kind}), " "); got != want {
			t.Errorf("%s counts as %q, want %q", kind, got, want)
		}
	}
}

func TestARunThatLeftAHostDrainedIsUnfinished(t *testing.T) {
	host := fleet.Target{Kind: fleet.KindHost, Name: "h1"}
	for key, want := range map[string]bool{actions.StepDepool: false, "other": true} {
		steps := []actions.StepRecord{{Key: key, Target: host, Status: actions.Succeeded, Acted: true}, {Target: host, Status: actions.Failed}}
		if got := undoesFinishedRun(&actions.Plan{Undo: true, Origin: &actions.RunRecord{Status: actions.Failed, Steps: steps}}); got != want {
			t.Errorf("after the step %s: finished is %v, want %v", key, got, want)
		}
	}
}
