package alerts_test

import (
	"testing"
	"time"

	"ringside/actions/problem"
	"ringside/backends/fleet"
)

func TestOneFailedPassOfReplicationPagesNobody(t *testing.T) {
	s := newShop(t, 2)
	node := fleet.Target{Kind: fleet.KindNode, Scope: "objects", Name: "n1"}
	s.given = []problem.Problem{{ID: problem.Swift.Symptom("replication").Of("objects", "n1"), System: "swift", Severity: problem.Warning, Subject: node}}

	s.wait(90 * time.Second)
	s.expect()
	s.wait(time.Minute)
	s.expect("warning " + string(s.given[0].ID))
}
