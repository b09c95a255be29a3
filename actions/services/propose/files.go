package propose

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// TraefikFile is the name of the Compose file for a new Traefik, next to the configuration.
const TraefikFile = "traefik.compose.yaml"

type text struct{ strings.Builder }

func (t *text) line(format string, args ...any) { fmt.Fprintf(t, format+"\n", args...) }

var (
	plainWord = regexp.MustCompile(`^[A-Za-z/][\w./-]*$`)
	yamlWord  = regexp.MustCompile(`(?i)^(y|n|yes|no|on|off|true|false|null)$`)
)

// quote returns a value as YAML.
func quote(value string) string {
	if plainWord.MatchString(value) && !yamlWord.MatchString(value) {
		return value
	}
	return strconv.Quote(value)
}

func quoteAll(values []string) string {
	var quoted []string
	for _, v := range values {
		quoted = append(quoted, quote(v))
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}

// Config returns the text of ringside.yaml.
func (s *Site) Config() string {
	var t text
	if s.Environment == "" {
		t.line("# environment: production   # most changes then ask you to type a name")
	} else {
		t.line("environment: %s", quote(s.Environment))
	}
	t.line("strict_warnings: true   # with --yes, a warning needs --accept")
	engines := s.writeServers(&t)
	s.writeHomePage(&t)

	image := cmp.Or(s.Repository, fleet.EngineOnly+s.Name)
	if s.BuiltFrom != "" && !s.InPlace {
		t.line("builds:\n  - name: %s\n    compose: %s\n    service: %s", quote(s.Name), quote(s.File), quote(s.BuiltFrom))
		t.line("    engine: %s\n    repository: %s   # in no registry", quote(engines[0]), image)
	}

	t.line("services:\n  - name: %s\n    engines: %s\n    image: %s", quote(s.Name), quoteAll(engines), quote(image))
	s.writeCompose(&t)
	s.writeNames(&t)
	s.writeStrategy(&t)
	t.line("    keep_images: 5\n    log_limit_mb: 50   # for each container")
	s.writeRoles(&t)
	s.writePorts(&t)
	s.writeGate(&t)
	s.writeTraffic(&t)
	return t.String()
}

func (s *Site) writeCompose(t *text) {
	file, data := quote(s.File), ""
	if list := fleet.SplitFiles(s.File); len(list) > 1 {
		file = quoteAll(list)
	}
	if s.Data != nil {
		data = ", data: " + quoteAll(s.Data)
	}
	for _, c := range s.Servers[0].Containers {
		if dir := c.Labels["com.docker.compose.project.working_dir"]; s.InPlace && c.Project == s.Project && plainWord.MatchString(dir) {
			data += ", directory: " + dir
			break
		}
	}
	t.line("    compose: {file: %s, service: %s%s}", file, quote(s.Web.Name), s.describeProject()+data)
	t.line("    release: compose   # a deploy builds or pulls what that file says")
}

func (s *Site) writeStrategy(t *text) {
	if s.InPlace {
		t.line("    strategy: in-place   # %s", sanitize.Line(s.Reason))
	}

	for i, r := range s.Routes {
		if i == 0 {
			t.line("    routes:")
		}
		match := ""
		if r.Host != "" {
			match = "host: " + quote(r.Host) + ", "
		}
		if r.Path != "" {
			match += "path: " + quote(r.Path) + ", "
		}
		t.line("      - {%spart: %s, port: %d, publish: %d}", match, quote(r.Part), r.Port, r.Publish)
	}
}

func (s *Site) writeServers(t *text) (names []string) {
	t.line("hosts:")
	for _, server := range s.Servers {
		login := "address: " + quote(server.SSH.Address)
		if server.SSH.User != "" {
			login += ", user: " + quote(server.SSH.User)
		}
		if server.SSH.Port != 0 {
			login += fmt.Sprint(", port: ", server.SSH.Port)
		}
		t.line("  - {name: %s, ssh: {%s, watch: true}}", quote(server.Name), login)
	}

	t.line("engines:")
	for _, server := range s.Servers {
		t.line("  - {name: %s, host: %[1]s, address: %s}", quote(server.Name), quote(server.EngineAddress()))
		names = append(names, server.Name)
	}
	return names
}

// writeHomePage monitors "/", since the gate's page often works while all others fail. Ringside monitors that
// one by itself, except behind a proxy without TLS.
func (s *Site) writeHomePage(t *text) {
	const maxName = 64
	isGateMonitored := s.Scheme == "https" || s.OwnProxy.Name != ""
	if s.Health == "/" && isGateMonitored {
		return
	}
	name := fmt.Sprintf("%.*s-home", maxName-len("-home"), s.Name)
	t.line("endpoints:\n  - {name: %s, url: %q}", quote(name), s.Scheme+"://"+s.Domain+"/")
}

func (s *Site) writeRoles(t *text) {
	for i, r := range slices.DeleteFunc(slices.Clone(s.Roles), func(r Role) bool { return r.Kind == NoRole || s.InPlace && r.Kind != fleet.Job }) {
		if i == 0 {
			t.line("    roles:")
		}
		t.line("      %s: %s", quote(r.Name), r.Kind)
	}
}

func (s *Site) writePorts(t *text) {
	if s.Port == 0 {
		return
	}

	on := func(i int) string { return fmt.Sprintf("ip: %s, blue: %d, green: %d", quote(s.IP(i)), s.Blue, s.Green) }
	if len(s.Servers) == 1 {
		t.line("    ports: {container: %d, %s}", s.Port, on(0))
		return
	}

	t.line("    ports:\n      container: %d\n      %s\n      engines:", s.Port, strings.ReplaceAll(on(0), ", ", "\n      "))
	for i, server := range s.Servers[1:] {
		t.line("        %s: {%s}", quote(server.Name), on(i+1))
	}
}

func (s *Site) writeGate(t *text) {
	gate := "path: " + quote(s.Health) + ", status: 200-399" // what curl -f accepts; many sites redirect to a login
	if s.Within > time.Minute {
		gate += fmt.Sprintf(", within: %.0fs", s.Within.Seconds())
	}
	if s.Scheme == "https" {
		gate += ", headers: {X-Forwarded-Proto: https}"
	}
	t.line("    gate: {%s}", gate)
}

func (s *Site) writeTraffic(t *text) {
	if s.OwnProxy.Name != "" {
		t.line("    own_proxy: {part: %s, url: %q}", quote(s.OwnProxy.Name), s.Scheme+"://"+s.Domain)
		return
	}

	t.line("    traffic:\n      ssh: %s\n      url: %s://%s\n      %s:", quote(s.Servers[0].Name), s.Scheme, s.Domain, s.Proxy)
	set := func(key, value string) { t.line("        %s: %s", key, quote(value)) }

	switch s.Proxy {
	case "haproxy":
		set("socket", s.haproxySocket())
		set("map", s.proxyFile())
		set("key", s.Domain)
		set("blue", s.Name+"_blue")
		set("green", s.Name+"_green")
		return
	case "nginx":
		set("include", s.proxyFile())
		set("upstream", s.Name)
		set("tells", "X-Upstream")
		set("log", s.nginxLog())
	case "caddy":
		set("admin", "http://127.0.0.1:2019")
		set("id", s.Name)
		set("file", s.proxyFile())
		set("log", s.caddyLog())
	default:
		if s.NewProxy {
			set("compose", TraefikFile)
		}
		set("file", s.proxyFile())
		if s.RoutesDir != "" {
			t.line("        create: true   # the first deploy writes that file")
		}
		set("api", fmt.Sprint("http://127.0.0.1:", s.API))
		set("service", s.Name)
		return
	}
	t.line("        blue: %s\n        green: %s", quoteAll(s.Upstreams(s.Blue)), quoteAll(s.Upstreams(s.Green)))
}

func (s *Site) nginxLog() string { return "/var/log/nginx/" + s.Name + "-status.log" }

// proxyFile returns the file on the server that a swap changes.
func (s *Site) proxyFile() string {
	switch s.Proxy {
	case "haproxy":
		return "/etc/haproxy/" + s.Name + ".map"
	case "nginx":
		return "/etc/nginx/up-" + s.Name + ".conf"
	case "caddy":
		return s.Servers[0].Caddy.jsonFile()
	}
	return cmp.Or(s.traefik.file, path.Join(s.RoutesDir, s.Name+".yaml"))
}

const traefikCompose = `# The server's proxy. A deploy with --start-missing starts it, and no deploy
# replaces it. The command "services replace" applies an edit.
name: ringside-proxy
services:
  traefik:
    image: traefik:v3.7
    restart: unless-stopped
    network_mode: host   # it reaches the colours on 127.0.0.1
    command:
      - --entrypoints.traefik.address=127.0.0.1:%d   # the API and the metrics
      - --entrypoints.web.address=:80
      - --entrypoints.web.http.redirections.entrypoint.to=websecure
      - --entrypoints.websecure.address=:443
      - --entrypoints.websecure.asdefault=true
      - --entrypoints.websecure.transport.respondingtimeouts.readtimeout=30m   # the longest upload
      - --entrypoints.websecure.http.tls.certresolver=acme
      - --certificatesresolvers.acme.acme.caserver=${ACME_SERVER:-https://acme-v02.api.letsencrypt.org/directory}
      - --certificatesresolvers.acme.acme.httpchallenge.entrypoint=web
      - --certificatesresolvers.acme.acme.storage=/certificates/acme.json
      - --providers.file.directory=` + traffic.RoutesMount + `
      - --providers.providersthrottleduration=100ms
      - --serverstransport.forwardingtimeouts.idleconntimeout=4s   # a drain ends with the last connection
      - --api.insecure=true
      - --metrics.prometheus=true
      - --global.checknewversion=false
    volumes:
      - certificates:/certificates
      - %s
    labels:
      %s: %s   # lets a second site share this Traefik
volumes:
  certificates:
`

// TraefikCompose returns the text of TraefikFile.
func (s *Site) TraefikCompose() string {
	dir := strings.ReplaceAll(s.RoutesDir, "$", "$$")
	return fmt.Sprintf(traefikCompose, s.API, quote(dir+":"+traffic.RoutesMount+s.Servers[0].readOnlyMount()), traffic.LabelRoutes, quote(dir))
}

// Addition is something to add to a file of the user's proxy.
type Addition struct{ File, Place, Lines string }

// Instructions says what to do with the Additions.
func (s *Site) Instructions() string {
	apply, rights := ", and reload "+s.Proxy, " and to control "+s.Proxy
	switch s.Proxy {
	case "caddy":
		rights = " and to read " + s.caddyLog()
	case "traefik":
		apply, rights = s.traefik.apply, ""
	}
	return fmt.Sprintf("Add these lines on %s%s.\nThe SSH user must be able to change %s%s.", s.Servers[0].Name, apply, s.proxyFile(), rights)
}

// Additions returns what a proxy that the user has set up needs for the service.
func (s *Site) Additions(service fleet.Service) []Addition {
	switch {
	case s.RoutesDir != "", s.OwnProxy.Name != "":
		return nil
	case s.Proxy == "haproxy":
		return s.haproxyAdditions()
	case s.Proxy == "nginx":
		return s.nginxAdditions()
	case s.Proxy == "caddy":
		return s.caddyAdditions()
	}
	return s.traefikAdditions(service)
}

const nginxSite = `include %s;
log_format ringside_%s '$status $upstream_addr "$http_user_agent"';
server {
  listen 80;
  server_name %s;
  access_log %s ringside_%[2]s;
  location / {
    proxy_pass http://%[2]s;
    proxy_set_header Host $host;
    proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
    proxy_set_header X-Forwarded-Proto $scheme;
    add_header X-Upstream $upstream_addr always;
  }
}
`

func (s *Site) nginxAdditions() []Addition {
	return []Addition{
		{s.proxyFile(), "a new file", fmt.Sprintf("upstream %s {\n  server %s;\n}\n", s.Name, strings.Join(s.Upstreams(s.Blue), ";\n  server "))},
		{"/etc/nginx/conf.d/" + s.Name + ".conf", "a new file", fmt.Sprintf(nginxSite, s.proxyFile(), s.Name, s.Domain, s.nginxLog())},
	}
}
