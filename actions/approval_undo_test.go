package actions

import (
	"context"
	"strings"
	"testing"

	"ringside/backends/fleet"
)

func TestUndoCountsAsTheActionWithItsEffects(t *testing.T) {
	host, unit := fleet.Target{Kind: fleet.KindHost, Name: "h1"}, fleet.Target{Kind: fleet.KindUnit, Scope: "h1", Name: "db"}
	for _, c := range []struct {
		kind string
		undo []Effect
		want string
	}{
		{"power.on", TakesDown.On(host), "power.off"},
		{"power.force", Starts.On(host), "power.on"},
		{"power.boot", Changes.On(host), "power.boot"},
		{"changes.apply", TakesDown.On(unit), "units.stop changes.apply"},
	} {
		step := Step{Target: host, UndoEffects: c.undo, Undo: func(context.Context, Progress) error { return nil }}
		p := &Plan{Kind: c.kind, Undo: true, Steps: []Step{step}, Recorded: []StepRecord{{Status: Succeeded, Acted: true}}}
		if got := strings.Join(p.countsAs(), " "); got != c.want {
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
		if got := strings.Join((&Plan{Kind: kind}).countsAs(), " "); got != want {
			t.Errorf("%s counts as %q, want %q", kind, got, want)
		}
	}
}
