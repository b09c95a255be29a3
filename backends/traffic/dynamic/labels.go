package dynamic

import (
	"cmp"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/proxyconf"
)

// Labels has the labels of some containers, by their parts of a Compose project or by their names.
type Labels map[string]map[string]string

// Kinds of guard. That of any other middleware is its type in lower case, such as "plugin".
const (
	noGuard            = ""
	unreadGuard        = "unread"
	login              = "login"
	addressList        = "address list"
	clientCertificates = "client certificates"
	requiredHeader     = "required header"
	privateEntryPoint  = "private entry point"
)

var (
	// traefik.http.routers.shop.tls.options
	traefikLabel = lazyregexp.New(`(?i)^traefik\.http\.(routers|middlewares)\.([^.]+)\.(.+)$`)
	// traefik.frontend.auth.basic, of Traefik 1; caddy_0.basic_auth.team, of caddy-docker-proxy
	foreignLogin     = lazyregexp.New(`(?i)^(traefik\.([^.]+\.)?frontend\.auth\.(basic|digest|forward)|caddy(_\d+)?\.(.*[._])?(basic_?auth|forward_auth))`)
	foreignAddresses = lazyregexp.New(`(?i)^(traefik\.([^.]+\.)?frontend\.whitelist\.?sourcerange|caddy(_\d+)?\..*(remote|client)_ip)`)
	proxyLabel       = lazyregexp.New(`(?i)^(traefik(\.[^.]+){1,3}|caddy(_\d+)?)(\.|$)`)

	asksForLogin = lazyregexp.New(`(?i)^(basic|digest|forward)Auth$`)
	privateName  = lazyregexp.New(`(?i)internal|intranet|private|vpn|tailscale|tailnet|wireguard|(^|[-_])(lan|local)($|[-_])`)

	pathCall      = lazyregexp.New("(?i)(?:^|[^!\\w])(Path(?:Prefix|Regexp)?\\((?:`[^`]*`|\"[^\"]*\"|[, ])*\\))")
	negatedGroup  = lazyregexp.New(`!\s*\((?:[^()]|\([^()]*\))*\)`)
	addressCall   = lazyregexp.New(`(?i)(?:^|[^!\w])ClientIP\(`)
	headerCall    = lazyregexp.New(`(?i)(?:^|[^!\w])Headers?(Regexp)?\(`)
	traefik2Call  = lazyregexp.New("(?i)\\b(Host|Path|PathPrefix|PathRegexp|HostRegexp|Method|ClientIP)\\(\\s*[`\"][^`\"]*[`\"]\\s*,|\\bPath(Prefix)?\\([`\"][^`\"]*\\{|\\b(Headers(Regexp)?|HostHeader)\\(")
	quotedInARule = lazyregexp.New("[`\"]([^`\"]*)[`\"]")
)

// gateway is what decides whom a router lets in.
type gateway struct {
	name, part  string // part is "" for a router in a file
	service     string
	rule        string
	priority    int
	hosts       []string
	paths       []string // as in PathPrefix(`/admin`); nil for all paths
	middlewares []string // with their providers
	tlsOptions  string
	entryPoints []string

	checksAddress, checksHeader bool // in its rule
}

func describeGateway(name, provider string, router Object) gateway {
	rule := negatedGroup.ReplaceAllStringFunc(textOf(router, "rule"), func(string) string { return "" })
	g := gateway{
		name:          name,
		rule:          rule,
		priority:      priorityOf(router),
		service:       textOf(router, "service"),
		tlsOptions:    strings.TrimSuffix(textOf(child(router, "tls"), "options"), "@file"),
		entryPoints:   namesIn(field(router, "entryPoints")),
		middlewares:   qualify(field(router, "middlewares"), provider),
		checksAddress: addressCall.MatchString(rule),
		checksHeader:  headerCall.MatchString(rule),
	}
	g.hosts = proxyconf.RuleHosts(rule)
	for _, call := range pathCall.FindAllStringSubmatch(rule, -1) {
		g.paths = append(g.paths, splitPathMatcher(call[1])...)
	}
	if slices.ContainsFunc(g.paths, func(path string) bool { return strings.EqualFold(path, "PathPrefix(`/`)") }) {
		g.paths = nil
	}
	return g
}

// splitPathMatcher returns one matcher for each path, which Traefik 2 and 3 read alike. A path with a
// placeholder of Traefik 2, as in /users/{id}, becomes the prefix before that.
func splitPathMatcher(call string) (matchers []string) {
	function, _, _ := strings.Cut(call, "(")
	if strings.EqualFold(function, "PathRegexp") {
		return []string{call}
	}

	for _, path := range listQuoted(call) {
		if prefix, _, hasPlaceholder := strings.Cut(path, "{"); hasPlaceholder {
			matchers = append(matchers, "PathPrefix(`"+prefix+"`)")
		} else {
			matchers = append(matchers, function+"(`"+path+"`)")
		}
	}
	return matchers
}

// isForHTTP reports whether a router takes no HTTPS.
func (g gateway) isForHTTP() bool {
	return len(g.entryPoints) == 1 && (g.entryPoints[0] == "web" || g.entryPoints[0] == "http")
}

// serves takes a name or a wildcard.
func (g gateway) serves(name string) bool {
	return g.hosts == nil || slices.Contains(g.hosts, name) || strings.Contains(g.rule, HostRule(name))
}

func listQuoted(text string) (values []string) {
	for _, m := range quotedInARule.FindAllStringSubmatch(text, -1) {
		values = append(values, m[1])
	}
	return values
}

// qualify returns a list of middlewares. A name without a provider has that of whatever uses it.
func qualify(list any, provider string) (names []string) {
	items, isList := list.([]any)
	if text, isText := list.(string); !isList && isText {
		items = listOf(strings.Split(text, ","))
	}
	for _, item := range items {
		name, _ := item.(string)
		switch name = strings.TrimSpace(name); {
		case name == "":
		case strings.Contains(name, "@"):
			names = append(names, name)
		default:
			names = append(names, name+"@"+provider)
		}
	}
	return names
}

func withoutProvider(name string) string {
	own, _, _ := strings.Cut(name, "@")
	return own
}

// middleware is all that matters of one for a guard. It holds no secret.
type middleware struct {
	kind      string
	typeName  string // as in basicauth
	members   []string
	ranges    []string // of an address list
	redirects bool     // to HTTPS
}

func describeMiddleware(definition Object, provider string) middleware {
	m := middleware{typeName: strings.ToLower(strings.Join(sortedKeys(definition), " "))}
	m.members = qualify(field(child(definition, "chain"), "middlewares"), provider)
	m.redirects = m.typeName == "redirectscheme"

	switch {
	case admitsEveryone.MatchString(m.typeName):
	case checksAddress.MatchString(m.typeName):
		m.kind = addressList
		m.ranges = namesIn(field(child(definition, m.typeName), "sourceRange"))
	case asksForLogin.MatchString(m.typeName):
		m.kind = login
	default:
		m.kind = cmp.Or(m.typeName, unreadGuard)
	}
	return m
}

// parseLabels returns the routers and middlewares of one container as a file would have them.
func parseLabels(labels map[string]string) Object {
	data := Object{}
	for _, key := range sortedKeys(labels) {
		m := traefikLabel.FindStringSubmatch(key)
		if m == nil {
			continue
		}
		path := append([]string{strings.ToLower(m[1]), m[2]}, strings.Split(m[3], ".")...)
		setAt(data, path, labels[key]) // "tls" sorts before "tls.options", which replaces it
	}
	return data
}

func isDisabled(labels map[string]string) bool {
	return strings.EqualFold(labels["traefik.enable"], "false")
}

// MayGuard is false for labels in which FindLostGuards cannot find anything.
func (l Labels) MayGuard() bool { return l.ListForProxies() != nil }

// ListForProxies returns the labels for Traefik and caddy-docker-proxy, with one entry for each router,
// service or middleware. It leaves out their values, which may be secret.
func (l Labels) ListForProxies() (keys []string) {
	for _, labels := range l {
		for key := range labels {
			m := proxyLabel.FindStringSubmatch(key)
			switch {
			case m == nil, isDisabled(labels) && strings.HasPrefix(key, "traefik."):
			case m[1] == key:
				keys = append(keys, key)
			default:
				keys = append(keys, m[1]+".*")
			}
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// HasRouter reports whether a part's labels give Traefik one.
func (l Labels) HasRouter(part string) bool { return l.listGateways(part) != nil }

// listHosts returns the host names in the rules of one part's routers.
func (l Labels) listHosts(part string) (hosts []string) {
	for _, g := range l.listGateways(part) {
		hosts = append(hosts, g.hosts...)
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

func (l Labels) listGateways(part string) (found []gateway) {
	if isDisabled(l[part]) {
		return nil
	}
	defined := child(parseLabels(l[part]), routers)
	for _, name := range sortedKeys(defined) {
		g := describeGateway(name, "docker", child(defined, name))
		g.part = part
		found = append(found, g)
	}
	return found
}

// hasService reports whether a part's labels define a service of Traefik.
func (l Labels) hasService(part, service string) bool {
	prefix := "traefik.http.services." + withoutProvider(service) + "."
	return slices.ContainsFunc(sortedKeys(l[part]), func(key string) bool { return strings.HasPrefix(key, prefix) })
}
