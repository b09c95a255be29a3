package peers_test

import (
	"fmt"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/webserver"
)

// warn returns the IDs of the warnings about restarting hosts together, or a unit of theirs.
func (s *site) warn(unit string, hosts ...string) (ids string) {
	for _, f := range s.groups().Warn(restartsOf([][]string{hosts}, unit, true)) {
		ids += f.ID()
	}
	return ids
}

// newWebHosts takes hosts such as "a shop.test", "b silent" and "c nginx:failed".
func newWebHosts(hosts ...string) *site {
	s := newSite()
	for _, text := range hosts {
		words := strings.Fields(text)
		if rest := words[1]; rest == "silent" || rest == "nginx:failed" {
			s.add(fleet.Host{Name: words[0]}, rest)
			continue
		}
		s.add(fleet.Host{Name: words[0]}, "nginx:80")
		s.serve(words[0], 80, words[1:]...)
	}
	return s
}

func TestOnlyAHostOfTheSameSiteIsASpare(t *testing.T) {
	blog := []string{"x blog.test", "y blog.test"}
	for name, c := range map[string]struct {
		hosts []string
		down  []string
		want  string
	}{
		"one of two":            {[]string{"a shop.test", "b shop.test"}, []string{"a"}, ""},
		"both":                  {[]string{"a shop.test", "b shop.test"}, []string{"a", "b"}, "waves/whole-role"},
		"a dead peer":           {[]string{"a shop.test", "b silent"}, []string{"a"}, "peers/last"},
		"a peer without nginx":  {[]string{"a shop.test", "b nginx:failed"}, []string{"a"}, "peers/last"},
		"a second site":         {[]string{"a shop.test blog.test", "b silent"}, []string{"a"}, "peers/last"},
		"a site without a peer": {[]string{"a wiki.test"}, []string{"a"}, ""},
		"another host is dead":  {[]string{"a shop.test", "b shop.test", "c silent"}, []string{"a"}, ""},
		"names of single hosts": {[]string{"a shop.test a.example", "b shop.test b.example", "c silent"}, []string{"a"}, ""},
	} {
		if got := newWebHosts(append(c.hosts, blog...)...).warn("", c.down...); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAHostThatTheRunHasTakenDownIsNoPossiblePeer(t *testing.T) {
	for awaited, want := range map[bool]int{false: 0, true: 1} {
		groups := newWebHosts("a shop.test", "b silent").groups()
		groups.ExcuseStops(restartsOf([][]string{{"b"}}, "", awaited)[0])
		if got := groups.Warn(restartsOf([][]string{{"a"}}, "", true)); len(got) != want {
			t.Errorf("awaited %t: got %v, want %d warnings", awaited, got, want)
		}
	}
}

func TestTagsSlowARunAndRaiseNoWarning(t *testing.T) {
	s := newSite()
	for i, tag := range []string{"shop", "shop", "blog", "blog", "blog", "blog"} {
		s.add(fleet.Host{Name: fmt.Sprint("h", i), Tags: []string{"web", tag}}, "nginx:80")
	}

	if got := s.groups().PlanReboots([]string{"h0", "h1"}, 20); len(got) != 2 {
		t.Errorf("got the waves %v, want one for each host", got)
	}
	if got := s.warn("", "h0", "h1"); got != "" {
		t.Errorf("got %q, want no warning", got)
	}
}

func TestABackupServerIsNoSpare(t *testing.T) {
	for _, c := range []struct {
		a, b       webserver.MemberState
		down, want string
	}{
		{webserver.Up, webserver.Up, "a", ""},
		{webserver.Up, webserver.Down, "a", "peers/last"},
		{webserver.Up, webserver.Down, "sorry", ""},
		{webserver.Down, webserver.Down, "sorry", "peers/last"},
	} {
		s := newWebHosts("a shop.test", "b shop.test", "sorry shop.test")
		s.addFront(map[string]webserver.MemberState{"a": c.a, "b": c.b, "sorry": webserver.Up})
		if got := s.warn("", c.down); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestInAPoolOnlyItsDaemonsCount(t *testing.T) {
	for _, role := range []string{"", "web"} {
		for daemons, want := range map[[2]string]string{
			{"worker:local", "worker:failed"}:   "",
			{"redis:6379", "redis:failed"}:      "",
			{"etcd:2380", "etcd:failed"}:        "",
			{"php-fpm:local", "php-fpm:failed"}: "peers/last",
		} {
			s := newSite()
			s.add(fleet.Host{Name: "a", Role: role}, "nginx:80 "+daemons[0])
			s.add(fleet.Host{Name: "b", Role: role}, "nginx:80 "+daemons[1])
			s.addFront(map[string]webserver.MemberState{"a": webserver.Up, "b": webserver.Up})
			if got := s.warn("nginx", "a"); got != want {
				t.Errorf("role %q with %v: got %q, want %q", role, daemons, got, want)
			}
		}
	}
}

func TestAPeerWithoutSSHCountsByItsPower(t *testing.T) {
	for power, want := range map[bmcstate.Power]string{bmcstate.On: "", bmcstate.Off: "peers/last", bmcstate.Unknown: "peers/last"} {
		s := newSite()
		s.addWithBMC(fleet.Host{Name: "a"}, "db", bmcstate.On)
		s.addWithBMC(fleet.Host{Name: "b"}, "db", power)
		if got := s.warn("", "a"); got != want {
			t.Errorf("with a peer that is %s: got %q, want %q", power, got, want)
		}
	}
}

func TestAQuorumIsKept(t *testing.T) {
	for name, c := range map[string]struct {
		hosts string
		down  []string
		want  string
	}{
		"one of three":       {"etcd:2380 etcd:2380 etcd:2380", []string{"h0"}, ""},
		"two of three":       {"etcd:2380 etcd:2380 etcd:2380", []string{"h0", "h1"}, "peers/quorum"},
		"one has failed":     {"etcd:2380 etcd:2380 etcd:failed", []string{"h0"}, "peers/quorum"},
		"the failed one":     {"etcd:2380 etcd:2380 etcd:failed", []string{"h2"}, ""},
		"one is dead":        {"zookeeper:3888 zookeeper:3888 silent", []string{"h0"}, "peers/quorum"},
		"four of five work":  {"etcd:2380 etcd:2380 etcd:2380 etcd:2380 etcd:failed", []string{"h0"}, ""},
		"three of five work": {"k3s:2380 k3s:2380 k3s:2380 k3s:failed k3s:failed", []string{"h0"}, "peers/quorum"},
		"Consul's clients":   {"consul:8300 consul:8300 consul:8300 consul:8301 consul:failed consul:failed", []string{"h0"}, ""},
		"no cluster":         {"redis:6379 redis:6379 redis:failed", []string{"h0"}, ""},
	} {
		s := newSite()
		for i, daemon := range strings.Fields(c.hosts) {
			s.add(fleet.Host{Name: fmt.Sprint("h", i)}, daemon)
		}
		if got := s.warn("", c.down...); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestSilentHostsWithTheMembersTagDoNotShrinkACluster(t *testing.T) {
	for webTag, want := range map[string]string{"web": "peers/quorum", "etcd": ""} {
		s := newSite()
		for i, daemon := range strings.Fields("etcd:2380 etcd:2380 etcd:2380 silent silent") {
			s.add(fleet.Host{Name: fmt.Sprint("h", i), Tags: []string{"etcd"}}, daemon)
		}
		s.add(fleet.Host{Name: "web", Tags: []string{webTag}}, "nginx:80")

		if got := s.warn("", "h0"); got != want {
			t.Errorf("beside a web server with the tag %s: got %q, want %q", webTag, got, want)
		}
	}
}

func TestAClusterRestartsOneMemberAtATime(t *testing.T) {
	s := newSite()
	hosts := []string{"a", "b", "c", "d"}
	for i, host := range hosts {
		s.add(fleet.Host{Name: host, Role: []string{"db", "db", "lb", ""}[i]}, "etcd:2380")
	}

	waves := s.groups().PlanReboots(hosts, 20)
	if found := s.groups().Warn(restartsOf(waves, "etcd", true)); len(waves) != len(hosts) || actions.HasFinding(found, "peers/quorum") {
		t.Errorf("got the waves %v and the warnings %v", waves, found)
	}
}
