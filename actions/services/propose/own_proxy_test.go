package propose

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

// expectAdvice checks what init writes and prints for a server. A text after "!" must be absent.
func expectAdvice(t *testing.T, server Server, wants []string) []Addition {
	t.Helper()
	app, _, err := choose(t, `web: {build: .}`, Answers{})
	if err != nil {
		t.Fatal(err)
	}
	server.Host, server.Home = fleet.Host{Name: "a", SSH: &fleet.SSH{Address: "a.example"}}, "/home/ops"
	site := Site{App: app, Name: "shop", Domain: "shop.example", File: "compose.yaml", Servers: []Server{server}}
	if err := site.Place(); err != nil {
		t.Fatal(err)
	}
	f, err := fleet.Parse(fleet.FileName, []byte(site.Config()))
	if err != nil {
		t.Fatal(err)
	}

	additions := site.Additions(f.Services[0])
	got := fmt.Sprintln(site.Config(), site.Notes, site.Instructions(), additions)
	for _, want := range wants {
		if text, absent := strings.CutPrefix(want, "!"); strings.Contains(got, text) == absent {
			t.Errorf("got\n%s\nwant %s", got, want)
		}
	}
	return additions
}

func TestOwnCaddy(t *testing.T) {
	const delay, mode = `"stream_close_delay": "5m"`, `"mode": "0640"`
	for answer, wants := range map[string][]string{
		"v2.11.2 h1:x\ncaddy\nrun\n--config=/srv/c.json\n":    {delay, mode, "file: /srv/c.json", "log: /var/log/caddy/shop-access.log", "!adapt", "!chmod"},
		"2.6.2\ncaddy\nrun\n--config\n/etc/caddy/Caddyfile\n": {"!" + delay, "!" + mode, "each deploy warns", "chmod", "--config /etc/caddy/Caddyfile >/etc/caddy/caddy.json"},
		"v2.7.6\n": {delay, "!" + mode, "!warns"},
		"\n":       {delay, mode, "version is unknown"},
	} {
		add := expectAdvice(t, Server{Caddy: parseCaddy(answer), Ports: []survey.Port{{Protocol: "tcp", Number: 443, Process: "caddy"}}}, wants)
		if pasted := fmt.Sprintf(`{%s "apps": {%s "routes": [%s {}]}}`, add[2].Lines, add[1].Lines, add[0].Lines); !json.Valid([]byte(pasted)) {
			t.Errorf("got %s, want valid JSON", pasted)
		}
	}
}

func TestOwnTraefikInAContainer(t *testing.T) {
	mount := func(source, target string) []docker.Mount { return []docker.Mount{{Source: source, Target: target}} }
	public := docker.Container{Ports: []docker.Port{{IP: netip.IPv4Unspecified(), Public: 8081, Private: 8080, Protocol: "tcp"}}}
	for _, c := range []struct {
		proxy docker.Detail
		wants []string
	}{
		{docker.Detail{Cmd: []string{"--certificatesResolvers.myLE.acme.storage=/a"}}, []string{"tls: {certResolver: myLE}", "- --api.insecure=true",
			"- 127.0.0.1:18080:8080", "http://127.0.0.1:18080", "/home/ops/ringside-traefik:/etc/traefik/dynamic:ro", "file: /home/ops/ringside-traefik/shop.yaml", "recreate", "!traefik.yaml"}},
		{docker.Detail{Container: public, MountList: mount("/srv/t", "/conf"),
			Cmd: strings.Fields("--api.insecure --metrics.prometheus=true --providers.file.directory /conf/d --entrypoints.s.http.tls.certresolver=le")},
			[]string{"file: /srv/t/d/shop.yaml", "http://127.0.0.1:8081", "!tls:", "!recreate", "!Compose file"}},
		{docker.Detail{Container: public, Cmd: []string{"--providers.file.filename=/d.yml"}, MountList: mount("/srv/d.yml", "/d.yml")},
			[]string{"file: /srv/d.yml", "merged", "!directory", "port 8081 on 127.0.0.1 only"}},
		{docker.Detail{Env: []docker.EnvVar{{Name: "TRAEFIK_API_INSECURE", Value: "true"}}}, []string{"- TRAEFIK_METRICS_PROMETHEUS=true", "!TRAEFIK_API", "!command:"}},
		{docker.Detail{Cmd: []string{"--log"}, MountList: mount("/srv/t.yml", "/traefik.yml")}, []string{"/srv/t.yml", "api: {insecure: true}", "!entryPoints", "!command:"}},
		{docker.Detail{Cmd: []string{"--log"}, Container: docker.Container{Networks: []string{"host"}}}, []string{"--entrypoints.traefik.address=127.0.0.1:18080", "!:8080"}},
	} {
		expectAdvice(t, Server{Proxy: &c.proxy, Ports: []survey.Port{{Protocol: "tcp", Number: 443, Process: "traefik"}}}, c.wants)
	}
}

func TestOwnHAProxy(t *testing.T) {
	const others = "stats socket :9999 level admin\nstats socket /run/ro.sock group admin # level admin\n"
	for config, wants := range map[string][]string{
		others: {"socket: /run/haproxy-admin.sock", "stats socket /run/haproxy-admin.sock", "!default_backend"},
		others + "\tstats socket unix@/run/h.sock mode 660 level admin\r\n": {"socket: /run/h.sock", "!stats socket"},
	} {
		expectAdvice(t, Server{AdminSocket: findAdminSocket(config), Ports: []survey.Port{{Protocol: "tcp", Number: 80, Process: "haproxy"}}}, wants)
	}
}

func TestTheDefaultBackendOfAnAdoptedProjectFollowsTheSwap(t *testing.T) {
	server := Server{Host: fleet.Host{Name: "a", SSH: &fleet.SSH{}}}
	site := Site{Name: "shop", Domain: "shop.example", Proxy: "haproxy", Blue: 8080, Servers: []Server{server}, adopts: true}
	site.App, _, _ = choose(t, `web: {build: .}`, Answers{})

	const want = "default_backend leads to port 8080   use_backend %[str(shop.example),map(/etc/haproxy/shop.map)]\n"
	if got := fmt.Sprint(site.haproxyAdditions()); !strings.Contains(got, want) {
		t.Errorf("got\n%s\nwant %s", got, want)
	}
}
