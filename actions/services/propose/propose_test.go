package propose

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/traffic"
)

// choose accepts every proposal, and returns the flags that stand for those answers.
func choose(t *testing.T, services string, given Answers) (app App, asked []string, err error) {
	t.Helper()
	dir := t.TempDir()
	for name, text := range map[string]string{"compose.yaml": "name: shop\nservices: {" + services + "}", "Dockerfile": "FROM scratch\nEXPOSE 4000/tcp\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	outline, err := compose.ReadOutline(t.Context(), dir, nil)
	if err != nil {
		t.Fatal(err)
	}

	app, err = ChooseApp(outline, given, func(q Question) (string, error) {
		asked = append(asked, q.Flag+q.Proposal)
		return q.Proposal, nil
	})
	return app, asked, err
}

func TestChooseApp(t *testing.T) {
	const web = `web: {build: ., ports: ["80:3000"]}, `
	for _, c := range []struct {
		services string
		given    Answers
		want     string
	}{
		{services: `a: {build: .}`, want: "a:4000/ []"},
		{services: web + `db: {image: "postgres:17", ports: ["5432:5432"]}, debug: {image: x, profiles: [dev]}`, want: "web:3000/ db=long-lived []"},
		{services: `a: {image: x, ports: ["22:22", "3000:3000"], healthcheck: {test: "curl -f http://localhost:3000/up || exit 1"}}`, want: "a:3000/up []"},
		{services: `a: {image: x, expose: [3000], healthcheck: {test: "curl localhost:9090/up"}}`, want: "a:3000/ []"},
		{services: `a: {image: x, expose: [80], healthcheck: {test: "curl http://localhost/up?token=abc"}}`, want: "a:80/ []"},
		{services: `a: {image: x, expose: [7001, 7002]}`, want: "a:7001/ [--port 7001]"},
		{services: web + `api: {image: x, ports: ["81:80"]}`, want: "web:3000/ api=long-lived [--web web]"},
		{services: `a: {build: .}, edge: {image: "traefik:v3", ports: ["80:80"]}`, want: "a:4000/ edge=none []"},
		{services: web + `x: {build: .}, a: {build: ., scale: 2, depends_on: {x: {condition: service_completed_successfully}}}`, want: "web:3000/ x=job a=worker []"},
		{services: web + `a: {build: ., command: celery worker --beat}, b: {build: ., command: sidekiq}`, want: "[--role a=singleton --role b=worker]"},
		{services: web + `a: {build: {context: ., args: {APP: other}}}`, want: "a=long-lived []"},
		{web + `a: {build: .}`, Answers{Port: 81, Health: "/up", Roles: map[string]string{"a": "job"}}, "web:81/up a=job []"},
		{web + `a: {image: x}`, Answers{Roles: map[string]string{"a": "worker"}}, "instead of its own"},
		{web + `a: {image: x}`, Answers{Web: "www"}, `no active service named "www"; it has a, web`},
	} {
		c.given.Strategy = "blue-green"
		app, asked, err := choose(t, c.services, c.given)
		got := fmt.Sprintf("%s:%d%s ", app.Web.Name, app.Port, app.Health)
		for _, r := range app.Roles {
			got += fmt.Sprintf("%s=%s ", r.Name, r.Kind)
		}
		if got += fmt.Sprint(asked); err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s:\n got %s\nwant %s", c.services, got, c.want)
		}
	}
}

func TestPlace(t *testing.T) {
	app, _, err := choose(t, `web: {build: ., ports: ["8000:3000"]}, "no": {image: postgres, ports: ["5432:5432"]}`, Answers{})
	if err != nil {
		t.Fatal(err)
	}
	listens := func(port int, process string) Server {
		return Server{Ports: []survey.Port{{Protocol: "tcp", Number: port, Process: process}}}
	}
	runs := func(c docker.Container, port uint16) Server {
		c.Name, c.Ports = "c", []docker.Port{{Public: port, Private: 3000, Protocol: "tcp"}}
		return Server{Containers: []*docker.Container{&c}}
	}
	ours := docker.Container{Command: "traefik --entrypoints.traefik.address=127.0.0.1:18081", Labels: map[string]string{traffic.LabelRoutes: "/routes"}}

	for _, c := range []struct {
		server Server
		want   string
	}{
		{Server{}, "traefik new=true 127.0.0.1:19001 https://shop.example, 0 additions"},
		{listens(19002, "java"), "127.0.0.1:19003 https://shop.example, 0 additions []"},
		{Server{Routes: "- url: http://127.0.0.1:19002\n"}, "127.0.0.1:19003"},
		{runs(docker.Container{Labels: map[string]string{"ringside.idle-port": "19002"}}, 3000), "127.0.0.1:19003"},
		{Server{Routes: "Host(`shop.example`)"}, "already has a route"},
		{listens(80, "apache2"), "port 80 on a is in use by apache2"},
		{listens(443, ""), "port 443 on a is in use by another program"},
		{listens(5432, "postgres"), "publishes port 5432, which postgres has on a"},
		{listens(443, "haproxy"), "haproxy new=false 127.0.0.1:19001 https://shop.example, 4 additions"},
		{listens(80, "nginx"), "nginx new=false 127.0.0.1:19001 http://shop.example, 2 additions"},
		{listens(443, "traefik"), "traefik new=false 127.0.0.1:19001 https://shop.example, 2 additions"},
		{runs(docker.Container{Image: "caddy"}, 443), "caddy new=false 172.17.0.1:19001"},
		{runs(ours, 443), "traefik new=false 127.0.0.1:19001 https://shop.example, 0 additions"},
		{runs(docker.Container{Project: "shop", Service: "no"}, 5432), "new=true"},
		{runs(docker.Container{Project: "shop", Service: "web"}, 8000), "127.0.0.1:8000"},
		{runs(docker.Container{Project: "shop", Service: "web", Image: "nginx"}, 80), "the application itself"},
	} {
		c.server.Host, c.server.Home = fleet.Host{Name: "a", SSH: &fleet.SSH{Address: "a.example", Port: 2222}}, "/home/o ps"
		site := Site{App: app, Name: "shop", Domain: "shop.example", File: "compose.yaml", Servers: []Server{c.server}}
		if got := describePlaced(&site); !strings.Contains(got, c.want) {
			t.Errorf("got %s\nwant %s", got, c.want)
		}
	}
}

// describePlaced places a site, and sums up its configuration as Ringside reads it.
func describePlaced(site *Site) string {
	if err := site.Place(); err != nil {
		return err.Error()
	}
	f, err := fleet.Parse(fleet.FileName, []byte(site.Config()))
	if err != nil {
		return err.Error()
	}
	s := f.Services[0]
	return fmt.Sprintf("%s new=%t %s %s, %d additions %s", s.Traffic[0].Kind(), site.NewProxy, s.Ports.Address(fleet.Blue), s.Traffic[0].URL, len(site.Additions(s)), site.Notes)
}

func TestServersMeetOnAPrivateNetwork(t *testing.T) {
	second := Server{Reached: "192.0.2.2", Addresses: []string{"192.0.2.2", "10.0.0.2"}}
	for theirs, want := range map[string]string{"10.0.0.1": "10.0.0.2", "10.0.7.1": "10.0.0.2", "10.9.0.1": ""} {
		if got := second.addressFor(Server{Addresses: []string{"192.0.2.1", theirs}}); got != want {
			t.Errorf("from %s: got %s, want %s", theirs, got, want)
		}
	}
}

func TestTheHomePageIsMonitoredBesideTheGatesPage(t *testing.T) {
	server := Server{Host: fleet.Host{Name: "server", SSH: &fleet.SSH{Address: "server"}}, Home: "/home/ops"}
	for health, want := range map[string]string{
		"/":   "shop https://shop.example/ of shop; ",
		"/up": "shop-home https://shop.example/ of shop, on the same server; shop https://shop.example/up of shop; ",
	} {
		site := &Site{Name: "shop", Domain: "shop.example", File: "compose.yaml", Servers: []Server{server}}
		site.App = App{Web: compose.Part{Name: "web"}, Port: 8000, Health: health}
		if err := site.Place(); err != nil {
			t.Fatal(err)
		}
		f, err := fleet.Parse(fleet.FileName, []byte(site.Config()))
		if err != nil {
			t.Fatal(err)
		}

		got := ""
		for _, page := range endpoint.Of(f) {
			got += fmt.Sprintf("%s %s of %s%s; ", page.Name, page.URL, page.Service, map[bool]string{true: ", on the same server"}[page.SharesServer])
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
