package alerts

import (
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/actions/reading/readingtest"
	"ringside/backends/fleet"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

func TestOnlyAnAcceptedLossOfQuorumIsQuiet(t *testing.T) {
	o := readingtest.NewCluster(t).Poll()
	now := time.Now()
	turn := actions.Hold{Target: fleet.Target{Kind: fleet.KindHost, Name: "sw001"}, Since: now, Purpose: actions.InWave("1")}
	alert := map[string]string{"problem": string(problem.BelowQuorum.Of(o.Cluster.Name)), "severity": "critical"}

	for accepted, want := range map[string]bool{"maintenance/handoffs": true, "environment": false} {
		run := actions.RunRecord{ID: "1", Status: actions.Running, Alive: true}
		run.Consent.Accepted = []actions.Acceptance{{ID: accepted}}
		m := Moment{Now: now, Fleet: &fleet.Fleet{}, State: &watch.State{}, Clusters: []*swift.Overview{o}, Holds: []actions.Hold{turn}, Runs: []actions.RunRecord{run}}

		if why := whyQuiet(new(Planner).Silences(m), alert); (why != "") != want {
			t.Errorf("with %s accepted: got the silence %q, want one: %v", accepted, why, want)
		}
	}
}
