package peers

import (
	"fmt"
	"maps"
	"net/http"
	"slices"

	"ringside/backends/sitecheck"
)

// Served is what a host does for the users that it shares with its peers. Runs store it.
type Served struct {
	Ports []int    `json:"ports,omitempty"`
	Sites []string `json:"sites,omitempty"`
}

// IsZero reports whether the host serves nothing that is known.
func (s Served) IsZero() bool { return len(s.Ports)+len(s.Sites) == 0 }

// FindServed returns the ports that a host shares with its peers, and its sites that work. groups are
// those of the view.
func (v *View) FindServed(host string, groups Groups) (s Served) {
	own := v.hosts[host]
	for _, g := range groups.Around(host) {
		for _, server := range v.listServers(g, own) {
			s.Ports = append(s.Ports, server.Port)
		}
		for service, o := range own.offers {
			isShared := func(peer string) bool { return peer != host && v.hosts[peer].isOffering(service) }
			if slices.ContainsFunc(g.Hosts, isShared) {
				s.Ports = append(s.Ports, o.port)
			}
		}
	}
	s.Ports = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(s.Ports))), func(port int) bool { return !own.listensOn(port) })

	for _, site := range slices.Sorted(maps.Keys(own.sites)) {
		if isOwnPage(own.sites[site]) {
			s.Sites = append(s.Sites, site)
		}
	}
	return s
}

// isOwnPage is true for a page, a redirect or a login, and false for a web server's default page.
func isOwnPage(answer sitecheck.Response) bool {
	return (answer.IsSuccess() || answer.Status == http.StatusUnauthorized) && !answer.Stock
}

// DescribeUnserved says what a host does not serve again, or returns "".
func (v *View) DescribeUnserved(host string, before Served) string {
	own := v.hosts[host]
	if own.absent != "" {
		return own.absent
	}

	for _, port := range before.Ports {
		if !own.listensOn(port) {
			return fmt.Sprint("nothing listens on port ", port)
		}
	}
	for _, site := range before.Sites {
		switch answer, wasAsked := own.sites[site]; {
		case !wasAsked:
			return "it has no site " + site
		case answer.Stock:
			return "its site " + site + " serves the web server's default page"
		case !isOwnPage(answer):
			return "its site " + site + " " + answer.String()
		}
	}
	return ""
}
