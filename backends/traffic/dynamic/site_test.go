package dynamic

import (
	"fmt"
	"strings"
	"testing"

	"ringside/backends/fleet"
)

var (
	shop  = Site{Name: "shop", Service: "shop", File: "/r/shop.yaml", Domain: "shop.example", Origin: "https://shop.example", IP: "127.0.0.1"}
	cable = fleet.FurtherRoute{Path: "/cable", Part: "cable", Port: 80, Publish: 19003}
	admin = fleet.FurtherRoute{Host: "admin.example", Part: "admin", Port: 80, Publish: 19004}
)

// The files as 0.7 wrote them.
const (
	releasedSite = "http:\n  routers:\n    \"shop\":\n      rule: \"Host(`shop.example`)\"\n      service: \"shop\"\n" +
		"  services:\n    \"shop\":\n      loadBalancer:\n        servers: # a swap changes only these addresses\n          - url: http://127.0.0.1:19001\n"
	releasedFurther = "http:\n  routers:\n" +
		"    \"shop-port-19003\": {rule: \"Host(`shop.example`) && PathPrefix(`/cable`)\", service: \"shop-port-19003\"}\n" +
		"    \"shop-port-19004\": {rule: \"Host(`admin.example`) && PathPrefix(`/`)\", service: \"shop-port-19004\"}\n" +
		"  services:\n" +
		"    \"shop-port-19003\": {loadBalancer: {servers: [{url: \"http://127.0.0.1:19003\"}]}}\n" +
		"    \"shop-port-19004\": {loadBalancer: {servers: [{url: \"http://127.0.0.1:19004\"}]}}\n"
)

// server has a Traefik's directory.
type server struct {
	*testing.T
	dir Directory
}

func newServer(t *testing.T) *server {
	return &server{t, Directory{shop.File: releasedSite, shop.FurtherFile(): releasedFurther}}
}

func (s *server) edit(file, old, replacement string) {
	s.Helper()
	if !strings.Contains(s.dir[file], old) {
		s.Fatalf("%s has no %q:\n%s", file, old, s.dir[file])
	}
	s.dir[file] = strings.Replace(s.dir[file], old, replacement, 1)
}

func (s *server) apply(change Change, err error) []Conflict {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
	s.dir = s.dir.With(change.Files)
	return change.Conflicts
}

// deploy also checks that a second one would change nothing.
func (s *server) deploy(routing fleet.Routing, routes ...fleet.FurtherRoute) {
	s.Helper()
	settings := Settings{Routing: routing, Live: []fleet.FurtherRoute{cable, admin}, Next: routes}
	if conflicts := append(s.apply(shop.ApplySettings(s.dir, settings)), s.apply(shop.ApplyRoutes(s.dir, routes))...); conflicts != nil {
		s.Fatalf("got the conflicts %v, want none", conflicts)
	}
	if again, err := shop.ApplySettings(s.dir, settings); err != nil || len(again.Files) > 0 {
		s.Fatalf("a second deploy gives %v, %v; want no change to\n%v", again.Files, err, s.dir)
	}
}

func (s *server) router(name string) Object {
	s.Helper()
	for _, text := range s.dir {
		f, err := parse(text)
		if err != nil {
			s.Fatal(err)
		}
		if router := f.entry(routers, name); router != nil {
			return router
		}
	}
	return nil
}

func (s *server) expect(name, want string) {
	s.Helper()
	if got := fmt.Sprint(describeRouter(s.router(name))); got != want {
		s.Errorf("%s:\ngot  %s\nwant %s", name, got, want)
	}
}

func TestAnOverriddenRedirectIsNoConflictAgain(t *testing.T) {
	s := newServer(t)
	s.edit(shop.File, "`)\"", "`) || Host(`www.shop.example`)\"")
	routing := fleet.Routing{Redirects: []string{"www.shop.example"}}
	blocked, err := shop.ApplySettings(s.dir, Settings{Routing: routing})
	if err != nil || len(blocked.Conflicts) != 1 {
		t.Fatalf("got %v, %v; want one conflict", blocked.Conflicts, err)
	}

	s.apply(shop.ApplySettings(s.dir, Settings{Routing: routing, Overridden: []string{blocked.Conflicts[0].ID()}}))
	s.deploy(routing)
	s.deploy(routing)
	if redirect, site := priorityOf(s.router("shop-from-www_shop_example")), priorityOf(s.router("shop")); redirect <= site {
		t.Errorf("the redirect has priority %d, want more than the site's %d", redirect, site)
	}
}

func TestEditsOfReleasedFilesStay(t *testing.T) {
	s := newServer(t)
	s.edit(shop.File, "`)\"\n", "`) || Host(`www.shop.example`)\"\n      Middlewares: # mine\n      - stamp@file\n")
	s.edit(shop.FurtherFile(), `service: "shop-port-19004"}`, `middlewares: [login], service: "shop-port-19004"} # keep out`)
	s.deploy(fleet.Routing{}, cable, admin)

	s.expect("shop-port-19003", "{(Host(`shop.example`) || Host(`www.shop.example`)) && PathPrefix(`/cable`) [stamp]}")
	s.expect("shop-port-19004", "{Host(`admin.example`) && PathPrefix(`/`) [login]}")
	if route, site := priorityOf(s.router("shop-port-19003")), field(s.router("shop"), "priority"); route <= 48 || !isSame(site, 48) {
		t.Errorf("the route has priority %d and the site %v, want more than 48, and 48", route, site)
	}
	for _, kept := range []string{"Middlewares: # mine\n      - stamp@file\n", "# keep out", "only these addresses\n          - url: http://127.0.0.1:19001\n"} {
		if all := s.dir[shop.File] + s.dir[shop.FurtherFile()]; !strings.Contains(all, kept) {
			t.Errorf("%q is gone from\n%s", kept, all)
		}
	}

	// The password follows its route to another port, and comes back with it.
	moved := admin
	moved.Publish = 19009
	s.deploy(fleet.Routing{}, cable, moved)
	s.expect("shop-port-19004", "{Host(`admin.example`) && PathPrefix(`/`) [login]}")
	s.deploy(fleet.Routing{})
	s.expect("shop-port-19004", "{ []}")
	s.apply(shop.ApplyRoutes(s.dir, []fleet.FurtherRoute{admin}))
	s.expect("shop-port-19004", "{Host(`admin.example`) && PathPrefix(`/`) [login]}")
}

func TestSiteWithoutSettingsIsLeftAlone(t *testing.T) {
	for _, text := range []string{releasedSite, "{{ range $i := until 3 }}\n" + releasedSite + "{{ end }}"} {
		change, err := shop.ApplySettings(Directory{shop.File: text}, Settings{})
		if err != nil || len(change.Files) > 0 {
			t.Errorf("got %v, %v; want no change to\n%s", change.Files, err, text)
		}
	}
}

func TestNamesAndMiddlewares(t *testing.T) {
	s := newServer(t)
	s.edit(shop.File, "`)\"", "`) && ClientIP(`10.0.0.0/8`)\"")
	routing := fleet.Routing{Names: []string{"b.example", "*.shop.example"}, Redirects: []string{"www.shop.example"}, Middlewares: []string{"login"}}
	s.deploy(routing, cable, admin)

	s.expect("shop-on-b_example", "{Host(`b.example`) && ClientIP(`10.0.0.0/8`) [login]}")
	s.expect("shop-port-19003-on-b_example", "{Host(`b.example`) && ClientIP(`10.0.0.0/8`) && PathPrefix(`/cable`) [login]}")
	s.expect("shop-port-19004", "{Host(`admin.example`) && PathPrefix(`/`) [login]}")
	s.expect("shop-from-www_shop_example", "{Host(`www.shop.example`) [shop-from-www_shop_example]}")
	if site, route := priorityOf(s.router("shop-on-_shop_example")), priorityOf(s.router("shop-port-19003-on-_shop_example")); site >= route || route >= len(HostRule("a.b")) {
		t.Errorf("on the wildcard, the site has priority %d and its route %d; want them rising, and below any other site's", site, route)
	}

	routing.OfRoutes = map[string][]string{"/cable": {}, "admin.example": {"office"}}
	s.deploy(routing, cable, admin)
	s.expect("shop-port-19003", "{Host(`shop.example`) && ClientIP(`10.0.0.0/8`) && PathPrefix(`/cable`) []}")

	// A rollback brings a dropped route back with its own list.
	routing.OfRoutes = nil
	s.deploy(routing, cable)
	s.apply(shop.ApplyRoutes(s.dir, []fleet.FurtherRoute{cable, admin}))
	s.expect("shop-port-19004", "{Host(`admin.example`) && PathPrefix(`/`) [office]}")
	s.expect("shop-on-b_example", "{Host(`b.example`) && ClientIP(`10.0.0.0/8`) [login]}")

	s.deploy(fleet.Routing{})
	s.expect("shop", "{Host(`shop.example`) && ClientIP(`10.0.0.0/8`) []}")
	if f, _ := parse(s.dir[shop.FurtherFile()]); len(f.data) > 0 {
		t.Errorf("without settings and routes, the file has %v; Traefik refuses even an empty section", f.data)
	}
}

func TestSiteMovesToWWW(t *testing.T) {
	s := newServer(t)
	s.deploy(fleet.Routing{Redirects: []string{"www.shop.example"}}, cable)

	moved := shop
	moved.Domain = "www.shop.example"
	if conflicts := s.apply(moved.ApplySettings(s.dir, Settings{Routing: fleet.Routing{Redirects: []string{"shop.example"}}})); conflicts != nil {
		t.Errorf("got the conflicts %v, want none", conflicts)
	}
	s.expect("shop", "{Host(`www.shop.example`) []}")
	s.expect("shop-port-19003", "{Host(`www.shop.example`) && PathPrefix(`/cable`) []}")
	s.expect("shop-from-shop_example", "{Host(`shop.example`) [shop-from-shop_example]}")
	s.expect("shop-from-www_shop_example", "{ []}")
}

func TestSettingAgainstEdit(t *testing.T) {
	for name, c := range map[string]struct {
		file, old, edit string
		routing         fleet.Routing
		want            string
	}{
		"site":      {shop.File, "      service:", "      middlewares: [mine]\n      service:", fleet.Routing{Middlewares: []string{"login"}}, "edited to [mine] in shop.yaml, but ringside.yaml asks for [login]"},
		"route":     {shop.FurtherFile(), "(`/`)\",", "(`/`)\", middlewares: [mine],", fleet.Routing{OfRoutes: map[string][]string{"admin.example": {}}}, "asks for []"},
		"inherited": {shop.FurtherFile(), "(`/cable`)\",", "(`/cable`)\", middlewares: [gzip],", fleet.Routing{Middlewares: []string{"login"}}, "edited to [gzip]"},
		"redirect":  {shop.File, "`)\"", "`) || Host(`www.shop.example`)\"", fleet.Routing{Redirects: []string{"www.shop.example"}}, "asks for a redirect"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newServer(t)
			s.edit(c.file, c.old, c.edit)
			settings := Settings{Routing: c.routing, Next: []fleet.FurtherRoute{cable, admin}}

			conflicts := s.apply(shop.ApplySettings(s.dir, settings))
			if len(conflicts) != 1 || !strings.Contains(conflicts[0].String(), c.want) {
				t.Fatalf("got %v, want one conflict with %q", conflicts, c.want)
			}
			if again := s.apply(shop.ApplySettings(s.dir, settings)); len(again) != 1 {
				t.Errorf("the second time, got %v; want the same conflict", again)
			}

			settings.Overridden = []string{conflicts[0].ID()}
			if left := s.apply(shop.ApplySettings(s.dir, settings)); left != nil {
				t.Errorf("after an override, got %v", left)
			}
		})
	}
}

func TestCanaryKeepsTheSitesMiddlewares(t *testing.T) {
	s := newServer(t)
	s.deploy(fleet.Routing{Names: []string{"b.example"}, Middlewares: []string{"login"}})
	servers := map[fleet.Colour][]string{fleet.Blue: {"http://a"}, fleet.Green: {"http://b"}}

	for percent, want := range map[int]string{25: "{Host(`b.example`) [login]}", 0: "{ []}"} {
		text, err := shop.Canary(s.dir, servers, fleet.Green, percent)
		if err != nil {
			t.Fatal(err)
		}
		s.dir[shop.CanaryFile()] = text
		s.expect("shop-on-b_example-canary", want)
	}
}
