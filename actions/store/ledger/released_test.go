package ledger_test

import (
	"testing"

	"ringside/actions"
	"ringside/actions/registries"
	"ringside/actions/services"
	"ringside/actions/store/ledger"
	"ringside/backends/fleet"
)

// TestReleasedNames has the names that the recorded runs in tests/compat/stored lack.
func TestReleasedNames(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ kind, name, key, part string }{
		{"service.deploy", "copy team/web:2 to shanghai", registries.StepCopy, ""},
		{"service.deploy", "copy team/web:2 to shanghai as mirror/web", registries.StepCopy, ""},
		{"service.deploy", "remove e/web-green-1, which an earlier deploy left", services.StepRemove, ""},
		{"service.deploy", "remove e/web-green-1 (left by an earlier deploy)", services.StepRemove, ""},
		{"service.deploy", "switch edge to blue, like the others", services.StepFollow, ""},
		{"service.deploy", "gate of green: responses not checked", services.StepGate, ""},
		{"service.deploy", "stop/start-green-1 is healthy", services.StepHealthy, ""}, // an engine called stop
		{"service.swap", "switch edge to green, if it is back by then", services.StepSwitchAgain, ""},
		{"service.swap", "switch watch to green", services.StepSwitch, ""},
		{"service.swap", "check that green supports all the legs of blue", services.StepLegsBefore, ""},
		{"service.swap", "check what users get on each leg", services.StepLegsAfter, ""},
		{"service.rollback", "check that blue is up", services.StepUp, ""},
		{"service.rollback", "check the error rate of blue", services.StepVerdict, ""},
		{"service.rollback", "release what was kept for a rollback", services.StepRelease, ""},
		{"service.rollback", "release the colour kept for rollback", services.StepRelease, ""},
		{"service.settle", "switch edge to blue, like the others", services.StepFollow, ""},

		// With one service, a name has no part, even if it ends in brackets.
		{"build.rebuild", "stop e/web-green (to be replaced)", services.StepStop, ""},
		{"build.rebuild", "remove e/web-green-1 (left by an earlier deploy)", services.StepRemove, ""},
		{"build.rebuild", "remove e/web-green-1 (left by an earlier deploy) (web)", services.StepRemove, "web"},
		{"build.rebuild", "copy team/web:7 to shanghai (web.v2_a-b)", registries.StepCopy, "web.v2_a-b"},
		{"build.rebuild", "switch edge to green, if it is back by then (api)", services.StepSwitchAgain, "api"},
		{"build.rebuild", "check that green supports all the legs of blue (api)", services.StepLegsBefore, "api"},

		{"sync.run", "create project team at harbor", "project", ""},
		{"sync.run", "copy the signatures of team/web:2 to shanghai", registries.StepCopy, ""},
		{"sync.run", "delete shanghai/team/web:1 (0123456789ab)", "delete", ""},
		{"swift.probe", "check the auditors on every node", "auditors", ""},
		{"swift.probe", "wait for the expirer to remove an expired object", "expirer", ""},
		{"sandbox.up", "wait until e/box is healthy", "healthy", ""},
		{"sandbox.reap", "warn the owner of e/box", "sandbox.reap", ""},
	} {
		step := actions.StepRecord{Name: c.name, Target: fleet.Target{Kind: fleet.KindService}}
		if key, part := ledger.ReleasedKey(&actions.RunRecord{Kind: c.kind}, step); key != c.key || part != c.part {
			t.Errorf("%s, %q: key %q and part %q, want %q and %q", c.kind, c.name, key, part, c.key, c.part)
		}
	}
}
