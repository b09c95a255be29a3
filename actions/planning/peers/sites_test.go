package peers_test

import (
	"slices"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/planning/peers"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/webserver"
)

// newWebPair returns two healthy hosts whose site has answered with a status each.
func newWebPair(role string, a, b int) *site {
	s := newSite()
	for host, status := range map[string]int{"a": a, "b": b} {
		s.add(fleet.Host{Name: host, Role: role}, "nginx:80 app:local")
		s.store.Put(fleet.Reading{Source: peers.SitesSource(host), At: time.Now(), Facts: peers.Sites{"http://shop": {Status: status}}})
	}
	return s
}

func TestAPeerWhoseSiteFailsIsNoSpare(t *testing.T) {
	for _, c := range []struct {
		role  string
		a, b  int
		isOut bool
	}{
		{"", 200, 502, true},
		{"", 200, 0, true},
		{"web", 200, 404, true},
		{"", 200, 404, false},
		{"web", 200, 401, false},
		{"web", 200, 429, false},
		{"web", 502, 502, false},
		{"web", 301, 502, false},
	} {
		groups := newWebPair(c.role, c.a, c.b).groups()
		if groups.IsOut("a") || groups.IsOut("b") != c.isOut {
			t.Errorf("%+v: got %q", c, groups[0].DescribeOut())
		}
	}
}

func TestAHealthCheckDoesNotVouchForAFailingSite(t *testing.T) {
	s := newWebPair("", 200, 502)
	s.addFront(map[string]webserver.MemberState{"a": webserver.Up, "b": webserver.Up})

	for want, waves := range map[string][][]string{"peers/last": {{"a"}, {"b"}}, "peers/waits": {{"b"}, {"a"}}} {
		if found := s.groups().Warn(restartsOf(waves, "app", true)); !actions.HasFinding(found, want) {
			t.Errorf("%v: got %v, want %s", waves, found, want)
		}
	}
}

func TestOnlyAPageThatAPeerServesIsAskedAgainFromTheFront(t *testing.T) {
	for _, c := range []struct{ a, b, want int }{{200, 403, 1}, {403, 403, 0}, {200, 401, 0}, {200, 502, 0}} {
		s := newWebPair("", c.a, c.b)
		s.addFront(map[string]webserver.MemberState{"a": webserver.Up, "b": webserver.Up})
		s.serve("a", 80, "shop")
		s.serve("b", 80, "shop")

		got := peers.NewView(&s.Fleet, s.store.State()).ListDenials(s.groups())
		want := []peers.Denial{{Host: "b", Site: sitecheck.Site{Name: "shop", Port: 80}, Front: "lb", Address: "b"}}[:c.want]
		if !slices.Equal(got, want) {
			t.Errorf("answers %d and %d: got %+v, want %+v", c.a, c.b, got, want)
		}
	}
}

func TestAFrontThatMayBeUnreadIsNoted(t *testing.T) {
	s := newWebPair("web", 200, 200)
	s.Hosts = append(s.Hosts, fleet.Host{Name: "edge", SSH: &fleet.SSH{}})
	if found := s.groups().NoteUnreadFronts(); len(found) != 1 || found[0].Level != actions.Note {
		t.Errorf("got %v, want one note", found)
	}

	s.addFront(map[string]webserver.MemberState{"a": webserver.Up, "b": webserver.Up})
	if found := s.groups().NoteUnreadFronts(); found != nil {
		t.Errorf("with a known front: got %v, want nothing", found)
	}
}

func TestAPoolsMemberNeedsARealPage(t *testing.T) {
	page := func(size int, loads bool) *sitecheck.Response {
		return &sitecheck.Response{Status: 200, Content: sitecheck.Content{Size: size, Type: "text/html", Loads: loads}}
	}
	for answer, want := range map[*sitecheck.Response]bool{
		page(0, false):             true,
		page(40, false):            true,
		{Status: 200, Stock: true}: true,
		{Status: 400}:              true,
		page(200, true):            false,
		page(2000, false):          false,
		{Status: 302}:              false,
	} {
		s := newSite()
		for host, said := range map[string]*sitecheck.Response{"a": page(7000, false), "b": answer} {
			s.add(fleet.Host{Name: host}, "nginx:80")
			s.store.Put(fleet.Reading{Source: peers.SitesSource(host), At: time.Now(), Facts: peers.Sites{"http://shop": *said}})
		}
		s.addFront(map[string]webserver.MemberState{"a": webserver.Up, "b": webserver.Up})

		if groups := s.groups(); groups.IsOut("a") || groups.IsOut("b") != want {
			t.Errorf("%#v: got %q, want b out: %t", answer, groups[0].DescribeOut(), want)
		}
	}
}

func TestAFailingSiteIsNoSpareForABusyHost(t *testing.T) {
	for status, want := range map[int]bool{502: true, 200: false} {
		s := newSite()
		s.add(fleet.Host{Name: "a"}, "silent")
		s.add(fleet.Host{Name: "b"}, "nginx:80")
		s.store.Put(fleet.Reading{Source: peers.SitesSource("b"), At: time.Now(), Facts: peers.Sites{"http://shop": {Status: status}}})
		s.addFront(map[string]webserver.MemberState{"a": webserver.Up, "b": webserver.Up})

		if got := s.groups().IsOut("b"); got != want {
			t.Errorf("with %d: b is out: got %t, want %t", status, got, want)
		}
	}
}

func TestAPoolsSiteMayBeKnownOnlyByItsPort(t *testing.T) {
	s := newWebPair("", 200, 502)
	s.store.Put(fleet.Reading{Source: peers.SitesSource("a"), At: time.Now(), Facts: peers.Sites{"on port 80": {Status: 200}}})
	s.addFront(map[string]webserver.MemberState{"a": webserver.Up, "b": webserver.Up})

	if groups := s.groups(); groups.IsOut("a") || !groups.IsOut("b") {
		t.Errorf("got %q, want only b out", groups[0].DescribeOut())
	}
}

func TestAPeerWhoseVisitorsFailIsNoSpare(t *testing.T) {
	for errors, want := range map[[2]int]bool{{0, 20}: true, {1, 5}: false, {8, 12}: false} {
		s := newWebPair("web", 200, 200)
		for i, host := range []string{"a", "b"} {
			s.store.Put(fleet.Reading{Source: peers.RequestsSource(host), At: time.Now(), Facts: webserver.LatestRequests{1: {Total: 30, Failed: errors[i]}}})
		}
		if got := s.groups().IsOut("b"); got != want {
			t.Errorf("with %v errors of 30: got %t, want %t", errors, got, want)
		}
	}
}

func TestErrorsOnTheLastHostMakeNoSpareOfABrokenPeer(t *testing.T) {
	s := newWebPair("web", 200, 404)
	for host, errors := range map[string]int{"a": 12, "b": 0} {
		s.store.Put(fleet.Reading{Source: peers.RequestsSource(host), At: time.Now(), Facts: webserver.LatestRequests{1: {Total: 30, Failed: errors}}})
	}

	if groups := s.groups(); groups.IsOut("a") || !groups.IsOut("b") {
		t.Errorf("got %q, want only b out", groups[0].DescribeOut())
	}
}
