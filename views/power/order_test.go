package power

import (
	"strings"
	"testing"

	"ringside/actions/problem"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
)

func TestAHostIsRankedAndCountedByAllItsProblems(t *testing.T) {
	w := ring(4, 2)
	for _, name := range []string{"sw001", "sw003"} {
		w.put(name, func(f *bmcstate.Facts) { f.Power = bmcstate.Off })
	}
	snap := w.snapshot()
	snap.Problems = []problem.Problem{
		{Subject: fleet.Target{Kind: fleet.KindNode, Name: "sw004"}, Severity: problem.Critical, Text: "disk 96% full"},
		{Subject: fleet.Target{Kind: fleet.KindNode, Name: "sw003"}, Severity: problem.Warning, Text: "node is down"},
	}
	s := newScreen(func(string) (controller, bool) { return nil, false })
	s.Resize(140, 37)
	s.Refresh(snap)

	for i, want := range []struct{ host, finding string }{{"sw004", "disk 96% full"}, {"sw003", "node is down"}} {
		it := s.list.Shown()[i]
		if finding := findingCell(s, it).Text; it.name != want.host || !strings.HasSuffix(finding, want.finding) {
			t.Errorf("row %d: got %s with %q, want %v", i, it.name, finding, want)
		}
	}
	for place, header := range map[string]string{"Hosts": s.list.Status(), "Home": readMap(snap).Notes(s.look.Theme)[0]} {
		if !strings.Contains(header, "1 critical") {
			t.Errorf("%s counts %q, want 1 critical", place, header)
		}
	}
}
