package proxies

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/proxyconf"
	"ringside/backends/docker"
	"ringside/backends/docker/routes"
)

// Page is a request in plain HTTP, as a proxy passes it to a container. Runs store it.
type Page struct {
	Site string `json:"site,omitempty"`
	Port int    `json:"port"`
	Path string `json:"path"`
}

var (
	plainSite = lazyregexp.New(`^[a-zA-Z0-9][\w.-]*$`)
	plainPath = lazyregexp.New(`^/[\w./~-]*$`)
)

// PagesOf returns the page with the shortest path for each site and port of c. A longer path is likelier
// to set something off.
func PagesOf(c *docker.Container, fronts []Examination) (pages []Page) {
	all := findLabelledPages(c)
	for _, x := range fronts {
		if CanName(x.Container, c) {
			all = append(all, x.config.findPages(append(x.namesOf(c), c.Addresses...))...)
		}
	}
	slices.SortStableFunc(all, func(a, b Page) int { return len(a.Path) - len(b.Path) })

	for _, page := range all {
		if !plainSite.MatchString(page.Site) {
			page.Site = ""
		}
		isCovered := slices.ContainsFunc(pages, func(o Page) bool { return o.Site == page.Site && o.Port == page.Port })
		if !isCovered && page.Port > 0 && plainPath.MatchString(page.Path) {
			pages = append(pages, page)
		}
	}
	return pages
}

// findLabelledPages reads Traefik's labels.
func findLabelledPages(c *docker.Container) (pages []Page) {
	var ports []int
	var strips bool
	labels := map[string]string{}
	for _, label := range slices.Sorted(maps.Keys(c.Labels)) {
		key, value := strings.ToLower(label), c.Labels[label]
		if key != "traefik.enable" && !strings.HasPrefix(key, "traefik.http.") {
			continue
		}

		labels[key] = value
		strips = strips || strings.Contains(key, ".stripprefix.")
		if strings.HasSuffix(key, ".server.scheme") && value != "http" {
			return nil
		}
		if port, err := strconv.Atoi(value); err == nil && strings.HasSuffix(key, ".server.port") {
			ports = append(ports, port)
		}
	}
	if ports == nil && len(c.Ports) == 1 {
		ports = []int{int(c.Ports[0].Private)}
	}

	for _, r := range routes.Of(routes.Settings{Labels: labels}) {
		if strips {
			r.Within = ""
		}
		if r.Kind == routes.Host && len(ports) == 1 {
			pages = append(pages, Page{Site: r.Name, Port: ports[0], Path: cmp.Or(r.Within, "/")})
		}
	}
	return pages
}

// statement matches a directive, and the sign that ends it.
var statement = lazyregexp.New(`([^;{}\n]*)(\s*\{|[;}\n]|$)`)

// findPages reads the directives of nginx, Caddy, Apache and HAProxy that pass plain HTTP to one of the hosts.
func (c configuration) findPages(hosts []string) (pages []Page) {
	blocks := []Page{{Path: "/"}} // the site and path of each that is open
	for _, match := range statement.FindAllStringSubmatch(string(c), -1) {
		words := strings.Fields(strings.ReplaceAll(match[1], `"`, ""))
		here := &blocks[len(blocks)-1]
		if len(words) > 1 && (words[0] == "server_name" || words[0] == "ServerName") {
			here.Site = words[1]
		} else if len(words) > 1 {
			pages = append(pages, c.readDirective(words, *here, hosts)...)
		}

		if strings.HasSuffix(match[2], "{") {
			blocks = append(blocks, here.enterBlock(words))
		} else if match[2] == "}" && len(blocks) > 1 {
			blocks = blocks[:len(blocks)-1]
		}
	}
	return pages
}

// enterBlock leaves no path for a pattern, or for a single address such as a webhook's.
func (p Page) enterBlock(words []string) Page {
	if len(words) == 0 {
		return p
	}

	switch first, last := words[0], words[len(words)-1]; {
	case first == "location" && len(words) > 2 && words[1] != "^~":
		p.Path = ""
	case first == "handle_path":
		p.Path = "/"
	case len(words) > 1 && slices.Contains([]string{"location", "handle", "route"}, first):
		p.Path = strings.TrimSuffix(last, "*")
	case strings.Contains(first, "."):
		p.Site = parseUpstream(strings.TrimSuffix(first, ",")).Hostname()
	}
	return p
}

func (c configuration) readDirective(words []string, page Page, hosts []string) (pages []Page) {
	var upstreams []string
	switch args := words[1:]; {
	case page.Path == "":
	case words[0] == "proxy_pass" && strings.HasPrefix(args[0], "http://"): // a stream has no scheme
		to := parseUpstream(args[0])
		page.Path = cmp.Or(to.Path, page.Path)
		upstreams = c.serversOf(to.Host)
	case words[0] == "ProxyPass" && len(args) > 1:
		page.Path = cmp.Or(parseUpstream(args[1]).Path, "/")
		upstreams = args[1:2]
	case words[0] == "reverse_proxy" && !fastCGI.MatchString(string(c)):
		if strings.ContainsAny(args[0][:1], "/@") {
			page.Path = strings.TrimSuffix(args[0], "*")
		}
		upstreams = args
	case (words[0] == "server" || words[0] == "server-template") && c.isPlainHAProxy():
		upstreams = slices.DeleteFunc(args[1:], func(word string) bool { return !strings.Contains(word, ":") })
	}

	for _, upstream := range upstreams {
		if to := parseUpstream(upstream); to.Scheme == "http" && to.Host != "" && slices.Contains(hosts, to.Hostname()) {
			page.Port, _ = strconv.Atoi(cmp.Or(to.Port(), "80"))
			pages = append(pages, page)
		}
	}
	return pages
}

var (
	httpByDefault = lazyregexp.New(`(?m)^\s*defaults\b.*\n(([ \t].*)?\n)*?[ \t]+mode\s+http\b`)
	otherProtocol = lazyregexp.New(`\bmode\s+tcp\b|\bserver\b.*\s(ssl|send-proxy|proto)\b`)
	fastCGI       = lazyregexp.New(`\btransport\s+fastcgi\b`)
)

func (c configuration) isPlainHAProxy() bool {
	return httpByDefault.MatchString(string(c)) && !otherProtocol.MatchString(string(c))
}

// serversOf returns those of nginx's upstream block with that name, or else the name.
func (c configuration) serversOf(name string) []string {
	if upstream := proxyconf.FindBlock(c.asNginx(), "upstream", name); upstream != nil {
		return upstream.Servers()
	}
	return []string{name}
}

// parseUpstream returns an empty address for what is none.
func parseUpstream(text string) *url.URL {
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	to, err := url.Parse(text)
	if err != nil {
		return &url.URL{}
	}
	return to
}
