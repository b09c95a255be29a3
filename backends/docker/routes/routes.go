// Package routes reads and changes the settings by which requests find a container: the labels of
// Traefik and caddy-docker-proxy, nginx-proxy's variables, and aliases on networks.
package routes

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/moby/moby/api/types/network"

	"ringside/backends/base/proxyconf"
	"ringside/backends/base/sanitize"
)

// Settings is the part of a container that has routes.
type Settings struct {
	Name     string // "" if it is certain to be unique
	Labels   map[string]string
	Env      []string
	Networks map[string]*network.EndpointSettings
}

// Route is a name under which a container gets requests. Runs store it.
type Route struct {
	Kind   string `json:"kind"`
	Name   string `json:"name"`
	Within string `json:"within,omitempty"` // a host's path, or an alias's network

	// Fixed means that it cannot be renamed safely, as when the proxy would ask for a certificate.
	Fixed bool `json:"-"`
}

// Kinds of routes, besides Traefik's routers, services and middlewares.
const (
	Host  = "host"
	Alias = "alias"
	rule  = "Traefik rule" // one that is not bound to a host name
)

func (r Route) String() string {
	if r.Kind == Alias {
		return sanitize.Line("alias " + r.Name + " on network " + r.Within)
	}
	return sanitize.Line(r.Kind + " " + r.Name + r.Within)
}

// Overlaps reports whether one request could take either route.
func (r Route) Overlaps(other Route) bool {
	nested := strings.HasPrefix(r.Within+"/", other.Within+"/") || strings.HasPrefix(other.Within+"/", r.Within+"/")
	return r.Kind == other.Kind && r.Name == other.Name && nested
}

var (
	traefikKey = regexp.MustCompile(`(?i)^traefik\.(http|tcp|udp)\.(router|service|middleware)s\.([^.]+)(.*)`)
	caddyKey   = regexp.MustCompile(`^caddy(_\d+)?$`)
	listed     = regexp.MustCompile("[^\\s,`\"]+")
)

// Of returns all routes of a container.
func Of(s Settings) []Route {
	return slices.Concat(s.traefikRoutes(), s.caddyRoutes(), s.virtualHosts(), s.aliases())
}

func (s Settings) traefikRoutes() (found []Route) {
	if strings.EqualFold(s.Labels["traefik.enable"], "false") {
		return nil
	}

	keys := slices.Sorted(maps.Keys(s.Labels))
	certified := slices.ContainsFunc(keys, func(key string) bool { return strings.HasSuffix(strings.ToLower(key), ".certresolver") })
	for _, key := range keys {
		m := traefikKey.FindStringSubmatch(strings.ToLower(key))
		if ofVersion1 := strings.HasPrefix(key, "traefik.") && strings.HasSuffix(key, ".frontend.rule"); ofVersion1 {
			found = append(found, Route{Kind: rule, Name: s.Labels[key], Fixed: true})
		}
		if m == nil {
			continue
		}

		found = append(found, Route{Kind: "Traefik " + m[2], Name: m[3], Fixed: m[1] == "udp"}) // UDP has no rules
		if m[4] == ".rule" {
			for _, r := range parseRule(s.Labels[key]) {
				r.Fixed = r.Fixed || certified
				found = append(found, r)
			}
		}
	}
	return found
}

func parseRule(text string) (found []Route) {
	for _, either := range splitOutsideParentheses(text, "||") {
		if !needsHost(either) {
			found = append(found, Route{Kind: rule, Name: strings.Join(strings.Fields(either), ""), Fixed: true})
			continue
		}

		paths := proxyconf.RuleArguments(either, "path", "pathprefix")
		if paths == nil {
			paths = []string{""}
		}
		for _, host := range namedHosts(either) {
			for _, path := range paths {
				found = append(found, hostRoute(host, path))
			}
		}
	}
	return found
}

func hostRoute(name, path string) Route {
	return Route{Kind: Host, Name: strings.ToLower(name), Within: strings.TrimRight(path, "/*"), Fixed: strings.ContainsAny(name, "*~:")}
}

// namedHosts also returns the names of a TCP router, but not the * that stands for all.
func namedHosts(rule string) []string {
	names := slices.Concat(proxyconf.RuleHosts(rule), proxyconf.RuleArguments(rule, "hostsni"))
	return slices.DeleteFunc(names, func(name string) bool { return strings.Contains(name, "*") })
}

// needsHost reports whether a rule matches only requests for the hosts that it names.
func needsHost(text string) bool {
	text = strings.TrimSpace(text)
	if parts := splitOutsideParentheses(text, "||"); len(parts) > 1 {
		return !slices.ContainsFunc(parts, func(part string) bool { return !needsHost(part) })
	}
	if parts := splitOutsideParentheses(text, "&&"); len(parts) > 1 {
		return slices.ContainsFunc(parts, needsHost)
	}
	if inner, wrapped := strings.CutPrefix(text, "("); wrapped {
		return needsHost(strings.TrimSuffix(inner, ")"))
	}
	return len(namedHosts(text)) > 0
}

func splitOutsideParentheses(text, operator string) (parts []string) {
	depth, from := 0, 0
	for i := range len(text) {
		switch {
		case text[i] == '(':
			depth++
		case text[i] == ')':
			depth--
		case depth == 0 && i >= from && strings.HasPrefix(text[i:], operator):
			parts, from = append(parts, text[from:i]), i+len(operator)
		}
	}
	return append(parts, text[from:])
}

// caddyRoutes returns the sites. Caddy asks for a certificate unless an address says "http://".
func (s Settings) caddyRoutes() (found []Route) {
	for _, key := range slices.Sorted(maps.Keys(s.Labels)) {
		if !caddyKey.MatchString(key) || strings.HasPrefix(s.Labels[key], "(") { // a snippet
			continue
		}
		for _, address := range listed.FindAllString(s.Labels[key], -1) {
			name, plain := strings.CutPrefix(address, "http://")
			r := hostRoute(strings.TrimPrefix(name, "https://"), "")
			r.Fixed = r.Fixed || !plain
			found = append(found, r)
		}
	}
	return found
}

func (s Settings) variable(name string) (value string) {
	for _, pair := range s.Env {
		if rest, isIt := strings.CutPrefix(pair, name+"="); isIt {
			value = rest
		}
	}
	return value
}

func (s Settings) virtualHosts() (found []Route) {
	for _, name := range listed.FindAllString(s.variable("VIRTUAL_HOST"), -1) {
		r := hostRoute(name, s.variable("VIRTUAL_PATH"))
		r.Fixed = r.Fixed || s.variable("LETSENCRYPT_HOST") != ""
		found = append(found, r)
	}
	return found
}

func (s Settings) aliases() (found []Route) {
	for _, name := range slices.Sorted(maps.Keys(s.Networks)) {
		if s.Networks[name] == nil {
			continue
		}
		for _, alias := range append(strings.Fields(s.Name), s.Networks[name].Aliases...) {
			found = append(found, Route{Kind: Alias, Name: strings.ToLower(alias), Within: name})
		}
	}
	return found
}
