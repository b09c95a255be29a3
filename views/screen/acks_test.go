package screen

import (
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/planning/impact"
)

func TestAcknowledge(t *testing.T) {
	now := time.Now()
	problems := []impact.Problem{
		{ID: "known", Severity: impact.Critical}, {ID: "worse", Severity: impact.Critical},
		{ID: "expired", Severity: impact.Warning}, {ID: "new", Severity: impact.Warning},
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
		got = append(got, p.ID+":"+p.Acked)
	}
	if s := strings.Join(got, " "); s != "worse: expired: new: known:acknowledged by mika" {
		t.Error(s)
	}
}
