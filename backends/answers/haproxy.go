package answers

import (
	"cmp"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
)

// haproxySection is a "defaults", a "frontend", a "listen" or any other.
type haproxySection struct {
	mode          string
	proxyProtocol bool
	listeners     []Site
	names         []string
}

// otherHAProxySections serve no users, though some of them bind a port.
var otherHAProxySections = []string{"global", "backend", "peers", "log-forward", "resolvers", "userlist", "mailers", "cache", "ring", "program", "http-errors"}

func readHAProxy(c *config) (sites []Site) {
	var texts []string
	for _, file := range c.flagValues("-f") {
		texts = append(texts, c.read("/", file)...)
	}
	if texts == nil {
		c.err = cmp.Or(c.err, errNoConfiguration)
	}

	var frontends []*haproxySection
	section := &haproxySection{}
	defaults := map[string]*haproxySection{} // by name; the latest also under ""
	inherit := func(name string) *haproxySection {
		return &haproxySection{mode: cmp.Or(defaults[name], &haproxySection{}).mode}
	}
	for _, words := range splitLines(strings.Join(texts, "\n")) {
		switch keyword := words[0]; {
		case keyword == "defaults":
			section = &haproxySection{}
			if parent := wordAfter(words, "from"); parent != "" {
				section = inherit(parent)
			}
			defaults[""] = section
			defaults[wordAfter(words, keyword)] = section
		case keyword == "frontend", keyword == "listen":
			section = inherit(wordAfter(words, "from"))
			frontends = append(frontends, section)
		case slices.Contains(otherHAProxySections, keyword):
			section = &haproxySection{}
		case len(words) > 1:
			section.apply(words)
		}
	}

	for _, f := range frontends {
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
	case words[0] == "acl", words[0] == "use_backend" && !strings.Contains(words[1], "%["):
		for _, match := range hostTest.FindAllStringSubmatch(strings.Join(words, " "), -1) {
			s.names = append(s.names, strings.Fields(match[2])...)
		}
	}
}

func wordAfter(words []string, word string) string {
	if at := slices.Index(words, word); at >= 0 && at+1 < len(words) {
		return words[at+1]
	}
	return ""
}
