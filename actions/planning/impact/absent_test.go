package impact

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/bmc"
	"ringside/backends/fleet"
)

func TestAbsent(t *testing.T) {
	t.Parallel()
	failing := func(why bmc.Trouble) fleet.Reading {
		return fleet.Reading{At: ago(time.Hour), Err: &fleet.Error{Trouble: why}}
	}
	apart := "docker/unreachable/e critical [docker/unhealthy/1]; swift/c/silent/n warning []"
	for name, c := range map[string]struct {
		bmc  fleet.Reading
		want string
	}{
		"off":          {fleet.Reading{At: noon, Facts: &bmc.Facts{Power: bmc.Off}}, "bmc/off/sw001 critical [docker/unhealthy/1 docker/unreachable/e swift/c/silent/n]"},
		"silent":       {failing(bmc.Silent), "bmc/gone/sw001 critical [bmc/unreachable/sw001 docker/unhealthy/1 docker/unreachable/e swift/c/silent/n]"},
		"on":           {fleet.Reading{At: noon, Facts: &bmc.Facts{Power: bmc.On}}, apart},
		"off just now": {fleet.Reading{At: noon, Facts: &bmc.Facts{Power: bmc.Off, Was: bmc.On, Changed: noon}}, apart},
		"BMC answers":  {failing(bmc.WrongPassword), "bmc/unreachable/sw001 warning []; " + apart},
	} {
		f, s := rackOf(1, c.bmc)
		f.Engines = []fleet.Engine{{Name: "e", Host: "sw001"}}
		list := append(Power(f, s, nil, nil, noon),
			Problem{ID: "docker/unreachable/e", Severity: Critical, Subject: fleet.Target{Kind: fleet.KindEngine, Name: "e"}},
			Problem{ID: "docker/unhealthy/1", Severity: Critical, Subject: fleet.Target{Kind: fleet.KindContainer, Scope: "e", Name: "web"}},
			Problem{ID: "swift/c/silent/n", Severity: Warning, Subject: fleet.Target{Kind: fleet.KindNode, Scope: "c", Name: "sw001"}})
		Explain(f, list)
		list = Absent(f, s, list, noon)
		effects := map[string][]string{}
		for _, p := range list {
			effects[p.Cause] = append(effects[p.Cause], p.ID)
		}
		var got []string
		for _, p := range Causes(list) {
			got = append(got, fmt.Sprint(p.ID, " ", p.Severity, " ", slices.Sorted(slices.Values(effects[p.ID]))))
		}
		if slices.Sort(got); strings.Join(got, "; ") != c.want {
			t.Errorf("%s: got %s", name, strings.Join(got, "; "))
		}
	}
}
