package peers_test

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/planning/peers"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
	"ringside/backends/webserver"
)

// site is a fleet with its readings.
type site struct {
	fleet.Fleet
	store *watch.Store
}

func newSite() *site { return &site{store: watch.NewStore()} }

// add takes daemons such as "nginx:80", "app:local" and "app:failed", or "silent".
func (s *site) add(h fleet.Host, daemons string) {
	s.Hosts = append(s.Hosts, h)
	reading := fleet.Reading{Source: "ssh/" + h.Name, At: time.Now()}
	f := &survey.Facts{}
	f.Ports.Known = true
	for _, daemon := range slices.Sorted(strings.FieldsSeq(daemons)) {
		name, how, _ := strings.Cut(daemon, ":")
		service := survey.Service{Name: name, Nature: survey.Daemon, Active: "active", Sub: "running"}
		if number, _ := strconv.Atoi(how); how == "failed" {
			service.Active, service.Sub, service.Result = "failed", "failed", "exit-code"
		} else {
			f.Ports.Items = append(f.Ports.Items, survey.Port{Protocol: "tcp", Number: cmp.Or(number, 8000), Unit: name, Local: how == "local"})
		}
		f.Services.Items = append(f.Services.Items, service)
	}

	if daemons == "silent" {
		reading.Err = errors.New("timed out")
	} else {
		reading.Facts = f
	}
	s.store.Put(reading)
}

func (s *site) addFront(states map[string]webserver.MemberState) {
	s.add(fleet.Host{Name: "lb"}, "nginx:80")
	pool := webserver.Pool{Name: "shop"}
	for host := range states {
		pool.Members = append(pool.Members, webserver.Member{Name: host, Host: host, Port: 80, Interval: time.Second, Backup: host == "sorry"})
	}
	s.store.Put(fleet.Reading{Source: peers.FrontSource("lb"), At: time.Now(), Facts: &webserver.Front{Pools: []webserver.Pool{pool}, States: webserver.PoolStates{ByName: states}}})
}

func (s *site) serve(host string, port int, names ...string) {
	var sites []sitecheck.Site
	for _, name := range names {
		sites = append(sites, sitecheck.Site{Name: name, Port: port})
	}
	s.store.Put(fleet.Reading{Source: peers.ConfiguredSource(host), At: time.Now(), Facts: sites})
}

// addWithBMC adds a host without SSH. With an unknown power, its BMC does not answer.
func (s *site) addWithBMC(h fleet.Host, role string, power bmcstate.Power) {
	h.Role, h.BMC = role, &fleet.BMC{}
	s.Hosts = append(s.Hosts, h)

	reading := fleet.Reading{Source: bmcstate.SourceOf(h.Name), At: time.Now(), Err: errors.New("timed out")}
	if power != bmcstate.Unknown {
		reading.Facts, reading.Err = &bmcstate.Facts{Power: power}, nil
	}
	s.store.Put(reading)
}

func (s *site) groups() peers.Groups { return peers.NewView(&s.Fleet, s.store.State()).Groups() }

func TestWhoCanStandIn(t *testing.T) {
	for name, c := range map[string]struct {
		a, b  string
		roles [2]string
		front map[string]webserver.MemberState
		want  string // the working members of each group
	}{
		"the same daemon":                  {a: "nginx:80", b: "nginx:80", want: "[a b]"},
		"another port":                     {a: "nginx:80", b: "nginx:81"},
		"other roles":                      {a: "nginx:80", b: "nginx:80", roles: [2]string{"lb", "web"}},
		"known agents":                     {a: "ssh:22 node_exporter:9101", b: "ssh:22 node_exporter:9101"},
		"an unknown agent":                 {a: "spy:7000 nginx:80", b: "spy:7000 redis:6379"},
		"its daemon has failed":            {a: "nginx:80", b: "nginx:failed", want: "[a]"},
		"the application has failed":       {a: "nginx:80 app:local", b: "nginx:80 app:failed", want: "[a]"},
		"something else has failed":        {a: "nginx:80 fail2ban:local", b: "nginx:80 old:failed fail2ban:failed", want: "[a b]"},
		"each lacks something":             {a: "nginx:80 x:local y:failed", b: "nginx:80 x:failed y:local", want: "[a b]"},
		"a role without its daemon":        {a: "nginx:80", roles: [2]string{"web", "web"}, want: "[a]"},
		"drained":                          {a: "nginx:80", b: "nginx:80", front: map[string]webserver.MemberState{"a": webserver.Up, "b": webserver.Drained}, want: "[a]"},
		"only SSH fails":                   {a: "nginx:80", b: "silent", front: map[string]webserver.MemberState{"a": webserver.Up, "b": webserver.Up}, want: "[a b]"},
		"a front is no peer of its server": {a: "nginx:80", front: map[string]webserver.MemberState{"a": webserver.Up}},
	} {
		s := newSite()
		s.add(fleet.Host{Name: "a", Role: c.roles[0]}, c.a)
		s.add(fleet.Host{Name: "b", Role: c.roles[1]}, c.b)
		s.add(fleet.Host{Name: "elsewhere", Role: c.roles[0], Environment: "staging"}, c.a)
		if c.front != nil {
			s.addFront(c.front)
		}

		got := ""
		for _, g := range s.groups() {
			got += fmt.Sprint(g.Working())
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// restartsOf returns a plan's effects on hosts, or on a unit of theirs.
func restartsOf(waves [][]string, unit string, awaited bool) [][]actions.Effect {
	effects := make([][]actions.Effect, len(waves))
	for i, wave := range waves {
		for _, host := range wave {
			target := fleet.Target{Kind: fleet.KindHost, Name: host}
			if unit != "" {
				target = fleet.Target{Kind: fleet.KindUnit, Scope: host, Name: unit}
			}
			effects[i] = append(effects[i], actions.Effect{Verb: actions.TakesDown, Manner: actions.ByRestart, Target: target, Awaited: awaited})
		}
	}
	return effects
}

func TestTheLastWorkingPeer(t *testing.T) {
	s := newSite()
	s.add(fleet.Host{Name: "a"}, "nginx:80 app:local cron:local")
	s.add(fleet.Host{Name: "b"}, "nginx:80 app:failed cron:local")
	brokenFirst := s.groups().PlanReboots([]string{"a", "b"}, 20)

	for _, c := range []struct {
		waves      [][]string
		unit, want string
	}{
		{[][]string{{"a"}}, "", "peers/last"},
		{[][]string{{"a"}}, "app", "peers/last"},
		{[][]string{{"a"}}, "cron", ""},
		{[][]string{{"b"}}, "", ""},
		{brokenFirst, "", "peers/waits"},
		{brokenFirst, "app", ""},
		{brokenFirst, "nginx", "peers/last"},
	} {
		got := ""
		for _, f := range s.groups().Warn(restartsOf(c.waves, c.unit, true)) {
			got += f.ID()
		}
		if got != c.want {
			t.Errorf("a restart of %q on %v: got %q, want %q", c.unit, c.waves, got, c.want)
		}
	}
}

func TestARunsOwnStopIsNoFault(t *testing.T) {
	s := newSite()
	s.add(fleet.Host{Name: "a"}, "nginx:80 old:failed")
	s.add(fleet.Host{Name: "b"}, "nginx:80 old:local")

	groups := s.groups()
	groups.ExcuseStops(actions.TakesDown.On(fleet.Target{Kind: fleet.KindUnit, Scope: "a", Name: "old.service"}))
	if got := groups.Warn(restartsOf([][]string{{"b"}}, "nginx", true)); got != nil {
		t.Errorf("got %v, want no warning", got)
	}
}

// drawSite also returns the truth: the hosts of each job and place, and those that work.
func drawSite(r *rand.Rand) (s *site, jobs map[string][]string, works map[string]bool) {
	s, jobs, works = newSite(), map[string][]string{}, map[string]bool{}
	pool := map[string]webserver.MemberState{}
	faultRate := r.IntN(3) * 20

	for i := range 2 + r.IntN(30) {
		h := fleet.Host{Name: fmt.Sprint("h", i), Environment: []string{"production", "staging"}[r.IntN(2)], Site: []string{"east", "west"}[r.IntN(2)]}
		works[h.Name] = r.IntN(100) >= faultRate
		job := []string{"pool", "role", "daemon", "shop.test", "blog.test", "bmc", h.Name}[r.IntN(7)]

		var healthy, broken string
		switch job {
		case "pool":
			healthy, broken = "nginx:80", "nginx:80"
			pool[h.Name] = webserver.Up
			if !works[h.Name] {
				pool[h.Name] = []webserver.MemberState{webserver.Down, webserver.Drained}[r.IntN(2)]
			}
		case "role":
			h.Role = "db"
			healthy, broken = "mysql:3306", []string{"silent", "mysql:failed"}[r.IntN(2)]
		case "daemon":
			healthy, broken = "named:53", "named:failed"
		case "shop.test", "blog.test":
			h.Role, h.Site = "any site", "" // a role without sites, as a careless inventory has
			healthy, broken = "caddy:443", []string{"silent", "caddy:failed"}[r.IntN(2)]
			if works[h.Name] {
				s.serve(h.Name, 443, job)
			}
		}

		switch {
		case job == "bmc":
			s.addWithBMC(h, "switch", map[bool]bmcstate.Power{true: bmcstate.On, false: bmcstate.Off}[works[h.Name]])
		case works[h.Name]:
			s.add(h, healthy+" zabbix-agent:10050")
		default:
			s.add(h, broken)
		}
		for _, place := range []string{h.Environment, h.Environment + " " + h.Site} {
			if place == h.Environment+" " {
				continue
			}
			jobs[job+" in "+place] = append(jobs[job+" in "+place], h.Name)
		}
	}

	s.add(fleet.Host{Name: "sorry", Environment: "production"}, "nginx:80")
	pool["sorry"] = webserver.Up
	s.addFront(pool)
	maps.DeleteFunc(jobs, func(_ string, hosts []string) bool { return len(hosts) < 2 })
	return s, jobs, works
}

// takesOnlyServer reports whether a warning is about hosts that have no peer in truth, and seem to have one:
// a backup server, a host that is down, or the only host of another site. Their users do get no answer.
func takesOnlyServer(f actions.Finding) bool {
	return strings.Contains(f.Text, "only a backup server") || strings.Contains(f.Text, "on port 443") || strings.Contains(f.Text, "role any site")
}

func TestNoPlanWithoutAWarningEmptiesAGroup(t *testing.T) {
	for seed := range uint64(2000) {
		r := rand.New(rand.NewPCG(seed, 0))
		s, jobs, works := drawSite(r)
		targets := slices.DeleteFunc(slices.Sorted(maps.Keys(works)), func(string) bool { return r.IntN(4) == 0 })
		groups, isParted, isAwaited := s.groups(), r.IntN(3) > 0, r.IntN(5) > 0

		waves := slices.Collect(slices.Chunk(targets, 1+r.IntN(8)))
		if isParted {
			waves = groups.PlanReboots(targets, 20)
		}
		if got := slices.Sorted(slices.Values(slices.Concat(waves...))); !slices.Equal(got, targets) {
			t.Fatalf("seed %d: the waves have %v, want %v", seed, got, targets)
		}

		var emptied, down []string
		anyIsDead := false // without a working member, nothing shows which daemon matters
		for _, wave := range waves {
			if isAwaited {
				down = nil
			}
			down = append(down, wave...)

			for job, hosts := range jobs {
				working := slices.DeleteFunc(slices.Clone(hosts), func(h string) bool { return !works[h] })
				up := slices.DeleteFunc(slices.Clone(working), func(h string) bool { return slices.Contains(down, h) })
				anyIsDead = anyIsDead || len(working) == 0
				if len(working) > 0 && len(up) == 0 {
					emptied = append(emptied, job)
				}
				if strings.Contains(job, ".test") { // a host that is down does not say which site it had
					hosts = working
				}
				if least := min((len(hosts)+1)/2, len(working)-1); isParted && isAwaited && len(up) < least {
					t.Fatalf("seed %d: wave %v leaves %v of %s, want %d hosts", seed, wave, up, job, least)
				}
			}
		}

		warnings := groups.Warn(restartsOf(waves, "", isAwaited))
		warnings = slices.DeleteFunc(warnings, func(f actions.Finding) bool { return emptied == nil && takesOnlyServer(f) })
		isMissed, isNeedless := emptied != nil && len(warnings) == 0, emptied == nil && len(warnings) > 0
		if isMissed || (isNeedless && !anyIsDead) {
			t.Fatalf("seed %d: %v empties %v, and has the warnings %v", seed, waves, emptied, warnings)
		}
	}
}
