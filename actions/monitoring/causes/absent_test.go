package causes

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions/monitoring/rules/powerrules"
	"ringside/actions/problem"
	"ringside/actions/reading/readingtest"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
)

func TestAbsent(t *testing.T) {
	t.Parallel()
	failing := func(why bmcstate.Trouble) fleet.Reading {
		return fleet.Reading{At: readingtest.Ago(time.Hour), Err: &fleet.Error{Trouble: why}}
	}
	apart := "docker/unreachable/e critical [docker/unhealthy/1]; swift/c/silent/n warning []"
	for name, c := range map[string]struct {
		bmc  fleet.Reading
		want string
	}{
		"off":          {fleet.Reading{At: readingtest.Noon, Facts: &bmcstate.Facts{Power: bmcstate.Off}}, "bmc/off/sw001 critical [docker/unhealthy/1 docker/unreachable/e swift/c/silent/n]"},
		"silent":       {failing(bmcstate.Silent), "bmc/gone/sw001 critical [bmc/unreachable/sw001 docker/unhealthy/1 docker/unreachable/e swift/c/silent/n]"},
		"on":           {fleet.Reading{At: readingtest.Noon, Facts: &bmcstate.Facts{Power: bmcstate.On}}, apart},
		"off just now": {fleet.Reading{At: readingtest.Noon, Facts: &bmcstate.Facts{Power: bmcstate.Off, Was: bmcstate.On, Changed: readingtest.Noon}}, apart},
		"BMC answers":  {failing(bmcstate.WrongPassword), "bmc/unreachable/sw001 warning []; " + apart},
	} {
		f, s := readingtest.Rack(1, c.bmc)
		f.Engines = []fleet.Engine{{Name: "e", Host: "sw001"}}
		list := append(powerrules.Problems(f, s, nil, nil, readingtest.Noon),
			problem.Problem{ID: "docker/unreachable/e", Severity: problem.Critical, Subject: fleet.Target{Kind: fleet.KindEngine, Name: "e"}},
			problem.Problem{ID: "docker/unhealthy/1", Severity: problem.Critical, Subject: fleet.Target{Kind: fleet.KindContainer, Scope: "e", Name: "web"}},
			problem.Problem{ID: "swift/c/silent/n", Severity: problem.Warning, Subject: fleet.Target{Kind: fleet.KindNode, Scope: "c", Name: "sw001"}})
		Explain(f, list)
		list = GroupUnderAbsentHosts(f, s, list, readingtest.Noon)
		effects := map[string][]string{}
		for _, p := range list {
			effects[string(p.Cause)] = append(effects[string(p.Cause)], string(p.ID))
		}
		var got []string
		for _, p := range ListRoots(list) {
			got = append(got, fmt.Sprint(p.ID, " ", p.Severity, " ", slices.Sorted(slices.Values(effects[string(p.ID)]))))
		}
		if slices.Sort(got); strings.Join(got, "; ") != c.want {
			t.Errorf("%s: got %s", name, strings.Join(got, "; "))
		}
	}
}
