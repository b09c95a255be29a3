package dynamic

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/fleet"
)

// Each name has routers of its own. Traefik orders one certificate for all names of a router, so a
// name that is not ready would otherwise cost the others theirs.

const hostPattern = "Host(Regexp)?\\([`\"]([^`\"]*)[`\"]\\)"

var (
	hostMatcher = lazyregexp.New(hostPattern)
	hostChoice  = lazyregexp.New(hostPattern + `(\s*\|\|\s*` + hostPattern + `)*`)

	plainRouteRule = lazyregexp.New("^Host\\(`([^`]*)`\\) && PathPrefix\\(`([^`]*)`\\)$")
	nameRouter     = lazyregexp.New(`^(?:-port-\d+b*)?-(on|from)-(.+)$`)
	routeRouter    = lazyregexp.New(`-port-(\d+)$`)
)

// HostRule matches one name, which may be a wildcard.
func HostRule(name string) string {
	if domain, isWildcard := strings.CutPrefix(name, "*."); isWildcard {
		return "HostRegexp(`^[^.]+\\." + regexp.QuoteMeta(domain) + "$`)"
	}
	return "Host(`" + name + "`)"
}

// ruleFor returns a rule for another name. Its other conditions stay, such as ClientIP.
func ruleFor(name, rule string) string {
	if !hostMatcher.MatchString(rule) {
		return HostRule(name) + " && (" + rule + ")"
	}
	return hostChoice.ReplaceAllStringFunc(rule, func(string) string { return HostRule(name) })
}

func withPath(rule string, r fleet.FurtherRoute) string {
	if strings.Contains(rule, "||") {
		rule = "(" + rule + ")"
	}
	return rule + " && PathPrefix(`" + cmp.Or(r.Path, "/") + "`)"
}

func (s Site) plainRule(r fleet.FurtherRoute) string {
	return withPath(HostRule(cmp.Or(r.Host, s.Domain)), r)
}

func (s Site) serversOf(r fleet.FurtherRoute) Object {
	server := Object{"url": "http://" + net.JoinHostPort(s.IP, strconv.Itoa(r.Publish))}
	return Object{"loadBalancer": Object{"servers": []any{server}}}
}

// adoptUnrecorded makes the record of a file from 0.7 or before, which wrote routes with no other keys.
func (e *editor) adoptUnrecorded(live []fleet.FurtherRoute) {
	e.record.Wrote = map[string]Object{}
	for _, name := range sortedKeys(e.further.section(routers)) {
		m := routeRouter.FindStringSubmatch(name)
		if m == nil || name != e.Name+m[0] {
			continue
		}

		r := fleet.FurtherRoute{}
		r.Publish, _ = strconv.Atoi(m[1])
		if i := slices.IndexFunc(live, func(l fleet.FurtherRoute) bool { return l.Publish == r.Publish }); i >= 0 {
			r = live[i]
		} else if rule := plainRouteRule.FindStringSubmatch(textOf(e.further.entry(routers, name), "rule")); rule != nil {
			if rule[1] != e.Domain {
				r.Host = rule[1]
			}
			if rule[2] != "/" {
				r.Path = rule[2]
			}
		}

		e.record.Routes = append(e.record.Routes, route{FurtherRoute: r, Router: name})
		e.record.Wrote[routers+"/"+name] = Object{"rule": e.plainRule(r), "service": name}
		e.record.Wrote[services+"/"+name] = e.serversOf(r)
	}
}

// assignRouters keeps a route's router, and so its edits, when either its port or its host and path change.
func assignRouters(known []route, wanted []fleet.FurtherRoute, service string) []route {
	known = slices.Clone(known)
	for i := range known {
		known[i].Retired = true
	}
	assignBy := func(isSame func(a, b fleet.FurtherRoute) bool) {
		wanted = slices.DeleteFunc(slices.Clone(wanted), func(r fleet.FurtherRoute) bool {
			i := slices.IndexFunc(known, func(k route) bool { return k.Retired && isSame(k.FurtherRoute, r) })
			if i >= 0 {
				known[i].FurtherRoute = r
				known[i].Retired = false
			}
			return i >= 0
		})
	}
	assignBy(func(a, b fleet.FurtherRoute) bool { return a.String() == b.String() })
	assignBy(func(a, b fleet.FurtherRoute) bool {
		return a.Publish == b.Publish && cmp.Or(a.Part, b.Part) == b.Part
	})

	for _, r := range wanted {
		name := fmt.Sprint(service, "-port-", r.Publish)
		for slices.ContainsFunc(known, func(k route) bool { return k.Router == name }) {
			name += "b"
		}
		known = append(known, route{FurtherRoute: r, Router: name})
	}
	return known
}

// wish is an entry as the settings would have it.
type wish struct {
	section, name string
	entry         Object
	listed        bool // a setting names its middlewares, so no edit may differ
}

func (w wish) key() string { return w.section + "/" + w.name }

// siteRouterOrDefault is what the further routers are derived from.
func (e *editor) siteRouterOrDefault() Object {
	if e.record.Site != nil {
		return e.record.Site
	}
	return Object{"rule": HostRule(e.Domain), "service": e.Service}
}

// wildcardPriority is below the length of any rule with a host name, so another site keeps its own name.
const wildcardPriority = 2

// copyFor returns a router for one more name. rank puts it above the name's router for all paths.
func copyFor(name string, router Object, rank int) Object {
	copied := clone(router).(Object)
	rule := ruleFor(name, textOf(router, "rule"))
	setField(copied, "rule", rule)

	setField(copied, "priority", len(rule))
	if fleet.IsWildcard(name) {
		setField(copied, "priority", wildcardPriority+rank)
	}
	return copied
}

// label puts a host name into the name of a router.
func label(host string) string { return strings.NewReplacer("*.", "_", ".", "_").Replace(host) }

func hostOfLabel(text string) string {
	host := strings.ReplaceAll(text, "_", ".")
	if strings.HasPrefix(host, ".") {
		return "*" + host
	}
	return host
}

// mergeFurther brings the file of further routers up to date.
func (e *editor) mergeFurther() error {
	m := merger{editor: e, wrote: map[string]Object{}}
	settings := e.record.Settings
	site := e.siteRouterOrDefault()

	for _, name := range settings.Names {
		m.merge(wish{routers, e.Name + "-on-" + label(name), copyFor(name, site, 0), settings.Middlewares != nil})
	}
	for _, name := range settings.Redirects {
		m.mergeRedirect(name, site)
	}
	for i := range e.record.Routes {
		r := &e.record.Routes[i]
		if own, listsOwn := settings.OfRoutes[r.String()]; listsOwn {
			r.Listed = &own
		} else if slices.Contains(e.record.Configured, r.String()) {
			r.Listed = nil
		}
		if !r.Retired {
			m.mergeRoute(*r, site)
		}
	}

	m.removeUnwanted()
	e.record.Wrote = m.wrote
	return m.err
}

// inheritTLS returns a router that takes the same connections as the site's.
func inheritTLS(site Object) Object {
	router := Object{}
	setField(router, "entryPoints", clone(field(site, "entryPoints")))
	setField(router, "tls", clone(field(site, "tls")))
	return router
}

func (m *merger) mergeRedirect(name string, site Object) {
	own := m.Name + "-from-" + label(name)
	redirect := Object{"regex": "^[a-z]+://[^/]*(.*)$", "replacement": m.Origin + "${1}", "permanent": true}
	m.merge(wish{section: middlewares, name: own, entry: Object{"redirectRegex": redirect}})

	router := inheritTLS(site)
	router["rule"] = HostRule(name)
	router["priority"] = len(HostRule(name))
	router["service"] = "noop@internal"
	router["middlewares"] = []any{own}

	isServedByHand := slices.Contains(describeRouter(site).Hosts(), name)
	isSettled := priorityOf(m.further.entry(routers, own)) > priorityOf(site) // users get the redirect already
	conflict := Conflict{m.File, m.siteRouter, "rule", "a redirect from " + name, textOf(site, "rule")}
	if isServedByHand && (isSettled || m.isOverridden(conflict)) {
		router["priority"] = priorityOf(site) + 1
	}
	m.merge(wish{section: routers, name: own, entry: router})
}

func (m *merger) mergeRoute(r route, site Object) {
	settings := m.record.Settings
	isOnSite := r.Host == "" || slices.Contains(describeRouter(site).Hosts(), r.Host) || slices.Contains(settings.Names, r.Host)

	// Longer paths go first, and all go before a canary's copy of the site's router. A router that somebody
	// has written for a yet longer path keeps its place.
	rank := 2
	for _, other := range m.record.Routes {
		if !other.Retired && len(other.Path) < len(r.Path) {
			rank++
		}
	}

	router := Object{"rule": m.plainRule(r.FurtherRoute), "service": r.Router, "priority": len(m.plainRule(r.FurtherRoute))}
	setField(router, "middlewares", listOrNil(settings.Middlewares))
	if isOnSite {
		rule := textOf(site, "rule")
		if r.Host != "" {
			rule = ruleFor(r.Host, rule)
		}
		maps.Copy(router, inheritTLS(site))
		router["rule"] = withPath(rule, r.FurtherRoute)
		router["priority"] = max(priorityOf(router), priorityOf(site)+rank)
		setField(router, "middlewares", listOrNil(describeRouter(site).Middlewares))
	}

	listsOwn := r.Listed != nil
	if listsOwn {
		setField(router, "middlewares", listOrNil(*r.Listed))
	}
	m.merge(wish{section: services, name: r.Router, entry: m.serversOf(r.FurtherRoute)})
	merged := m.merge(wish{routers, r.Router, router, listsOwn})

	if r.Host != "" || merged == nil {
		return
	}
	for _, name := range settings.Names {
		m.merge(wish{routers, r.Router + "-on-" + label(name), copyFor(name, merged, rank), listsOwn})
	}
}
