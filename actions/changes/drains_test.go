package changes

import (
	"slices"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/running/drains"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/change"
	"ringside/backends/ssh/survey"
)

func TestWhichChangesDrain(t *testing.T) {
	f := &fleet.Fleet{Hosts: []fleet.Host{{Name: "web1", SSH: &fleet.SSH{}}, {Name: "web2", SSH: &fleet.SSH{}}}}
	fleet.Changes.Set(f, fleet.Change{Name: "site", Hosts: []string{"web[1-2]"}, Directory: t.TempDir(), Script: "run"})
	pool := ssh.NewPool(f.Hosts, "")
	defer pool.Close()
	set := NewSet(f, survey.NewSource(f, pool), t.TempDir())

	reload := func(unit string) change.Effect { return change.Effect{Kind: change.Restart, Name: unit, Reload: true} }
	restart := func(unit string) change.Effect { return change.Effect{Kind: change.Restart, Name: unit} }
	both := []string{"web1", "web2"}
	for name, c := range map[string]struct {
		effect   change.Effect
		isSticky bool
		want     []string
	}{
		"a web server's reload":             {effect: reload("nginx.service"), want: []string{"web1"}},
		"the same with sticky sessions":     {effect: reload("nginx"), isSticky: true},
		"another daemon's reload":           {effect: reload("php8.2-fpm"), want: both},
		"a restart":                         {effect: restart("nginx"), want: both},
		"a unit that was not read":          {effect: restart("node_exporter"), want: both},
		"a unit without a listening socket": {effect: restart("mailer")},
		"a package":                         {effect: change.Effect{Kind: change.Other, Name: "install php8.2-gd"}, want: both},
		"a command":                         {effect: change.Effect{Kind: change.Command, Name: "./upgrade"}, want: both},
		"a command on another host":         {effect: change.Effect{Kind: change.Command, Name: "./notify", Host: "lb"}},
		"only a file":                       {effect: change.Effect{Kind: change.File, Name: "/etc/motd"}},
	} {
		p := &params{
			Change:   set.Stores[0].Change,
			Groups:   []foreseen{{Hosts: both, Effects: []change.Effect{c.effect}}},
			Waves:    [][]string{{"web1"}, {"web2"}},
			Canaries: 1,
			Drains:   drains.Servers{},
		}
		p.drainRule = drainRule{servers: p.Drains, withoutListener: map[string][]string{}}
		for _, host := range both {
			p.Drains[host] = []drains.Server{{Front: "lb", Name: "shop/" + host, IsSticky: c.isSticky}}
			p.drainRule.withoutListener[host] = []string{"mailer"}
		}

		plan, err := set.plan(&actions.Env{Fleet: f, Now: time.Now}, p, nil)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}

		var drained []string
		for _, step := range plan.Steps {
			if step.Key == actions.StepDrain {
				drained = append(drained, step.Target.Name)
			}
		}
		if !slices.Equal(drained, c.want) {
			t.Errorf("%s: got drains of %v, want %v", name, drained, c.want)
		}
	}
}
