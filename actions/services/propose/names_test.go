package propose

import (
	"fmt"
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

func TestFurtherDomains(t *testing.T) {
	app, _, err := choose(t, `web: {build: .}`, Answers{})
	if err != nil {
		t.Fatal(err)
	}
	configure := func(domains string, server Server) (Site, fleet.Routing) {
		server.Host = fleet.Host{Name: "a", SSH: &fleet.SSH{Address: "a.example"}}
		server.Home = "/home/ops"
		site := Site{App: app, Name: "shop", File: "compose.yaml", Servers: []Server{server}}
		site.SetDomains(strings.Fields(domains))
		if err := site.Place(); err != nil {
			t.Fatal(err)
		}

		f, err := fleet.Parse(fleet.FileName, []byte(site.Config()))
		if err != nil {
			t.Fatal(err)
		}
		return site, f.Services[0].Routing
	}

	for domains, want := range map[string]string{
		"a.example a.example":                 "[] []",
		"a.example www.a.example":             "[] [www.a.example]",
		"www.a.example a.example":             "[] [a.example]",
		"a.example www.b.example b.example":   "[b.example] [www.b.example]",
		"a.example www.b.example *.a.example": "[www.b.example *.a.example] []",
	} {
		if _, r := configure(domains, Server{}); fmt.Sprint(r.Names, r.Redirects) != want {
			t.Errorf("%s: got names %v and redirects %v, want %s", domains, r.Names, r.Redirects, want)
		}
	}

	site, r := configure("a.example www.a.example", Server{Ports: []survey.Port{{Protocol: "tcp", Number: 443, Process: "haproxy"}}})
	if !r.IsZero() || !strings.Contains(fmt.Sprint(site.Notes), "add www.a.example to your proxy") {
		t.Errorf("behind HAProxy: got %v and the notes %q, want only a note", r, site.Notes)
	}
}

func TestApplicationIsToldFromItsHelpers(t *testing.T) {
	const nginx = `web: {image: "nginx:1.19", ports: ["80:80"], restart: always, depends_on: [back]}, `
	for _, c := range []struct {
		services string
		given    Answers
		want     string
	}{
		{`wiki: {image: wiki, ports: ["80:3000", "443:3443"]}`, Answers{}, `wiki:3000 own="" image=wiki [wiki does not get port 443`},
		{`wiki: {image: wiki, ports: ["80:3000", "443:3443"]}`, Answers{OwnProxy: "wiki"}, `own="wiki"`},
		{`wiki: {image: wiki, ports: ["443:443"]}`, Answers{}, "add --own-proxy wiki"},
		{`npm: {image: jc21/nginx-proxy-manager, ports: ["443:443"]}`, Answers{}, `own="npm"`},
		{nginx + `autoheal: {image: x, restart: always}, back: {image: "taiga/back:6", restart: always}`, Answers{}, "image=taiga/back []"},
		{nginx + `back: {image: a}, zammad-init: {image: a, restart: on-failure}, seeder: {image: a}, create-site: {image: a}, once: {image: a, restart: "no"}`,
			Answers{}, "a reboot leaves back stopped"},
	} {
		app, _, err := choose(t, c.services, c.given)
		got := fmt.Sprintf("%s:%d own=%q image=%s %s %v", app.Web.Name, app.Port, app.OwnProxy.Name, app.Repository, app.Remarks(), err)
		if !strings.Contains(got, c.want) {
			t.Errorf("%s:\ngot  %s\nwant %s", c.services, got, c.want)
		}
	}
}
