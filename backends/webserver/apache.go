package webserver

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/proxyconf"
	"ringside/backends/sitecheck"
)

// apache follows a configuration, line by line.
type apache struct {
	*config
	root        string
	site        string // the latest ServerName, which also holds for a file that is read after its <VirtualHost>
	balancer    string // of the latest <Proxy>
	conditional int    // how many <If…> are open

	main  virtualHost
	open  *virtualHost // main, outside a <VirtualHost>
	hosts []*virtualHost
}

type virtualHost struct {
	listeners     []sitecheck.Site
	names         []string
	targets       []string // the pools of its ProxyPass
	encrypted     bool
	proxyProtocol bool
}

func readApache(c *config) (sites []sitecheck.Site) {
	file, text := c.readMain("-f", "/etc/apache2/apache2.conf", "/etc/httpd/conf/httpd.conf", "/usr/local/apache2/conf/httpd.conf", "/etc/apache2/httpd.conf")
	a := &apache{config: c, root: path.Dir(file)}
	a.open = &a.main
	a.parse(text)
	if a.main.proxyProtocol { // no ordinary request works where the PROXY protocol is expected
		return nil
	}

	needsProxyHeader, hasVirtualHost := map[int]bool{}, map[int]bool{}
	for _, host := range a.hosts {
		c.addRoute(host.sites(), host.targets)
		for _, site := range host.sites() {
			if at := slices.IndexFunc(a.main.listeners, func(l sitecheck.Site) bool { return l.Port == site.Port }); at >= 0 {
				site.Bind = cmp.Or(site.Bind, a.main.listeners[at].Bind)
			}
			hasVirtualHost[site.Port] = true
			needsProxyHeader[site.Port] = needsProxyHeader[site.Port] || host.proxyProtocol
			sites = append(sites, site)
		}
	}

	ofMain := withoutPorts(a.main.sites(), hasVirtualHost)
	c.addRoute(ofMain, a.main.targets)
	return append(withoutPorts(sites, needsProxyHeader), ofMain...)
}

func (v *virtualHost) sites() []sitecheck.Site {
	sites := withNames(v.listeners, v.names)
	for i := range sites {
		sites[i].TLS = v.encrypted
	}
	return sites
}

func (v *virtualHost) listen(addresses ...string) {
	for _, address := range addresses {
		if site, ok := parseListener(strings.TrimSuffix(address, ">")); ok {
			v.listeners = append(v.listeners, site)
		}
	}
}

func (a *apache) parse(text string) {
	for _, words := range proxyconf.SplitLines(text) {
		switch directive := strings.ToLower(words[0]); {
		case strings.HasPrefix(directive, "<if"):
			a.conditional++
		case strings.HasPrefix(directive, "</if"):
			a.conditional--
		case directive == "</virtualhost>":
			a.open = &a.main
		case len(words) > 1:
			a.apply(directive, words[1:])
			a.notePasses(directive, words[1:])
		}
	}
}

func (a *apache) apply(directive string, args []string) {
	switch directive {
	case "serverroot":
		a.root = args[0]
	case "include", "includeoptional":
		for _, text := range a.read(a.root, args[0]) {
			a.parse(text)
		}
	case "listen":
		if a.conditional == 0 { // otherwise the port may be another daemon's
			a.main.listen(args[0])
		}
	case "<virtualhost":
		a.open = &virtualHost{}
		a.open.listen(args...)
		a.hosts = append(a.hosts, a.open)
	case "servername", "serveralias":
		for _, arg := range args {
			name, _, _ := strings.Cut(path.Base(arg), ":")
			a.open.names = append(a.open.names, name)
		}
	case "customlog", "transferlog":
		a.logs = append(a.logs, args[0])
	case "errorlog":
		a.errorLogs = append(a.errorLogs, args[0])
	case "<proxy":
		a.balancer = path.Base(strings.TrimSuffix(args[0], ">"))
	case "balancermember":
		if strings.HasPrefix(args[0], "balancer://") && len(args) > 1 {
			a.addBalancerMember(path.Base(args[0]), args[1:])
		} else {
			a.addBalancerMember(a.balancer, args)
		}
	case "proxypass", "proxypassmatch":
		for _, arg := range args {
			if rest, isBalancer := strings.CutPrefix(arg, "balancer://"); isBalancer {
				balancer, _, _ := strings.Cut(rest, "/")
				a.open.targets = append(a.open.targets, balancer)
			} else if strings.Contains(arg, "://") {
				a.addAddress(arg, arg)
				a.open.targets = append(a.open.targets, arg)
			}
		}
	case "sslengine":
		a.open.encrypted = strings.EqualFold(args[0], "on")
	case "remoteipproxyprotocol":
		a.open.proxyProtocol = strings.EqualFold(args[0], "on")
	}
}

// notePasses takes any URL, since rewrite rules and balancers pass requests on too.
func (a *apache) notePasses(directive string, args []string) {
	if directive == "servername" {
		a.site = args[0]
	}
	for i, arg := range args {
		pass := Pass{Sites: []string{a.site}, IsPartial: strings.HasPrefix(directive, "proxypass") && subPath.MatchString(args[0])}
		if directive == "proxypass" && i == 1 {
			pass.Path = cmp.Or(pathOf(arg), "/")
		}
		if strings.Contains(arg, "://") {
			a.addPass(pass, arg)
		}
	}
}

// standsBy matches the options of a hot standby, and of a member in a later set than the first.
var standsBy = lazyregexp.New(`(?i)^(status=([^-]*|.*\+[^-]*)H|lbset=[1-9])`)

func (a *apache) addBalancerMember(balancer string, args []string) {
	if m, ok := parseMember(args[0]); ok {
		m.Backup = slices.ContainsFunc(args[1:], standsBy.MatchString)
		a.addMember(balancer, m)
	}
}
