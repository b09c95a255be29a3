// Package answers asks a machine what its users ask: whether a port takes connections, and what each
// site's front page and certificate are.
//
// Asking can do harm. MariaDB and sshd lock out a client that connects and leaves, and Redis logs a GET
// as an attack. So a port gets only a quiet connect, and bytes go only where a web server's own
// configuration says HTTP.
package answers

import (
	"cmp"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"ringside/backends/base/lazyregexp"
)

// Site is one name on one port of a web server. Runs store it.
type Site struct {
	Name string `json:"name,omitempty"` // "" for what answers to the bare address
	Port int    `json:"port"`
	TLS  bool   `json:"tls,omitempty"`
	Bind string `json:"bind,omitempty"` // the one address that it listens on; "" for all

	Container string `json:"container,omitempty"`
}

// String returns "https://shop.example", or "on port 80". It is the same on every host.
func (s Site) String() string {
	if s.Name == "" {
		return "on port " + strconv.Itoa(s.Port)
	}
	return strings.TrimSuffix(s.frontPage("").String(), "/")
}

// frontPage returns the site's URL. address stands in for a missing name.
func (s Site) frontPage(address string) *url.URL {
	page := &url.URL{Scheme: "http", Path: "/"}
	if s.TLS {
		page.Scheme = "https"
	}
	host := net.JoinHostPort(cmp.Or(s.Name, address), strconv.Itoa(s.Port))
	page.Host = strings.TrimSuffix(host, ":"+usualPorts[page.Scheme])
	return page
}

var usualPorts = map[string]string{"http": "80", "https": "443"}

var plainName = lazyregexp.New(`^[a-z0-9][a-z0-9_.-]{0,252}$`)

// withNames returns a site for each listener and name. Wildcards, patterns and variables name nothing
// that can be asked.
func withNames(listeners []Site, names []string) (sites []Site) {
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
func parseListener(text string) (site Site, ok bool) {
	colon := strings.LastIndexByte(text, ':')
	port, err := strconv.ParseUint(text[colon+1:], 10, 16)
	site.Port = int(port)

	host := strings.Replace(strings.Trim(text[:max(0, colon)], "[]"), "localhost", "127.0.0.1", 1)
	if ip, err := netip.ParseAddr(host); err == nil && !ip.IsUnspecified() {
		site.Bind = ip.String()
	}
	return site, err == nil && port > 0
}

func withoutPorts(sites []Site, ports map[int]bool) []Site {
	return slices.DeleteFunc(sites, func(s Site) bool { return ports[s.Port] })
}
