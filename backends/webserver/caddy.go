package webserver

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/proxyconf"
	"ringside/backends/sitecheck"
)

func readCaddy(c *config) []sitecheck.Site {
	file, text := c.readMain("--config", "/etc/caddy/Caddyfile")
	if json.Valid([]byte(text)) {
		return readCaddyJSON(c, text)
	}

	f := &caddyfile{config: c, dir: path.Dir(file), ports: maps.Clone(usualPorts)}
	f.parse(text)
	if f.hasFastCGI { // a snippet may give that transport to any of them
		for i := range f.passes {
			f.passes[i].PlainHTTP = false
		}
	}
	if f.proxyProtocol {
		return nil
	}
	f.closeBlock() // that of a lone site
	return f.sites
}

// caddyfile follows a Caddyfile, line by line.
type caddyfile struct {
	*config
	dir           string
	ports         map[string]string // by scheme
	bind          string
	proxyProtocol bool
	pool          string // of the latest reverse_proxy
	hasFastCGI    bool

	sites   []sitecheck.Site
	open    int      // where the sites of the current block begin
	targets []string // the pools of that block
}

func (f *caddyfile) closeBlock() {
	f.addRoute(f.sites[f.open:], f.targets)
	f.open = len(f.sites)
	f.targets = nil
}

func (f *caddyfile) parse(text string) {
	depth := 0
	scopes := []Pass{{Path: "/"}} // of the open blocks
	for _, words := range proxyconf.SplitLines(text) {
		scope := narrow(scopes[len(scopes)-1], words)
		f.notePoolsAndLogs(words, scope)
		last := words[len(words)-1]
		switch {
		case words[0] == "}":
			scopes = scopes[:max(1, len(scopes)-1)]
			if depth--; depth == 0 {
				f.closeBlock()
			}
		case depth > 0:
			f.apply(words[0], append(words, "")[1])
		case words[0] == "import":
			for _, imported := range f.read(f.dir, wordAfter(words, "import")) {
				f.parse(imported)
			}
		default:
			for _, address := range words {
				f.addSite(strings.TrimSuffix(address, ","))
			}
			if last != "{" && !strings.HasSuffix(last, ",") { // a lone site needs no braces
				depth++
			}
		}
		if last == "{" {
			depth++
			scopes = append(scopes, scope)
		}
	}
}

// narrow applies a directive's matcher, as in "handle /api/* {" or "reverse_proxy @socket app:80".
func narrow(scope Pass, words []string) Pass {
	matcher := wordAfter(words, words[0])
	isRoute := slices.Contains([]string{"handle", "handle_path", "route", "reverse_proxy"}, words[0])
	switch {
	case !isRoute:
		return scope
	case words[0] == "handle_path":
		scope.Path = "/"
	case strings.HasPrefix(matcher, "/"):
		scope.Path = strings.TrimSuffix(matcher, "*")
	case strings.HasPrefix(matcher, "@"):
		scope.Path = ""
	}
	scope.IsPartial = scope.IsPartial || subPath.MatchString(matcher)
	return scope
}

func (f *caddyfile) notePoolsAndLogs(words []string, scope Pass) {
	switch words[0] {
	case "transport":
		f.hasFastCGI = f.hasFastCGI || slices.Contains(words, "fastcgi")
	case "output":
		f.logs = append(f.logs, wordAfter(words, "file"))
	case "reverse_proxy", "php_fastcgi", "to":
		if words[0] != "to" {
			f.pool = strconv.Itoa(len(f.pools) + 1)
		}
		for _, site := range f.sites[f.open:] {
			scope.Sites = append(scope.Sites, site.Name)
		}
		for _, address := range words[1:] {
			if words[0] == "reverse_proxy" && !strings.Contains(address, "://") {
				address = "http://" + address
			}
			if m, ok := parseMember(address); ok {
				f.addPass(scope, address)
				f.addMember(f.pool, m)
				if !slices.Contains(f.targets, f.pool) {
					f.targets = append(f.targets, f.pool)
				}
			}
		}
	}
}

func (f *caddyfile) apply(directive, value string) {
	listener, _ := parseListener(value + ":1")
	switch directive {
	case "http_port", "https_port":
		f.ports[strings.TrimSuffix(directive, "_port")] = value
	case "proxy_protocol": // with a version, it is about an upstream
		f.proxyProtocol = f.proxyProtocol || !strings.HasPrefix(value, "v")
	case "default_bind":
		f.bind = listener.Bind
	case "bind":
		for i := f.open; i < len(f.sites); i++ {
			f.sites[i].Bind = listener.Bind
		}
	}
}

var caddyAddress = lazyregexp.New(`^(?:(https?)://)?([\w.-]*)(?::(\d+))?(?:/.*)?$`)

func (f *caddyfile) addSite(address string) {
	if strings.Contains(address, "{$") {
		f.err = cmp.Or(f.err, errors.New("a site's address comes from an environment variable"))
	}
	match := caddyAddress.FindStringSubmatch(address)
	if match == nil || address == "" {
		return
	}

	scheme, name, port := match[1], match[2], match[3]
	scheme = cmp.Or(scheme, caddyScheme(name != "", port, f.ports))
	if site, ok := parseListener(cmp.Or(port, f.ports[scheme])); ok {
		site.TLS = scheme == "https"
		site.Bind = f.bind
		f.sites = append(f.sites, withNames([]sitecheck.Site{site}, []string{name})...)
	}
}

// caddyScheme applies automatic HTTPS.
func caddyScheme(named bool, port string, ports map[string]string) string {
	if port == ports["https"] || (named && port != ports["http"]) {
		return "https"
	}
	return "http"
}

type caddyServer struct {
	Listen    []string
	Wrappers  json.RawMessage `json:"listener_wrappers"`
	Policies  []struct{}      `json:"tls_connection_policies"`
	Automatic struct {
		Disable bool
		Skip    []string
	} `json:"automatic_https"`
	Routes []struct{ Match []struct{ Host []string } }
}

// caddyUpstreams finds the pools, in routes of any depth.
var caddyUpstreams = lazyregexp.New(`"upstreams"\s*:\s*(\[(?:"[^"]*"|[^"\]])*\])`)

func readCaddyJSON(c *config, text string) (sites []sitecheck.Site) {
	var file struct {
		Apps struct {
			HTTP struct {
				HTTPPort  int `json:"http_port"`
				HTTPSPort int `json:"https_port"`
				Servers   map[string]caddyServer
			}
		}
	}
	if json.Unmarshal([]byte(text), &file) != nil {
		c.err = cmp.Or(c.err, errors.New("its configuration cannot be parsed"))
	}

	for i, list := range caddyUpstreams.FindAllStringSubmatch(text, mostSites) {
		var upstreams []struct{ Dial string }
		_ = json.Unmarshal([]byte(list[1]), &upstreams) // another module may use the key
		for _, u := range upstreams {
			c.addAddress(strconv.Itoa(i+1), u.Dial)
		}
	}

	app := file.Apps.HTTP
	ports := map[string]string{"http": strconv.Itoa(cmp.Or(app.HTTPPort, 80)), "https": strconv.Itoa(cmp.Or(app.HTTPSPort, 443))}
	for _, name := range slices.Sorted(maps.Keys(app.Servers)) {
		sites = append(sites, app.Servers[name].sites(ports)...)
	}
	return sites
}

func (s caddyServer) sites(ports map[string]string) []sitecheck.Site {
	if bytes.Contains(s.Wrappers, []byte("proxy_protocol")) {
		return nil
	}

	var names []string
	for _, route := range s.Routes {
		for _, match := range route.Match {
			names = append(names, match.Host...)
		}
	}
	getsCertificate := slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(s.Automatic.Skip, name) })

	var listeners []sitecheck.Site
	for _, address := range s.Listen {
		if site, ok := parseListener(address); ok {
			automatic := !s.Automatic.Disable && caddyScheme(getsCertificate, strconv.Itoa(site.Port), ports) == "https"
			site.TLS = automatic || len(s.Policies) > 0
			listeners = append(listeners, site)
		}
	}
	return withNames(listeners, names)
}
