package screen

import (
	"fmt"
	"testing"

	"ringside/actions/problem"
	"ringside/backends/fleet"
)

func TestCuresOfHostsAndDaemons(t *testing.T) {
	f := &fleet.Fleet{Hosts: []fleet.Host{{Name: "web1"}, {Name: "web2"}}}
	onBoth := func(memberID string) problem.Problem {
		return problem.Problem{ID: "a group", Subject: fleet.Target{Kind: problem.KindHosts, Name: "web[1-2]"}, Members: []problem.Problem{{ID: problem.ID(memberID)}}}
	}

	for want, p := range map[string]problem.Problem{
		"units.start [web1/app web2/app]":   onBoth("ssh///unit/app/failed/web1"),
		"units.restart [web1/app web2/app]": onBoth("ssh///unit/app/frozen/web1"),
		"power.on [web2]":                   {ID: "bmc/off/web2", Subject: f.Hosts[1].Target()},
	} {
		cure, _ := Systems{}.NextStep(f, p).Msg.(Act)
		if got := fmt.Sprint(cure.Action, " ", cure.Targets); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestEvidenceComesFirst(t *testing.T) {
	f := &fleet.Fleet{Hosts: []fleet.Host{{Name: "web1"}}}
	host := fleet.Target{Kind: problem.KindHosts, Name: "web1"}
	for want, p := range map[string]problem.Problem{
		"logs [app]": {ID: "docker/loop/e1/app", Subject: fleet.Target{Kind: fleet.KindContainer, Name: "app"}},
		"what fills it [hosts run web1 -- du -xah -d 4 / | sort -rh | head -n 20]":               {ID: "ssh///disk/full//web1", Subject: host},
		"what fills it [hosts run web1 -- du -xah -d 4 '/a;b' --inodes | sort -rh | head -n 20]": {ID: "ssh///disk/inodes/a;b/web1", Subject: host},
	} {
		next := Systems{}.NextStep(f, p)
		if got := fmt.Sprint(next.Does, " ", next.Msg); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
