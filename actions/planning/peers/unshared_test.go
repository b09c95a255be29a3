package peers_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/planning/peers"
	"ringside/backends/fleet"
	"ringside/backends/webserver"
)

// newShop returns a balancer, two web hosts and a database that one of them is connected to.
func newShop() *site {
	s := newSite()
	s.addFront(map[string]webserver.MemberState{"web1": webserver.Up, "web2": webserver.Up})
	s.add(fleet.Host{Name: "web1", IPs: []string{"192.0.2.1"}}, "nginx:80 app:local")
	s.add(fleet.Host{Name: "web2"}, "nginx:80 redis:6379")
	s.add(fleet.Host{Name: "db"}, "postgresql@15-main:5432 node_exporter:9100 cache:local")
	s.store.Put(fleet.Reading{Source: peers.ClientsSource("db"), At: time.Now(), Facts: []webserver.Contact{{Address: "192.0.2.1", Port: 5432}}})
	return s
}

func TestWhatHasNoWorkingPeerIsNamed(t *testing.T) {
	const balancer = "warn peers/only-balancer: the only load balancer of pool shop; no working peer serves port 80 (nginx)"
	const database = "note peers/none: no working peer serves port 5432 (postgresql@15-main), used by web1"
	adding := func(name, daemons string) func(*site) {
		return func(s *site) { s.add(fleet.Host{Name: name}, daemons) }
	}
	withOwnSites := func(s *site) {
		s.add(fleet.Host{Name: "blog"}, "caddy:443")
		s.add(fleet.Host{Name: "wiki"}, "caddy:443")
		s.serve("blog", 443, "news.example")
		s.serve("wiki", 443, "docs.example")
	}

	for _, c := range []struct {
		down   string
		change func(*site)
		want   string
	}{
		{down: "lb", want: balancer},
		{down: "lb/nginx", want: balancer},
		{down: "lb", change: adding("lb2", "nginx:80")},
		{down: "lb", change: adding("lb2", "nginx:failed"), want: "note peers/none: no working peer serves port 80 (nginx)"},
		{down: "db", want: database},
		{down: "db/postgresql", want: database},
		{down: "db", change: adding("db2", "postgresql@15-main:5432")},
		{down: "db/cache"},
		{down: "db/node_exporter"},
		{down: "web1"},
		{down: "web2/nginx"},
		{down: "web2", want: "note peers/none: no working peer serves port 6379 (redis)"},
		{down: "blog", change: withOwnSites, want: "note peers/none: no working peer serves port 443 (caddy)"},
		{down: "old/app", change: adding("old", "silent"), want: "note peers/ports-unknown: its ports are unknown, and it has no known peer"},
	} {
		s := newShop()
		if c.change != nil {
			c.change(s)
		}
		target := fleet.Target{Kind: fleet.KindHost, Name: c.down}
		if host, unit, isUnit := strings.Cut(c.down, "/"); isUnit {
			target = fleet.Target{Kind: fleet.KindUnit, Scope: host, Name: unit}
		}

		got := ""
		for _, f := range peers.NewView(&s.Fleet, s.store.State()).FindUnshared(actions.TakesDown.On(target)) {
			got += fmt.Sprintf("%s %s: %s", f.Level, f.ID(), f.Text)
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.down, got, c.want)
		}
	}
}

func TestAUnitThatStopsOnAWholePoolIsNamed(t *testing.T) {
	s := newSite()
	s.addFront(map[string]webserver.MemberState{"web1": webserver.Up, "web2": webserver.Up})
	var apps []fleet.Target
	for _, host := range []string{"web1", "web2"} {
		s.add(fleet.Host{Name: host}, "nginx:80 app:local")
		apps = append(apps, fleet.Target{Kind: fleet.KindUnit, Scope: host, Name: "app"})
	}

	for name, c := range map[string]struct {
		effects []actions.Effect
		want    int
	}{
		"stopped on both":   {actions.TakesDown.On(apps...), 2},
		"stopped on one":    {actions.TakesDown.On(apps[0]), 0},
		"restarted on both": {actions.TakesDown.InManner(actions.ByRestart, apps...), 0},
	} {
		if got := peers.NewView(&s.Fleet, s.store.State()).FindUnshared(c.effects); len(got) != c.want {
			t.Errorf("%s: got %v, want %d findings", name, got, c.want)
		}
	}
}
