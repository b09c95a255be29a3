package dynamic

import (
	"fmt"
	"strings"
	"testing"

	"ringside/backends/fleet"
)

const guardedAdmin = "http:\n  middlewares: {login: {basicAuth: {users: [a]}}, office: {ipAllowList: {}}, both: {chain: {middlewares: [login, office]}}}\n" +
	"  routers: {admin: {rule: 'Host(`shop.example`) && PathPrefix(`/admin`)', service: shop, middlewares: [login]}}\n"

func TestNewWaysAroundAGuardedPath(t *testing.T) {
	second := fleet.Routing{Names: []string{"b.example"}}
	for name, c := range map[string]struct {
		hadRouter bool
		had, gets fleet.Routing
		domain    string
		want      string
	}{
		"a new name":          {hadRouter: true, gets: second, want: "[{admin b.example}]"},
		"with the router":     {gets: second, want: "[{admin b.example}]"},
		"a new router":        {had: second, gets: second, want: "[{admin b.example}]"},
		"a redirect no more":  {hadRouter: true, had: fleet.Routing{Redirects: second.Names}, gets: second, want: "[{admin b.example}]"},
		"the site moves":      {hadRouter: true, domain: "new.example", gets: fleet.Routing{Redirects: []string{"shop.example"}}, want: "[{admin new.example}]"},
		"only a redirect":     {hadRouter: true, gets: fleet.Routing{Redirects: second.Names}, want: "[]"},
		"as it was yesterday": {hadRouter: true, had: second, gets: second, want: "[]"},
	} {
		s := newServer(t)
		s.deploy(c.had, cable, admin)
		before := s.dir
		withRouter := before.With(Directory{shop.ShippedFile(): guardedAdmin})
		if c.hadRouter {
			before = withRouter
		}

		site := shop
		if c.domain != "" {
			site.Domain = c.domain
		}
		change, err := site.ApplySettings(before, Settings{Routing: c.gets, Live: []fleet.FurtherRoute{cable, admin}})
		if got := fmt.Sprint(site.FindNewBypasses(before, withRouter.With(change.Files))); err != nil || got != c.want {
			t.Errorf("%s: got %s, %v; want %s", name, got, err, c.want)
		}
	}
}

func TestAnAddressListReplacesNoLogin(t *testing.T) {
	dir := Directory{shop.ShippedFile(): guardedAdmin}
	for now, want := range map[string]bool{"office": true, "login": true, "both": false} {
		if got := dir.FindGuards(now).Lacks(dir.FindGuards("both")); got != want {
			t.Errorf("with %s in place of both: got %t for a lost guard, want %t", now, got, want)
		}
	}
}

func TestAShippedRouterLosesItsGuard(t *testing.T) {
	before := Directory{shop.ShippedFile(): guardedAdmin}
	for text, want := range map[string]string{
		guardedAdmin: "[]",
		strings.Replace(guardedAdmin, "[login]", "[both]", 1):          "[]",
		strings.Replace(guardedAdmin, "[login]", "[office]", 1):        "[admin]",
		strings.Replace(guardedAdmin, "basicAuth", "compress", 1):      "[admin]",
		strings.Replace(guardedAdmin, ", middlewares: [login]", "", 1): "[admin]",
		"": "[admin]",
	} {
		if got := fmt.Sprint(shop.FindOpenedRouters(before, Directory{shop.ShippedFile(): text})); got != want {
			t.Errorf("got %s, want %s, for\n%s", got, want, text)
		}
	}
}

func TestASiteThatHasNotMovedHasAFormerName(t *testing.T) {
	moved := shop
	moved.Domain = "new.example"
	if dir := newServer(t).dir; shop.FindFormerName(dir) != "" || moved.FindFormerName(dir) != shop.Domain {
		t.Errorf("got %q and %q, want none and %s", shop.FindFormerName(dir), moved.FindFormerName(dir), shop.Domain)
	}
}
