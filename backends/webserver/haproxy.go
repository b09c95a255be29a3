package webserver

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/proxyconf"
	"ringside/backends/base/sanitize"
	"ringside/backends/sitecheck"
)

// haproxySection is a "defaults", a "frontend", a "listen" or any other.
type haproxySection struct {
	mode          string
	proxyProtocol bool
	listeners     []sitecheck.Site
	names         []string

	defaultBackend string
	hasRules       bool // use_backend may send a request elsewhere
	hostTests      []hostACL
	rules          []hostRule

	backend        string     // its name, if it may have servers
	servers        [][]string // each with the default options in front of its own
	serverDefaults []string
	templates      [][]string // of server-template: the address, and the options
	isSticky       bool
}

// hostACL is an ACL that tests for a host name.
type hostACL struct{ acl, host string }

// hostRule is a use_backend for a host name.
type hostRule struct{ host, backend string }

// otherHAProxySections serve no users, though some of them bind a port.
var otherHAProxySections = []string{"global", "peers", "log-forward", "resolvers", "userlist", "mailers", "cache", "ring", "program", "http-errors"}

func readHAProxy(c *config) (sites []sitecheck.Site) {
	var texts []string
	for _, file := range c.flagValues("-f") {
		texts = append(texts, c.read("/", file)...)
	}
	if texts == nil {
		c.err = cmp.Or(c.err, errNoConfiguration)
	}

	var proxies []*haproxySection
	section := &haproxySection{}
	defaults := map[string]*haproxySection{} // by name; the latest also under ""
	inherit := func(name string) *haproxySection {
		parent := cmp.Or(defaults[name], &haproxySection{})
		return &haproxySection{mode: parent.mode, serverDefaults: parent.serverDefaults, isSticky: parent.isSticky}
	}
	for _, words := range proxyconf.SplitLines(strings.Join(texts, "\n")) {
		switch keyword := words[0]; {
		case keyword == "defaults":
			section = &haproxySection{}
			if parent := wordAfter(words, "from"); parent != "" {
				section = inherit(parent)
			}
			defaults[""] = section
			defaults[wordAfter(words, keyword)] = section
		case keyword == "frontend", keyword == "listen", keyword == "backend":
			section = inherit(wordAfter(words, "from"))
			section.backend = wordAfter(words, keyword)
			proxies = append(proxies, section)
		case keyword == "stats" && wordAfter(words, keyword) == "socket":
			c.sockets = append(c.sockets, wordAfter(words, "socket"))
		case slices.Contains(otherHAProxySections, keyword):
			section = &haproxySection{}
		case len(words) > 1:
			section.apply(words)
		}
	}

	c.serverOptions = map[string]Member{}
	for _, f := range proxies {
		f.addServersTo(c)
		f.addRoutesTo(c)
		if f.mode == "http" && !f.proxyProtocol {
			sites = slices.Concat(sites, withNames(f.listeners, f.names), f.listeners) // the bare address reaches its default backend
		}
	}
	return sites
}

var hostTest = lazyregexp.New(`(?i)\b(?:hdr(?:_dom|_end)?\(host\)|ssl_fc_sni)\S* ((?:-m \w+ |-i )*)([^-}][^}]*)`)

func (s *haproxySection) apply(words []string) {
	switch {
	case words[0] == "mode":
		s.mode = words[1]
	case slices.Contains([]string{"cookie", "stick", "persist", "use-server"}, words[0]):
		s.isSticky = true
	case words[0] == "default-server":
		s.serverDefaults = slices.Concat(s.serverDefaults, words[1:])
	case words[0] == "server" && len(words) > 2:
		s.servers = append(s.servers, slices.Concat(words[1:3], s.serverDefaults, words[3:]))
	case words[0] == "server-template" && len(words) > 3:
		s.templates = append(s.templates, words[3:])
	case slices.Contains(words, "expect-proxy"):
		s.proxyProtocol = true
	case words[0] == "bind" && !slices.Contains(words, "accept-proxy") && wordAfter(words, "proto") != "h2":
		for address := range strings.SplitSeq(words[1], ",") {
			address = strings.TrimPrefix(strings.TrimPrefix(address, "ipv4@"), "ipv6@")
			if site, ok := parseListener(address); ok && !strings.Contains(address, "@") {
				site.TLS = slices.Contains(words, "ssl")
				s.listeners = append(s.listeners, site)
			}
		}
	case words[0] == "default_backend":
		s.defaultBackend = words[1]
	case words[0] == "acl":
		hosts := listTestedHosts(words)
		s.names = append(s.names, hosts...)
		for _, host := range hosts {
			s.hostTests = append(s.hostTests, hostACL{words[1], host})
		}
	case words[0] == "use_backend":
		s.addRule(words)
	}
}

func listTestedHosts(words []string) (hosts []string) {
	for _, match := range hostTest.FindAllStringSubmatch(strings.Join(words, " "), -1) {
		hosts = append(hosts, strings.Fields(match[2])...)
	}
	return hosts
}

// addRule reads "use_backend shop if is_shop", or "use_backend shop if { hdr(host) shop.example }".
func (s *haproxySection) addRule(words []string) {
	s.hasRules = true
	if strings.Contains(words[1], "%[") {
		return
	}

	hosts := listTestedHosts(words)
	s.names = append(s.names, hosts...)
	isNegated := slices.ContainsFunc(words, func(word string) bool { return word == "unless" || strings.HasPrefix(word, "!") })
	if isNegated {
		return
	}

	for _, test := range s.hostTests {
		if slices.Contains(words[2:], test.acl) {
			hosts = append(hosts, test.host)
		}
	}
	for _, host := range hosts {
		s.rules = append(s.rules, hostRule{host, words[1]})
	}
}

// addRoutesTo gives a frontend with rules only the routes that those name.
func (s *haproxySection) addRoutesTo(c *config) {
	if !s.hasRules {
		c.addRoute(s.listeners, []string{cmp.Or(s.defaultBackend, s.backend)})
	}
	for _, rule := range s.rules {
		if plainName.MatchString(strings.ToLower(rule.host)) {
			c.addRoute(withNames(s.listeners, []string{rule.host}), []string{rule.backend})
		}
	}
}

func (s *haproxySection) addServersTo(c *config) {
	backend := sanitize.Line(s.backend)
	c.serverOptions[backend] = s.withOptions(Member{}, s.serverDefaults)
	for _, words := range s.templates {
		options := slices.Concat(s.serverDefaults, words[1:])
		c.serverOptions[backend] = s.withOptions(Member{}, options)
		if m, hasAddress := parseMember(words[0]); hasAddress {
			c.passes = append(c.passes, Pass{Member: s.withOptions(m, options), Path: "/"})
		}
	}

	for _, words := range s.servers {
		m, hasAddress := parseMember(words[1])
		m = s.withOptions(m, words[2:])
		m.Name = sanitize.Line(s.backend + "/" + words[0])
		c.serverOptions[m.Name] = m
		if hasAddress {
			c.addMember(s.backend, m)
			c.passes = append(c.passes, Pass{Member: m, Path: "/"})
		}
	}
}

func (s *haproxySection) withOptions(m Member, options []string) Member {
	m.PlainHTTP = s.mode == "http"
	m.IsSticky = s.isSticky
	m.applyHAProxyOptions(options)
	return m
}

// applyHAProxyOptions lets the last of each option win.
func (m *Member) applyHAProxyOptions(options []string) {
	isChecked, interval := false, 2*time.Second
	hasNoWeight := false
	m.Fall = 3
	for i, option := range options {
		switch value := wordAfter(options[i:], option); {
		case option == "check", option == "no-check":
			isChecked = option == "check"
		case option == "disabled", option == "enabled":
			m.Off = option == "disabled"
		case option == "backup", option == "no-backup":
			m.Backup = option == "backup"
		case option == "weight":
			hasNoWeight = value == "0"
		case option == "on-marked-down":
			m.EndsSessions = value == "shutdown-sessions"
		case option == "fall":
			m.Fall, _ = strconv.Atoi(value)
		case option == "inter":
			withUnit, _ := time.ParseDuration(value)
			bare, _ := time.ParseDuration(value + "ms")
			interval = cmp.Or(withUnit, bare, interval)
		case option == "ssl", option == "proto", strings.HasPrefix(option, "send-proxy"):
			m.PlainHTTP = false
		}
	}

	m.Off = m.Off || hasNoWeight
	if isChecked {
		m.Interval = interval
	}
}

func wordAfter(words []string, word string) string {
	if at := slices.Index(words, word); at >= 0 && at+1 < len(words) {
		return words[at+1]
	}
	return ""
}
