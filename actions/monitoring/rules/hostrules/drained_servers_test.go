package hostrules_test

import (
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/rules/hostrules"
	"ringside/actions/reading/readingtest"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

func TestADrainedServerIsQuietAtFirstAndThenAWarning(t *testing.T) {
	web1 := fleet.Host{Name: "web1", IPs: []string{"192.0.2.1"}}
	drainedByRun := actions.RunRecord{Status: actions.Interrupted, Steps: []actions.StepRecord{
		{Target: web1.Target(), Notes: actions.Notes{}.WithDrainedServers([]actions.DrainedServer{{Front: "lb", Name: "shop/web1"}})},
	}}
	const warning = "warning web1: shop/web1 is drained in HAProxy on lb"

	for name, c := range map[string]struct {
		age        time.Duration
		isNotAsked bool
		quiet      map[string]string
		runs       []actions.RunRecord

		want      string
		wantQuiet int
	}{
		"just now":            {age: time.Second, wantQuiet: 1},
		"for ten minutes":     {age: 10 * time.Minute, want: warning},
		"without drain: true": {age: time.Hour, isNotAsked: true},
		"on hold":             {age: time.Hour, quiet: map[string]string{"web1": "a new disk"}},
		"in a live run":       {age: time.Hour, runs: []actions.RunRecord{{Alive: true, Status: actions.Running, Targets: []fleet.Target{web1.Target()}}}},
		"a run's own problem": {age: time.Hour, runs: []actions.RunRecord{drainedByRun}},
	} {
		f := &fleet.Fleet{Hosts: []fleet.Host{{Name: "lb", Drain: !c.isNotAsked}, web1}}
		server := survey.PoolServer{Pool: "shop", Name: "web1", Address: "192.0.2.1", TakenOut: &survey.TakenOut{Since: readingtest.Noon.Add(-c.age)}}
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: survey.SourceOf("lb"), At: readingtest.Noon, Facts: &survey.Facts{Carried: survey.Carried{Pools: []survey.PoolServer{server}}}})

		overdue, recent := hostrules.DrainedServers(f, hostrules.ReportBalancers(f, store.State()), c.quiet, c.runs)
		if got := readingtest.Describe(overdue); got != c.want || len(recent) != c.wantQuiet {
			t.Errorf("%s: got %q and %d quiet lines, want %q and %d", name, got, len(recent), c.want, c.wantQuiet)
		}
	}
}
