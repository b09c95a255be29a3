package health

import (
	"testing"

	"ringside/backends/sitecheck"
)

func TestWhichEndsAreHarmless(t *testing.T) {
	for name, c := range map[string]struct {
		was, now       component
		rebooted       bool
		idle, finished bool
	}{
		"a daemon stops":                  {now: component{State: stopped}},
		"a socket's daemon stops":         {was: component{Lifetime: onDemand}, now: component{State: stopped}, idle: true},
		"a socket's daemon fails":         {was: component{Lifetime: onDemand}, now: component{State: failed}},
		"a worker recycles":               {was: component{Recycles: true}, now: component{Kind: kindUnit, State: missing, Recycles: true}, idle: true},
		"a worker begins to recycle":      {now: component{Kind: kindUnit, State: missing, Recycles: true}},
		"a job gives up":                  {was: component{Lifetime: perhapsJob}, now: component{State: failed, GaveUp: true}, finished: true},
		"a job is killed":                 {was: component{Lifetime: perhapsJob}, now: component{State: failed}},
		"no restart policy":               {was: component{Lifetime: untilBoot}, now: component{State: stopped}},
		"no restart policy, after a boot": {was: component{Lifetime: untilBoot}, now: component{State: stopped}, rebooted: true, finished: true},
	} {
		if got := c.now.isIdle(c.was); got != c.idle {
			t.Errorf("%s: idle is %v, want %v", name, got, c.idle)
		}
		if got := c.now.mayHaveFinished(c.was, c.rebooted); got != c.finished {
			t.Errorf("%s: finished is %v, want %v", name, got, c.finished)
		}
	}
}

func TestWhatCountsAsRecovered(t *testing.T) {
	good := component{WorksFully: true, Answer: sitecheck.Response{Status: 200}}
	if !good.worksAsWellAs(good) {
		t.Error("an unchanged component counts as worse")
	}

	for name, now := range map[string]component{
		"stopped":        {WorksFully: true, Answer: good.Answer, State: stopped},
		"crashing":       {WorksFully: true, Answer: good.Answer, Lifetime: crashLooping},
		"degraded":       {Answer: good.Answer},
		"a server error": {WorksFully: true, Answer: sitecheck.Response{Status: 500}},
	} {
		if now.worksAsWellAs(good) {
			t.Errorf("%s counts as recovered", name)
		}
	}
}
