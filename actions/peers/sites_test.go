package peers

import (
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/answers"
	"ringside/backends/fleet"
)

// newWebPair returns two healthy hosts whose site has answered with a status each.
func newWebPair(role string, a, b int) *site {
	s := newSite()
	for host, status := range map[string]int{"a": a, "b": b} {
		s.add(fleet.Host{Name: host, Role: role}, "nginx:80 app:local")
		s.store.Put(fleet.Reading{Source: SitesSource(host), At: time.Now(), Facts: Sites{"http://shop": {Status: status}}})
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
	s.addFront(map[string]answers.MemberState{"a": answers.Up, "b": answers.Up})

	for want, waves := range map[string][][]string{"peers/last": {{"a"}, {"b"}}, "peers/waits": {{"b"}, {"a"}}} {
		if found := s.groups().Warn(restartsOf(waves, "app", true)); !actions.HasFinding(found, want) {
			t.Errorf("%v: got %v, want %s", waves, found, want)
		}
	}
}

func TestAFrontThatMayBeUnreadIsNoted(t *testing.T) {
	s := newWebPair("web", 200, 200)
	s.Hosts = append(s.Hosts, fleet.Host{Name: "edge", SSH: &fleet.SSH{}})
	if found := s.groups().NoteUnreadFronts(); len(found) != 1 || found[0].Level != actions.Note {
		t.Errorf("got %v, want one note", found)
	}

	s.addFront(map[string]answers.MemberState{"a": answers.Up, "b": answers.Up})
	if found := s.groups().NoteUnreadFronts(); found != nil {
		t.Errorf("with a known front: got %v, want nothing", found)
	}
}
