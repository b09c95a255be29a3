package screen

import (
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/problem"
)

func TestAcknowledge(t *testing.T) {
	now := time.Now()
	problems := []problem.Problem{
		{ID: "known", Severity: problem.Critical}, {ID: "worse", Severity: problem.Critical},
		{ID: "expired", Severity: problem.Warning}, {ID: "new", Severity: problem.Warning},
	}
	snap := Snapshot{Problems: problems, Now: now, Acks: []actions.Ack{
		{Problem: "known", Critical: true, By: "mika", Until: now.Add(time.Hour)},
		{Problem: "worse", By: "mika", Until: now.Add(time.Hour)},
		{Problem: "expired", By: "mika", Until: now},
		{Problem: "cleared", By: "mika", Until: now.Add(time.Hour)},
	}}
	snap.acknowledge()
	var got []string
	for _, p := range problems {
		got = append(got, string(p.ID)+":"+p.Acked)
	}
	if s := strings.Join(got, " "); s != "worse: expired: new: known:acknowledged by mika" {
		t.Error(s)
	}
}
