package proxies

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker"
	"ringside/backends/docker/routes"
)

// Page is a request in plain HTTP, as a proxy passes it to a container. Runs store it.
type Page struct {
	Site string `json:"site,omitempty"`
	Port int    `json:"port"`
	Path string `json:"path"`
}

var (
	plainSite = lazyregexp.New(`^[a-zA-Z0-9][\w.-]*$`)
	plainPath = lazyregexp.New(`^/[\w./~-]*$`)
)

// PagesOf returns the page with the shortest path for each site and port of c. A longer path is likelier
// to set something off.
func PagesOf(c *docker.Container, fronts []Examination) (pages []Page) {
	all := findLabelledPages(c)
	for _, x := range fronts {
		if CanName(x.Container, c) {
			all = append(all, x.findPages(append(x.namesOf(c), c.Addresses...))...)
		}
	}
	slices.SortStableFunc(all, func(a, b Page) int { return len(a.Path) - len(b.Path) })

	for _, page := range all {
		if !plainSite.MatchString(page.Site) {
			page.Site = ""
		}
		isCovered := slices.ContainsFunc(pages, func(o Page) bool { return o.Site == page.Site && o.Port == page.Port })
		if !isCovered && page.Port > 0 && plainPath.MatchString(page.Path) {
			pages = append(pages, page)
		}
	}
	return pages
}

// findLabelledPages reads Traefik's labels.
func findLabelledPages(c *docker.Container) (pages []Page) {
	var ports []int
	var strips bool
	labels := map[string]string{}
	for _, label := range slices.Sorted(maps.Keys(c.Labels)) {
		key, value := strings.ToLower(label), c.Labels[label]
		if key != "traefik.enable" && !strings.HasPrefix(key, "traefik.http.") {
			continue
		}

		labels[key] = value
		strips = strips || strings.Contains(key, ".stripprefix.")
		if strings.HasSuffix(key, ".server.scheme") && value != "http" {
			return nil
		}
		if port, err := strconv.Atoi(value); err == nil && strings.HasSuffix(key, ".server.port") {
			ports = append(ports, port)
		}
	}
	if ports == nil && len(c.Ports) == 1 {
		ports = []int{int(c.Ports[0].Private)}
	}

	for _, r := range routes.Of(routes.Settings{Labels: labels}) {
		if strips {
			r.Within = ""
		}
		if r.Kind == routes.Host && len(ports) == 1 {
			pages = append(pages, Page{Site: r.Name, Port: ports[0], Path: cmp.Or(r.Within, "/")})
		}
	}
	return pages
}

// findPages returns what the proxy asks of one of the hosts in plain HTTP.
func (x Examination) findPages(hosts []string) (pages []Page) {
	for _, p := range x.findPasses(hosts) {
		if p.PlainHTTP && p.Path != "" {
			pages = append(pages, Page{Site: cmp.Or(p.Sites...), Port: p.Port, Path: p.Path})
		}
	}
	return pages
}
