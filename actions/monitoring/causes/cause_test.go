package causes

import (
	"fmt"
	"strings"
	"testing"

	"ringside/actions/monitoring/rules/powerrules"
	"ringside/actions/problem"
	"ringside/actions/reading/readingtest"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
)

// Problems on a powered-off host or an unreachable engine are reported under that cause.
func TestExplain(t *testing.T) {
	f, s := readingtest.Rack(2, fleet.Reading{At: readingtest.Noon, Facts: &bmcstate.Facts{Power: bmcstate.Off, Was: bmcstate.On, Changed: readingtest.Ago(60e9)}})
	f.Engines = []fleet.Engine{{Name: "dark", Host: "sw001"}, {Name: "hung", Host: "sw009"}}
	list := powerrules.Problems(f, s, nil, nil, readingtest.Noon)
	about := func(id, kind, scope, name string) {
		list = append(list, problem.Problem{ID: problem.ID(id), Severity: problem.Critical, Subject: fleet.Target{Kind: kind, Scope: scope, Name: name}, Text: "ill"})
	}
	about("docker/unreachable/dark", fleet.KindEngine, "", "dark")
	about("docker/unhealthy/1", fleet.KindContainer, "dark", "web")
	about("docker/unreachable/hung", fleet.KindEngine, "", "hung")
	about("docker/unhealthy/2", fleet.KindContainer, "hung", "api")
	about("swift/silent/sw002", fleet.KindNode, "objects", "sw002")
	about("swift/full/sw003", fleet.KindDevice, "objects", "sw003/d1")
	Explain(f, list)
	var got []string
	for _, p := range ListRoots(list) {
		got = append(got, fmt.Sprint(p.Subject, ": ", p.Text, " / ", p.Why))
	}
	want := []string{
		"sw001: powered off unexpectedly; causes 2 other problems / dark ill, dark/web ill",
		"sw002: powered off unexpectedly; causes 1 other problem / objects/sw002 ill",
		"hung: ill; causes 1 other problem / hung/api ill",
		"objects/sw003/d1: ill / ",
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("got\n%s", strings.Join(got, "\n"))
	}
}
