package changes

import (
	"fmt"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/planning/peers"
	"ringside/backends/fleet"
	"ringside/backends/ssh/change"
	"ringside/backends/watch"
)

func TestRebootsLeaveARoleAHost(t *testing.T) {
	f := &fleet.Fleet{Hosts: []fleet.Host{{Name: "db"}, {Name: "lb1", Role: "lb"}, {Name: "lb2", Role: "lb"}}}
	env := &actions.Env{Fleet: f, Now: time.Now, State: func() *watch.State { return new(watch.State) }}

	for _, c := range []struct {
		effect change.Effect
		args   actions.Args
		want   string
	}{
		{change.Effect{}, nil, "[[db] [lb1 lb2]] 0"},
		{change.Effect{Reboot: true}, nil, "[[db] [lb1] [lb2]] 0"},
		{change.Effect{MayReboot: true}, nil, "[[db] [lb1] [lb2]] 0"},
		{change.Effect{Reboot: true}, actions.Args{"wave": "5"}, "[[db] [lb1 lb2]] 1"},
	} {
		p := &params{Groups: []foreseen{{namesOf(f.Hosts), []change.Effect{c.effect}}}}
		p.peers = peers.NewView(f, nil).Groups()
		p.planWaves(env, f.Hosts, c.args)
		var last []actions.Effect
		for _, host := range p.Waves[len(p.Waves)-1] {
			if c.effect.Reboot {
				last = append(last, actions.TakesDown.On(fleet.Target{Kind: fleet.KindHost, Name: host})...)
			}
		}
		if got := fmt.Sprint(p.Waves, len(p.peers.Warn([][]actions.Effect{last}))); got != c.want {
			t.Errorf("%+v with %v: waves and warnings are %s, want %s", c.effect, c.args, got, c.want)
		}
	}
}

func TestMissedRebootIsRemembered(t *testing.T) {
	r := change.Record{Failed: "the handler failed", OldBoot: "first"}
	for _, c := range []struct{ boot, want string }{{"first", "still needs a reboot, which a failed run skipped"}, {"second", ""}} {
		note(&r, &change.Store{}, "h1", &change.Facts{Revision: "abc"}, &change.Preview{Boot: c.boot}, false)
		if got := r.Trouble(change.Situation{}); got != c.want {
			t.Errorf("in the %s boot: got %q, want %q", c.boot, got, c.want)
		}
	}
}
