package cli

import (
	"testing"

	"ringside/actions"
)

func TestYesAloneDoesNotPassAWarningThatNeedsItsKey(t *testing.T) {
	for _, c := range []struct{ yes, needsKey, wantsStrict bool }{
		{yes: true, needsKey: true, wantsStrict: true},
		{yes: true},
		{needsKey: true}, // a person confirms it
	} {
		a := App{Config: &Config{}, Flags: &Flags{Yes: c.yes}}
		plan := &actions.Plan{Findings: []actions.Finding{{Level: actions.Warn, NeedsKey: c.needsKey}}}
		if got := a.isStrictWith(plan); got != c.wantsStrict {
			t.Errorf("%+v: got strict: %t", c, got)
		}
	}
}
