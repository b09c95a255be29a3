// Package webserver reads a machine's web servers and balancers: their sites, pools, connections and logs.
//
// A request can do harm: Redis logs a GET as an attack. So a port has a site only where a web server's own
// configuration says HTTP.
package webserver

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/sitecheck"
)

var usualPorts = map[string]string{"http": "80", "https": "443"}

var plainName = lazyregexp.New(`^[a-z0-9][a-z0-9_.-]{0,252}$`)

// withNames returns a site for each listener and name. Wildcards, patterns and variables name nothing
// that can be asked.
func withNames(listeners []sitecheck.Site, names []string) (sites []sitecheck.Site) {
	for _, site := range listeners {
		named := false
		for _, name := range names {
			if site.Name = strings.ToLower(strings.Trim(name, ".")); plainName.MatchString(site.Name) {
				sites = append(sites, site)
				named = true
			}
		}
		if !named {
			site.Name = ""
			sites = append(sites, site)
		}
	}
	return sites
}

// parseListener reads "80", "*:80", "[::]:80" or "192.0.2.1:80".
func parseListener(text string) (site sitecheck.Site, ok bool) {
	colon := strings.LastIndexByte(text, ':')
	port, err := strconv.ParseUint(text[colon+1:], 10, 16)
	site.Port = int(port)

	host := strings.Replace(strings.Trim(text[:max(0, colon)], "[]"), "localhost", "127.0.0.1", 1)
	if ip, err := netip.ParseAddr(host); err == nil && !ip.IsUnspecified() {
		site.Bind = ip.String()
	}
	return site, err == nil && port > 0
}

func withoutPorts(sites []sitecheck.Site, ports map[int]bool) []sitecheck.Site {
	return slices.DeleteFunc(sites, func(s sitecheck.Site) bool { return ports[s.Port] })
}
