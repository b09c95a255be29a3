package webserver

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"ringside/backends/base/proxyconf"
	"ringside/backends/sitecheck"
)

// nginx follows a configuration, directive by directive.
type nginx struct {
	*config
	dir    string
	blocks []string // those that are open
	scope  Pass     // what they say of a pass

	snippets *config // see readSnippet

	// Of the open server.
	listens   bool
	listeners []sitecheck.Site
	names     []string
	targets   []string // the pools that its passes may mean

	upstream string   // the name of the latest upstream block
	passed   []string // the arguments of proxy_pass and its like

	sites []sitecheck.Site
	// An option of one "listen" holds for every server on that port.
	encrypted   map[int]bool
	uncheckable map[int]bool // an ordinary HTTP/1.1 request fails there, with or without TLS
}

func readNginx(c *config) []sitecheck.Site {
	file, text := c.readMain("-c", "/etc/nginx/nginx.conf", "/usr/local/nginx/conf/nginx.conf", "/usr/local/openresty/nginx/conf/nginx.conf")
	n := &nginx{config: c, dir: path.Dir(file), encrypted: map[int]bool{}, uncheckable: map[int]bool{}}
	n.scope.Path = "/"
	n.follow(n.parse(text, nil))
	n.expandUpstreams()
	n.resolvePasses()

	for i, site := range n.sites {
		n.sites[i].TLS = n.encrypted[site.Port]
	}
	return withoutPorts(n.sites, n.uncheckable)
}

// parse puts the directives of included files in the place of each include. blocks are those that the text is in.
func (n *nginx) parse(text string, blocks []string) []*proxyconf.Directive {
	return n.expandIncludes(proxyconf.ParseNginx(text), blocks)
}

func (n *nginx) expandIncludes(directives []*proxyconf.Directive, blocks []string) (expanded []*proxyconf.Directive) {
	addsSites := len(blocks) == 0 || slices.Contains([]string{"http", "server", "upstream", "stream"}, blocks[len(blocks)-1])
	hasPass := slices.ContainsFunc(directives, func(d *proxyconf.Directive) bool { return strings.HasSuffix(d.Name, "_pass") })

	for _, d := range directives {
		var texts []string
		switch {
		case d.Name != "include" || len(d.Args) == 0:
			d.Children = n.expandIncludes(d.Children, append(slices.Clip(blocks), d.Name))
			expanded = append(expanded, d)
		case path.Base(d.Args[0]) == "mime.types":
		case addsSites || n.hasAllFiles:
			texts = n.read(n.dir, d.Args[0])
		case blocks[len(blocks)-1] == "location" && !hasPass:
			texts = n.readSnippet(d.Args[0])
		}
		for _, text := range texts {
			expanded = append(expanded, n.parse(text, blocks)...)
		}
	}
	return expanded
}

// readSnippet reads an include that may hold a location's pass. On a host each takes a request, so they have a
// bound of their own, and never keep a site's file from being read.
func (n *nginx) readSnippet(pattern string) []string {
	if n.snippets == nil {
		n.snippets = &config{Server: n.Server, ctx: n.ctx, known: map[string][]string{}}
	}
	return n.snippets.read(n.dir, pattern)
}

func (n *nginx) follow(directives []*proxyconf.Directive) {
	for _, d := range directives {
		if d.IsBlock {
			if d.Name == "upstream" && len(d.Args) == 1 {
				n.upstream = d.Args[0]
			}
			outer := n.scope
			n.openBlock(d)
			n.follow(d.Children)
			n.closeBlock()
			n.scope = outer
		} else if len(d.Args) > 0 {
			n.apply(d.Name, d.Args)
		}
	}
}

func (n *nginx) openBlock(d *proxyconf.Directive) {
	n.blocks = append(n.blocks, d.Name)
	switch d.Name {
	case "server":
		n.scope.Sites = proxyconf.ServerNames(d.Children)
	case "location":
		match := strings.Join(d.Args, " ")
		n.scope.IsPartial = n.scope.IsPartial || subPath.MatchString(match)
		n.scope.Path = strings.TrimPrefix(match, "^~ ")
		if !strings.HasPrefix(n.scope.Path, "/") {
			n.scope.Path = ""
		}
		rewrites := slices.ContainsFunc(d.Children, func(child *proxyconf.Directive) bool { return child.Name == "rewrite" })
		if isPattern := strings.HasPrefix(match, "~"); isPattern || (rewrites && n.scope.Path != "") { // its paths are unknown
			n.scope.Path = "/"
		}
	}
}

func (n *nginx) isInServer() bool { return slices.Equal(n.blocks, []string{"http", "server"}) }

func (n *nginx) apply(directive string, args []string) {
	switch {
	case directive == "access_log":
		n.logs = append(n.logs, args[0])
	case directive == "error_log":
		n.errorLogs = append(n.errorLogs, args[0])
	case strings.HasSuffix(directive, "_pass"):
		n.notePass(args[0])
	case directive == "set" && len(args) > 1: // a pass may use the variable
		n.addPass(Pass{Sites: n.scope.Sites, IsPartial: n.scope.IsPartial}, args[1])
	case directive == "server" && slices.Contains(n.blocks, "upstream"):
		if m, ok := parseMember(args[0]); ok {
			m.Port = cmp.Or(m.Port, 80)
			m.Off = slices.Contains(args, "down")
			m.Backup = slices.Contains(args, "backup")
			n.addMember(n.upstream, m)
		}
	case !n.isInServer():
	case directive == "server_name":
		n.names = append(n.names, args...)
	case directive == "listen":
		n.listen(args[0], args[1:])
	}
}

// notePass takes an address, which is a pool of its own, or the name of an upstream.
func (n *nginx) notePass(target string) {
	pass := n.scope
	if strings.Contains(target, "$") {
		pass.Path = ""
	} else if pass.Path != "" {
		pass.Path = cmp.Or(pathOf(target), pass.Path)
	}
	n.addPass(pass, target)

	n.passed = append(n.passed, target)
	if len(n.blocks) == 0 || n.blocks[0] != "http" {
		return
	}

	n.targets = append(n.targets, target)
	if m, ok := parseMember(target); ok && m.Port == 0 && m.Host != target {
		n.targets = append(n.targets, m.Host)
	}
}

func (n *nginx) listen(address string, options []string) {
	n.listens = true
	if strings.HasPrefix(address, "unix:") || slices.Contains(options, "quic") {
		return
	}

	site, hasPort := parseListener(address)
	if !hasPort {
		site, _ = parseListener(address + ":80")
	}
	n.listeners = append(n.listeners, site)

	if slices.Contains(options, "ssl") {
		n.encrypted[site.Port] = true
	}
	onlyHTTP2 := slices.Contains(options, "http2") && !n.encrypted[site.Port]
	if onlyHTTP2 || slices.Contains(options, "proxy_protocol") {
		n.uncheckable[site.Port] = true
	}
}

func (n *nginx) closeBlock() {
	if n.isInServer() {
		if !n.listens && n.err == nil { // a file that could not be read may have had one
			n.listen("80", nil)
		}
		sites := withNames(n.listeners, n.names)
		n.sites = append(n.sites, sites...)
		n.addRoute(sites, n.targets)
		n.listens, n.listeners, n.names, n.targets = false, nil, nil, nil
	}
	n.blocks = n.blocks[:len(n.blocks)-1]
}

// expandUpstreams puts an upstream's servers in the place of its name. One that no pass names may still be
// reached through a variable.
func (n *nginx) expandUpstreams() {
	written := n.passes
	n.passes = nil
	for _, pool := range n.pools {
		isNamed := func(p Pass) bool { return strings.EqualFold(p.Host, pool.Name) }
		if !slices.ContainsFunc(written, isNamed) {
			written = append(written, Pass{Member: Member{Host: pool.Name}})
		}
	}

	for _, pass := range written {
		members := []Member{pass.Member}
		if at := n.indexOfUpstream(pass.Host); at >= 0 {
			members = n.pools[at].Members
		}
		for _, m := range members {
			pass.Host = m.Host
			pass.Port = m.Port
			n.passes = append(n.passes, pass)
		}
	}
}

func (n *nginx) indexOfUpstream(name string) int {
	return slices.IndexFunc(n.pools, func(p Pool) bool { return strings.EqualFold(p.Name, name) })
}

// resolvePasses comes last, since an upstream may be defined after its use.
func (n *nginx) resolvePasses() {
	for _, target := range n.passed {
		m, _ := parseMember(target)
		at := n.indexOfUpstream(m.Host)
		if at < 0 || m.Port != 0 {
			n.addAddress(target, target)
			continue
		}

		if m.PlainHTTP {
			for i := range n.pools[at].Members {
				n.pools[at].Members[i].PlainHTTP = true
			}
		}
	}
}
