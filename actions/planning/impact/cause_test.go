package impact

import (
	"fmt"
	"strings"
	"testing"

	"ringside/backends/bmc"
	"ringside/backends/fleet"
)

// Problems on a powered-off host or an unreachable engine are reported under that cause.
func TestExplain(t *testing.T) {
	f, s := rackOf(2, fleet.Reading{At: noon, Facts: &bmc.Facts{Power: bmc.Off, Was: bmc.On, Changed: ago(60e9)}})
	f.Engines = []fleet.Engine{{Name: "dark", Host: "sw001"}, {Name: "hung", Host: "sw009"}}
	list := Power(f, s, nil, nil, noon)
	about := func(id, kind, scope, name string) {
		list = append(list, Problem{ID: id, Severity: Critical, Subject: fleet.Target{Kind: kind, Scope: scope, Name: name}, Text: "ill"})
	}
	about("docker/unreachable/dark", fleet.KindEngine, "", "dark")
	about("docker/unhealthy/1", fleet.KindContainer, "dark", "web")
	about("docker/unreachable/hung", fleet.KindEngine, "", "hung")
	about("docker/unhealthy/2", fleet.KindContainer, "hung", "api")
	about("swift/silent/sw002", fleet.KindNode, "objects", "sw002")
	about("swift/full/sw003", fleet.KindDevice, "objects", "sw003/d1")
	Explain(f, list)
	var got []string
	for _, p := range Causes(list) {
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
