package command

import (
	"slices"
	"testing"

	"ringside/actions/problem"
	"ringside/backends/fleet"
	"ringside/views/screen"
)

func TestAckPicksARangeOutOfAGroup(t *testing.T) {
	group := problem.Problem{ID: "stopped", Subject: fleet.Target{Kind: problem.KindHosts, Name: "h[1-3]"}}
	for _, name := range []string{"h1", "h2", "h3"} {
		group.Members = append(group.Members, problem.Problem{ID: problem.ID("stopped/" + name), Subject: fleet.Target{Kind: problem.KindHosts, Name: name}})
	}

	for name, want := range map[string][]string{"h[1-3]": {"stopped"}, "h[2-5]": {"stopped/h2", "stopped/h3"}, "h[4-5]": nil, "h[1-": nil} {
		found, unknown := chooseProblems(&screen.Snapshot{Problems: []problem.Problem{group}}, []string{name})
		var got []string
		for _, k := range found {
			got = append(got, k.Problem)
		}
		if !slices.Equal(got, want) || (unknown != nil) != (want == nil) {
			t.Errorf("%s: got %q, unknown %q; want %q", name, got, unknown, want)
		}
	}
}
