package dynamic

import (
	"maps"
	"slices"
	"strings"
)

// Access is whom the routers in a Traefik's files let in. It holds no secret.
type Access struct {
	site        Site
	own         []gateway             // those for all of the site; nil if they cannot be read
	routes      map[string][]gateway  // by the parts that they lead to
	all         []gateway             // that Traefik can run, as far as is known
	names       []string              // that lead to the site
	middlewares map[string]middleware // by their names, with the provider
	tlsOptions  map[string]bool       // whether each asks for a client certificate
	inherited   Object                // what a further router needs to take the site's connections
	disabled    []string              // a clause for each router of the site that Traefik refuses
}

// ReadAccess takes a nil directory for a proxy that is no Traefik.
func (s Site) ReadAccess(dir Directory) *Access {
	a := &Access{site: s, routes: map[string][]gateway{}, middlewares: map[string]middleware{}, tlsOptions: map[string]bool{}}
	for _, name := range sortedKeys(dir) {
		f, _ := parse(dir[name]) // nothing is known of an opaque file
		for own := range f.section(middlewares) {
			a.middlewares[own+"@file"] = describeMiddleware(f.entry(middlewares, own), "file")
		}
		for own := range child(f.data, "tls", "options") {
			a.tlsOptions[own] = child(f.data, "tls", "options", own, "clientAuth") != nil
		}

		for _, router := range sortedKeys(f.section(routers)) {
			entry := f.entry(routers, router)
			g := describeGateway(router, "file", entry)
			isMisread := name == s.ShippedFile() && traefik2Call.MatchString(g.rule) && textOf(entry, "ruleSyntax") != "v2" // Ringside sets up Traefik 3
			if !isMisread {
				a.all = append(a.all, g)
			}
			if name == s.File && g.paths == nil && (s.isOwnService(entry) || router == s.Router) {
				a.own = append(a.own, g)
				a.names = append(a.names, g.hosts...)
				a.inherited = inheritTLS(entry)
			}
		}
	}

	recorded := readRecord(dir[s.FurtherFile()])
	a.names = append(a.names, recorded.Settings.Names...)
	for _, r := range recorded.Routes {
		if i := slices.IndexFunc(a.all, func(g gateway) bool { return g.name == r.Router }); i >= 0 {
			a.routes[r.Part] = append(a.routes[r.Part], a.all[i])
		}
	}
	return a
}

// IsKnown reports whether the site's router could be read. a may be nil.
func (a *Access) IsKnown() bool { return a != nil && a.own != nil }

// GuardsSite reports whether a login or an address list is known to stand before all of the site.
func (a *Access) GuardsSite() bool {
	if !a.IsKnown() {
		return false
	}

	x := a.newSearch(Project{})
	own := slices.DeleteFunc(slices.Clone(a.own), x.redirects)
	lacksGuard := func(g gateway) bool { return !slices.ContainsFunc(x.listGuards(g), LostGuard.IsCertain) }
	return len(own) > 0 && !slices.ContainsFunc(own, lacksGuard)
}

// DropDisabled forgets the routers with middlewares for a part of a site that Traefik has disabled. Their
// visitors get to the site's router instead. whyDisabled returns Traefik's error, or "".
func (a *Access) DropDisabled(whyDisabled func(router string) string) {
	a.all = slices.DeleteFunc(a.all, func(g gateway) bool {
		if g.middlewares == nil || !strings.Contains(g.rule, "Path") {
			return false
		}
		why := whyDisabled(g.name)
		if why != "" && slices.ContainsFunc(a.names, g.serves) {
			a.disabled = append(a.disabled, "; Traefik has disabled the router "+g.name+": "+why)
		}
		return why != ""
	})
}

// FindLostNow is FindLostGuards without the names that no deploy has added yet.
func (a *Access) FindLostNow(p Project) []LostGuard {
	p.Names = slices.DeleteFunc(slices.Clone(p.Names), func(name string) bool { return !slices.Contains(a.names, name) })
	return a.FindLostGuards(p)
}

// FindNewlyLost returns those guards of a plan that users have now. a is the proxy before the plan.
func (a *Access) FindNewlyLost(p Project, planned []LostGuard) []LostGuard {
	if !a.IsKnown() {
		return planned
	}

	lostNow := a.FindLostNow(p)
	return slices.DeleteFunc(slices.Clone(planned), func(g LostGuard) bool { return slices.ContainsFunc(lostNow, g.isSame) })
}

// LostGuard keeps visitors out of a router in labels, but not out of Ringside's.
type LostGuard struct {
	Part string // whose labels have it

	kind, name string
	definition middleware
	listedAs   string  // the router's middleware that is it, or has it in its chain; "" for any other guard
	from       gateway // has no name for the labels of another proxy
	into       gateway // Ringside's router; has no name if that cannot be read
	isOfRoute  bool
	names      []string // of the site, besides its own
	spared     []string // the hosts and paths that the labels leave open

	// These are set if it guards only some of the site's names.
	guardedNames []string
	openPriority int // the highest among their routers that lack it
}

// isPartial reports whether the guard needs a router of its own, since it is for only some paths or names.
func (g LostGuard) isPartial() bool { return g.from.paths != nil || g.guardedNames != nil }

func (g LostGuard) isSame(other LostGuard) bool { return g.String() == other.String() }

// IsCertain is false for what may let everyone in after all.
func (g LostGuard) IsCertain() bool { return g.kind != unreadGuard && g.kind != privateEntryPoint }

func (g LostGuard) String() string {
	text := "the " + g.kind + " " + g.name
	switch {
	case g.kind == unreadGuard && g.listedAs == "":
		text = "the TLS options " + g.name + ", whose definition cannot be read,"
	case g.kind == unreadGuard:
		text = "the middleware " + g.name + ", whose definition cannot be read,"
	}
	if g.from.paths != nil {
		text += " for " + strings.Join(listQuoted(strings.Join(g.from.paths, " ")), ", ")
	}
	if g.guardedNames != nil {
		text += " for " + strings.Join(g.guardedNames, ", ")
	}
	return text + " in the labels of " + g.Part
}

// Project is a Compose project behind a proxy.
type Project struct {
	Web    string   // the part that the site's router leads to
	Names  []string // of the site, besides its own
	Labels Labels   // of its parts
	Others Labels   // of any containers, which may define middlewares too
}

// guardSearch compares one Project with an Access.
type guardSearch struct {
	*Access
	Project
	defined map[string]middleware
}

func (a *Access) newSearch(p Project) guardSearch {
	x := guardSearch{Access: a, Project: p, defined: maps.Clone(a.middlewares)}
	for _, containers := range []Labels{p.Others, p.Labels} {
		for _, name := range sortedKeys(containers) {
			defined := child(parseLabels(containers[name]), middlewares)
			for own := range defined {
				x.defined[own+"@docker"] = describeMiddleware(child(defined, own), "docker")
			}
		}
	}
	return x
}

// FindLostGuards returns the guards in a project's labels that the routers in the files lack.
func (a *Access) FindLostGuards(p Project) (lost []LostGuard) {
	x := a.newSearch(p)
	own := slices.DeleteFunc(slices.Clone(a.own), x.redirects)
	if len(own) == 0 {
		own = []gateway{{}}
	}
	lost = x.compare(p.Web, x.listRoutersOfSite(), own)

	for _, part := range sortedKeys(a.routes) {
		if part == p.Web {
			continue
		}
		for _, g := range x.compare(part, p.Labels.listGateways(part), a.routes[part]) {
			g.isOfRoute = true
			lost = append(lost, g)
		}
	}
	return lost
}

func (x guardSearch) listNames() []string {
	return append([]string{strings.ToLower(x.site.Domain)}, x.listFurtherNames()...)
}

// listFurtherNames includes those that the user has written into the rule of the site's router.
func (x guardSearch) listFurtherNames() []string {
	domain, names := strings.ToLower(x.site.Domain), slices.Clone(x.Names)
	for _, g := range x.own {
		for _, host := range g.hosts {
			if slices.Contains(g.hosts, domain) && host != domain && !slices.Contains(names, host) && !x.redirects(g) {
				names = append(names, host)
			}
		}
	}
	return names
}

// listRoutersOfSite returns the routers in labels that the site's router stands in for.
func (x guardSearch) listRoutersOfSite() []gateway {
	namesSite := func(g gateway) bool { return slices.ContainsFunc(g.hosts, x.isSiteName) }

	// If no rule has the site's name, the file was written for another, such as app.localhost.
	found := x.Labels.listGateways(x.Web)
	if slices.ContainsFunc(found, namesSite) {
		found = slices.DeleteFunc(found, func(g gateway) bool { return g.hosts != nil && !namesSite(g) })
	}

	for _, part := range sortedKeys(x.Labels) {
		for _, g := range x.Labels.listGateways(part) {
			isInFront := g.paths == nil || x.Labels.hasService(x.Web, g.service)
			if part != x.Web && namesSite(g) && isInFront {
				found = append(found, g)
			}
		}
	}
	return slices.DeleteFunc(found, func(g gateway) bool { return strings.HasSuffix(g.service, "@internal") })
}

// compare returns each guard once.
func (x guardSearch) compare(part string, labelled, own []gateway) (lost []LostGuard) {
	guards := listForeignGuards(part, x.Labels[part])
	for _, g := range labelled {
		if x.redirects(g) {
			continue
		}

		// Next to an open router for HTTPS, an unread middleware for HTTP keeps nobody out.
		isOpenTwin := func(other gateway) bool {
			lacksHost := slices.ContainsFunc(g.hosts, func(host string) bool { return !other.serves(host) })
			return !other.isForHTTP() && other.paths == nil && !lacksHost && (g.hosts != nil || other.hosts == nil) && x.isOpen(other)
		}
		isBypassed := g.isForHTTP() && slices.ContainsFunc(labelled, isOpenTwin)
		guards = append(guards, slices.DeleteFunc(x.listMiddlewareGuards(g), func(guard LostGuard) bool { return isBypassed && guard.kind == unreadGuard })...)

		// Next to a router for everyone, a condition only spares some visitors the login.
		for _, condition := range x.listConditions(g) {
			admitsOthers := func(other gateway) bool {
				return other.paths == nil && !x.redirects(other) && !hasKind(x.listConditions(other), condition.kind)
			}
			if !slices.ContainsFunc(labelled, admitsOthers) {
				guards = append(guards, condition)
			}
		}
	}

	for _, guard := range guards {
		i := slices.IndexFunc(own, func(g gateway) bool { return !x.keeps(g, guard) })
		isRepeated := slices.ContainsFunc(lost, guard.isSame)
		if i < 0 || isRepeated || x.guardsPaths(guard) {
			continue
		}

		guard.into = own[i]
		guard.names = x.listFurtherNames()
		guard.spared = x.listSpared(guard, labelled)
		if part == x.Web {
			guard.guardedNames = x.listGuardedNames(guard)
		}
		for _, name := range guard.guardedNames {
			guard.spared = nil
			guard.openPriority = max(guard.openPriority, x.rankOpenRouters(name, guard))
		}
		if !x.guardsNames(guard) {
			lost = append(lost, guard)
		}
	}
	return lost
}

func (x guardSearch) listGuards(g gateway) []LostGuard {
	return slices.Concat(x.listMiddlewareGuards(g), x.listConditions(g))
}

func (x guardSearch) isOpen(g gateway) bool { return !x.redirects(g) && len(x.listGuards(g)) == 0 }

// listSpared returns what a guard for all of the site would close, although the labels leave it open.
func (x guardSearch) listSpared(guard LostGuard, labelled []gateway) (spared []string) {
	for _, g := range labelled {
		switch {
		case guard.from.paths != nil, !x.isOpen(g):
		case g.paths != nil:
			spared = append(spared, listQuoted(strings.Join(g.paths, " "))...)
		default:
			spared = append(spared, slices.DeleteFunc(slices.Clone(g.hosts), guard.from.serves)...)
		}
	}
	return spared
}

func hasKind(guards []LostGuard, kind string) bool {
	return slices.ContainsFunc(guards, func(g LostGuard) bool { return g.kind == kind })
}

func listForeignGuards(part string, labels map[string]string) (guards []LostGuard) {
	for _, key := range sortedKeys(labels) {
		if m := foreignLogin.FindStringSubmatch(key); m != nil {
			guards = append(guards, LostGuard{Part: part, kind: login, name: m[1]})
		} else if m := foreignAddresses.FindStringSubmatch(key); m != nil {
			guards = append(guards, LostGuard{Part: part, kind: addressList, name: m[1]})
		}
	}
	return guards
}

// lookUp falls back on a file's middleware of the same name, with or without the site's, which is how a user keeps one.
func (x guardSearch) lookUp(name string) middleware {
	for _, key := range []string{name, x.site.prefixName(name) + "@file", withoutProvider(name) + "@file"} {
		if m, isDefined := x.defined[key]; isDefined {
			return m
		}
	}
	return middleware{kind: unreadGuard}
}

// expand returns a middleware, and the members of its chains.
func (x guardSearch) expand(name string) []string {
	names := []string{name}
	for i := 0; i < len(names); i++ {
		for _, member := range x.lookUp(names[i]).members {
			if !slices.Contains(names, member) {
				names = append(names, member)
			}
		}
	}
	return names
}

// redirects reports whether a router only sends visitors to HTTPS. One that may take HTTPS too serves them.
func (x guardSearch) redirects(g gateway) bool {
	return g.isForHTTP() && slices.ContainsFunc(g.middlewares, func(name string) bool { return x.lookUp(name).redirects })
}

func (x guardSearch) listMiddlewareGuards(g gateway) (guards []LostGuard) {
	for _, listed := range g.middlewares {
		for _, name := range x.expand(listed) {
			if m := x.lookUp(name); m.kind != noGuard {
				guards = append(guards, LostGuard{Part: g.part, kind: m.kind, name: name, definition: m, listedAs: listed, from: g})
			}
		}
	}
	return guards
}

// listConditions returns a router's guards that are no middlewares.
func (x guardSearch) listConditions(g gateway) (guards []LostGuard) {
	add := func(kind, name string) {
		guards = append(guards, LostGuard{Part: g.part, kind: kind, name: name, from: g})
	}
	if g.checksAddress {
		add(addressList, "in the rule of "+g.name)
	}
	if g.checksHeader && g.paths == nil {
		add(requiredHeader, "in the rule of "+g.name)
	}

	asksForCertificate, isDefined := x.tlsOptions[g.tlsOptions]
	if asksForCertificate {
		add(clientCertificates, g.tlsOptions)
	} else if !isDefined && g.tlsOptions != "" && g.tlsOptions != "default" {
		add(unreadGuard, g.tlsOptions)
	}

	isPublic := func(name string) bool { return !privateName.MatchString(name) }
	if g.entryPoints != nil && !slices.ContainsFunc(g.entryPoints, isPublic) {
		add(privateEntryPoint, strings.Join(g.entryPoints, ", "))
	}
	return guards
}

// keeps reports whether a router has that very guard, or another of its kind.
func (x guardSearch) keeps(g gateway, wanted LostGuard) bool {
	return slices.ContainsFunc(x.listGuards(g), func(has LostGuard) bool {
		switch {
		case has.kind == unreadGuard:
			return has.name == wanted.name
		case !wanted.IsCertain(), wanted.kind == requiredHeader: // no middleware is known to be of its kind
			return true
		}
		return has.kind == wanted.kind
	})
}

// guardsPaths reports whether a guard of some paths has routers of its own for them, under each of the site's names.
func (x guardSearch) guardsPaths(wanted LostGuard) bool {
	for _, name := range x.listNames() {
		for _, path := range wanted.from.paths {
			isGuarded := slices.ContainsFunc(x.all, func(g gateway) bool {
				return g.serves(name) && slices.Contains(g.paths, path) && x.keeps(g, wanted) && x.needsOnlyFiles(g, wanted)
			})
			if !isGuarded {
				return false
			}
		}
	}
	return wanted.from.paths != nil
}

// needsOnlyFiles reports whether files define all of a router's middlewares. One in labels is gone while its container
// starts or is unhealthy. Traefik then disables the router, and the site's takes its paths.
func (x guardSearch) needsOnlyFiles(g gateway, wanted LostGuard) bool {
	for _, listed := range g.middlewares {
		for _, name := range x.expand(listed) {
			_, isRead := x.defined[name]
			isInUse := slices.Contains(wanted.from.middlewares, name) || name == wanted.name // so some other file has it
			if !isInFile(name) || !isRead && !isInUse {
				return false
			}
		}
	}
	return true
}

func isInFile(middleware string) bool { return strings.HasSuffix(middleware, "@file") }

// listGuardedNames returns the site's names that a middleware guards, if the labels leave another of them open.
func (x guardSearch) listGuardedNames(guard LostGuard) (names []string) {
	sparesAName := slices.ContainsFunc(guard.spared, x.isSiteName)
	if guard.listedAs == "" || guard.from.paths != nil || !sparesAName {
		return nil
	}

	for _, host := range guard.from.hosts {
		if x.isSiteName(host) {
			names = append(names, host)
		}
	}
	return names
}

// isSiteName also matches the site's wildcards.
func (x guardSearch) isSiteName(host string) bool {
	names := x.listNames()
	_, domain, _ := strings.Cut(host, ".")
	return slices.Contains(names, host) || slices.Contains(names, "*."+domain)
}

// guardsNames reports whether a guard of some names has, for each of them, a router that outranks the open ones.
func (x guardSearch) guardsNames(wanted LostGuard) bool {
	for _, name := range wanted.guardedNames {
		isGuarded := slices.ContainsFunc(x.listRoutersFor(name), func(g gateway) bool {
			comesFirst := g.hosts != nil && g.priority > x.rankOpenRouters(name, wanted)
			return comesFirst && x.keeps(g, wanted) && x.needsOnlyFiles(g, wanted)
		})
		if !isGuarded {
			return false
		}
	}
	return wanted.guardedNames != nil
}

// listRoutersFor returns those in the files for all paths of a name.
func (a *Access) listRoutersFor(name string) []gateway {
	return slices.DeleteFunc(slices.Clone(a.all), func(g gateway) bool { return g.paths != nil || !g.serves(name) })
}

// rankOpenRouters returns the highest priority among a name's routers that lack a guard.
func (x guardSearch) rankOpenRouters(name string, wanted LostGuard) (highest int) {
	for _, g := range x.listRoutersFor(name) {
		if !x.keeps(g, wanted) && !x.redirects(g) {
			highest = max(highest, g.priority)
		}
	}
	return highest
}
