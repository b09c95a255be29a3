package cli

import (
	"testing"

	"ringside/actions"
	"ringside/backends/fleet"
)

func TestYesAlonePassesNoLeakAndNoLoss(t *testing.T) {
	deploy := actions.Plan{Kind: "service.deploy"}
	rollback := actions.Plan{Kind: "service.rollback", Urgent: true}

	for name, c := range map[string]struct {
		plan                   actions.Plan
		warning                string
		isAsked, hasTheSetting bool
		wantsStrict            bool
	}{
		"downtime":              {plan: deploy, warning: "services/outage"},
		"a power cut":           {plan: actions.Plan{Kind: "power.force"}, warning: "data/unsaved"},
		"a leak":                {plan: deploy, warning: "proxy/opened", wantsStrict: true},
		"a loss":                {plan: deploy, warning: "data/layer", wantsStrict: true},
		"a loss, at a prompt":   {plan: deploy, warning: "data/layer", isAsked: true},
		"a removal's own loss":  {plan: actions.Plan{Kind: "container.remove"}, warning: "data/layer"},
		"a rollback's leak":     {plan: rollback, warning: "proxy/opened", hasTheSetting: true},
		"a rollback's loss":     {plan: rollback, warning: "data/left", wantsStrict: true},
		"downtime, with strict": {plan: deploy, warning: "services/outage", hasTheSetting: true, wantsStrict: true},
		"a backup, with strict": {plan: actions.Plan{Kind: "service.backup"}, warning: "backup/stalls", hasTheSetting: true},
	} {
		a := App{Config: &Config{Fleet: &fleet.Fleet{StrictWarnings: c.hasTheSetting}}, Flags: &Flags{Yes: !c.isAsked}}
		c.plan.Findings = []actions.Finding{actions.NewFinding(c.warning, actions.Warn, "shop", "")}
		if got := a.isStrictWith(&c.plan); got != c.wantsStrict {
			t.Errorf("%s: got strict: %t, want %t", name, got, c.wantsStrict)
		}
	}
}
