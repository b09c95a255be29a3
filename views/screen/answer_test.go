package screen

import (
	"strings"
	"testing"

	"ringside/actions/problem"
	"ringside/backends/fleet"
	"ringside/views/kit"
)

func TestAHostsAnswerHasOnlyItsOwnPartOfAProblem(t *testing.T) {
	member := func(host string) problem.Problem {
		return problem.Problem{ID: problem.ID("ssh///unit/app/failed/" + host), Subject: fleet.Target{Kind: problem.KindHosts, Name: host}, Text: "app has failed", Why: "exit \x1b[2J1", Do: "start it"}
	}
	snap := &Snapshot{
		Fleet:    &fleet.Fleet{Hosts: []fleet.Host{{Name: "h1"}, {Name: "h2"}}},
		Problems: []problem.Problem{{Members: []problem.Problem{member("h1"), member("h2")}}},
	}
	a := snap.AnswerFor(fleet.Target{Kind: fleet.KindHost, Name: "h2"})
	a.AddFact("Runs", "app")

	if act, _ := a.TakeNextStep()().(Act); len(act.Targets) != 1 || act.Targets[0].String() != "h2/app" {
		t.Errorf("the next step is %+v, want one for h2/app", act)
	}
	for rows, want := range map[int]string{
		0: "! app has failed|  exit 1|  start it||Runs        app",
		3: "! app has failed|  exit 1|Runs        app",
		1: "! app has failed",
	} {
		if got := strings.Join(a.Lines(Look{Theme: &kit.Theme{Glyph: kit.Unicode}}, snap.Now, 80, rows), "|"); got != want {
			t.Errorf("in %d rows: got %q, want %q", rows, got, want)
		}
	}
}
