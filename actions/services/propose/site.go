package propose

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// Proxies lists the kinds of proxy that Ringside can switch.
var Proxies = []string{"haproxy", "nginx", "caddy", "traefik"}

// Where the search for free ports begins.
const (
	firstColourPort = 19001
	firstAPIPort    = 18080
)

// Site is an application on its servers. The first server has the proxy and the long-lived parts.
type Site struct {
	App
	Name, Domain, Environment string
	Names, Redirects          []string // see fleet.Routing
	File                      string   // the Compose file, relative to the configuration
	Servers                   []Server
	Proxy                     string // its kind; Place finds it if it is ""
	Existing                  string // Adopt, Copy, or "" if nobody has decided
	EnvFiles                  []EnvFile

	// Place sets the rest.
	Blue, Green int
	NewProxy    bool   // the server has none yet
	RoutesDir   string // set if the deploy can write Traefik's file itself
	API         int    // Traefik's port for it
	Scheme      string
	Notes       []string
	IsCopy      bool // another site has its Compose project

	local   string // where the proxy reaches its own host
	traefik ownTraefik
	adopts  bool // blue is what Compose already runs

	namesProject bool
}

// Place finds the proxy, and chooses ports that are free on every server.
func (s *Site) Place() error {
	if err := s.checkServers(); err != nil {
		return err
	}
	if s.Existing == Adopt {
		if err := s.findAdopted(); err != nil {
			return err
		}
	}
	s.chooseProject()
	if err := s.findProxy(); err != nil {
		return err
	}
	s.leaveNamesToProxy()
	s.noteWildcards()
	if err := s.checkLongLivedPorts(); err != nil {
		return err
	}

	s.Blue = s.findFreePorts(firstColourPort, 2)
	s.Green = s.Blue + 1
	next := s.Green + 1
	for i := range s.Routes {
		s.Routes[i].Publish = s.findFreePorts(next, 1)
		next = s.Routes[i].Publish + 1
	}
	if s.OwnProxy.Name == "" {
		s.adoptPort()
	}
	s.noteReadiness()
	s.noteLabels()
	for i, server := range s.Servers[1:] {
		if s.IP(i+1) == "" {
			return fmt.Errorf("%s would serve plain HTTP to everyone, because it shares no private network with %s: connect them by one, or by a VPN, and give --host its address there", server.Name, s.Servers[0].Name)
		}
		s.note("%s serves plain HTTP on %s, ports %d and %d; allow only %s to reach these ports", server.Name, s.IP(i+1), s.Blue, s.Green, s.Servers[0].Name)
	}
	return nil
}

func (s *Site) note(format string, args ...any) {
	s.Notes = append(s.Notes, fmt.Sprintf(format, args...))
}

func (s *Site) checkServers() error {
	first := s.Servers[0]
	const taken = "%s already has a route for %s, in ~/%s: use the configuration that created the route, or choose another %s"
	for _, domain := range s.ListDomains() {
		if strings.Contains(first.Routes, "`"+domain+"`") {
			return fmt.Errorf(taken, first.Name, domain, traffic.RoutesDir, "--domain")
		}
	}
	if strings.Contains(first.Routes, strconv.Quote(s.Name)+":") {
		return fmt.Errorf(taken, first.Name, s.Name, traffic.RoutesDir, "--name")
	}

	for _, server := range s.Servers {
		if slices.ContainsFunc(server.Containers, func(c *docker.Container) bool { return c.Labels[fleet.LabelService] == s.Name }) {
			return fmt.Errorf("%s already has a service named %s: use the configuration that deployed it, or choose another --name", server.Name, s.Name)
		}
		if s.BuiltFrom != "" && server.Machine != first.Machine {
			return fmt.Errorf("an image that is built on %s (%s) cannot run on %s (%s): use servers of one architecture", first.Name, first.Machine, server.Name, server.Machine)
		}
	}
	return nil
}

var apiFlag = regexp.MustCompile(`(?i)--entrypoints\.traefik\.address=[\d.]*:(\d+)`)

func (s *Site) findProxy() error {
	first := s.Servers[0]
	s.local, s.Scheme, s.API = "127.0.0.1", "https", 8080
	if s.OwnProxy.Name != "" {
		if !publishes(s.OwnProxy, 443) {
			s.Scheme = "http"
		}
		s.note("%s serves the users and gets the certificates; its own settings must include %s", s.OwnProxy.Name, s.Domain)
		return first.NoForward
	}

	for _, c := range first.Containers {
		api := apiFlag.FindStringSubmatch(c.Command)
		if dir := c.Labels[traffic.LabelRoutes]; dir != "" && api != nil && cmp.Or(s.Proxy, "traefik") == "traefik" {
			s.Proxy, s.RoutesDir = "traefik", dir
			s.API, _ = strconv.Atoi(api[1])
			return first.NoForward
		}
	}

	port := 443
	if first.owner(port) == "" {
		port = 80
	}
	if first.owner(port) == "" && s.Proxy == "" {
		s.Proxy, s.NewProxy = "traefik", true
		s.RoutesDir, s.API = path.Join(first.Home, traffic.RoutesDir), s.findFreePorts(firstAPIPort, 1)
		return first.NoForward
	}
	return s.useProxyOn(port)
}

// useProxyOn prepares for a proxy that the user has set up.
func (s *Site) useProxyOn(port int) error {
	first := s.Servers[0]
	owner, container := first.owner(port), first.publisher(port)
	sign := owner
	switch {
	case container != nil && container.Project == s.Project && container.Service == s.Web.Name:
		return fmt.Errorf("port %d on %s is in use by %s, the application itself: publish it on another port, so that a proxy can go in front", port, first.Name, owner)
	case container != nil:
		sign = path.Base(container.Image)
	case len(first.Programs) == 1 && (owner == unknownOwner || strings.HasSuffix(owner, ".scope")):
		sign = first.Programs[0]
	}
	if s.Proxy = cmp.Or(s.Proxy, sign); !slices.Contains(Proxies, s.Proxy) {
		return fmt.Errorf("port %d on %s is in use by %s: free it for Traefik, or say which proxy it is with --proxy %s", port, first.Name, owner, strings.Join(Proxies, "|"))
	}

	if port == 80 || s.Proxy == "nginx" { // nginx gets a new server block, which has no certificate yet
		s.Scheme = "http"
		s.note("%s gets plain HTTP; once %s has a certificate for it, change url: to https", s.Domain, s.Proxy)
	}
	if container != nil {
		s.local = "172.17.0.1"
		s.note("%s runs in %s, so the colours listen on %s, the usual address of Docker's bridge", s.Proxy, owner, s.local)
	}
	switch {
	case s.Proxy == "traefik":
		s.useOwnTraefik()
	case container != nil:
		s.note("under traffic:, give the files and ports of %s as the host sees them", s.Proxy)
	}
	if s.Proxy == "caddy" {
		s.noteCaddyLimits()
	}
	if s.Proxy == "nginx" { // it has no socket to reach
		return nil
	}
	return first.NoForward
}

func (s *Site) checkLongLivedPorts() (err error) {
	first := s.Servers[0]
	parts := s.Roles
	if s.InPlace {
		parts = append([]Role{{s.Web, fleet.LongLived}}, parts...)
	}

	for _, r := range parts {
		if r.Kind != fleet.LongLived {
			continue
		}
		for _, port := range r.Published {
			owner, c := first.owner(port.Number), first.publisher(port.Number)
			if s.NewProxy && (port.Number == 80 || port.Number == 443) {
				owner = "the new Traefik"
			}
			switch itself := c != nil && c.Project == s.Project && c.Service == r.Name; {
			case owner == "", itself, s.isRouted(r.Name, port.Target):
			case s.InPlace:
				err = errors.Join(err, fmt.Errorf("%s publishes port %d, which %s has on %s: change or remove it in the Compose file", r.Name, port.Number, owner, first.Name))
			default:
				err = errors.Join(err, fmt.Errorf("%s publishes port %d, which %s has on %s: change it in the Compose file, or leave the part out with --role %[1]s=none", r.Name, port.Number, owner, first.Name))
			}
		}
	}
	return err
}

// findFreePorts returns the first of n consecutive ports. It goes in steps of n, since the port next
// to a live colour's belongs to the idle one, even if nothing listens there.
func (s *Site) findFreePorts(from, n int) int {
	for port := from; port < from+n; port++ {
		if s.findOwner(port) != "" {
			return s.findFreePorts(from+n, n)
		}
	}
	return from
}

func (s *Site) findOwner(port int) string {
	for _, server := range s.Servers {
		if owner := server.owner(port); owner != "" {
			return owner + " on " + server.Name
		}
	}
	for _, r := range s.Roles {
		for _, p := range r.Published {
			if p.Number == port {
				return r.Name
			}
		}
	}
	return ""
}

// adoptPort makes an application that Compose has started the blue colour, so that it keeps its users
// until the first swap.
func (s *Site) adoptPort() {
	for _, p := range s.Web.Published {
		lacksIt := func(server Server) bool {
			c := server.publisher(p.Number)
			isWebPort := func(x docker.Port) bool { return int(x.Public) == p.Number && int(x.Private) == s.Port }
			return c == nil || c.Project != s.Project || c.Service != s.Web.Name || !slices.ContainsFunc(c.Ports, isWebPort)
		}
		if !slices.ContainsFunc(s.Servers, lacksIt) {
			s.Blue, s.adopts = p.Number, true
			s.note("%s already runs on port %d; the first deploy adopts it as blue", s.Web.Name, s.Blue)
			return
		}
	}
}

// IP returns the address on which the ith server publishes the colours.
func (s *Site) IP(i int) string {
	if i == 0 {
		return s.local
	}
	return s.Servers[i].addressFor(s.Servers[0])
}

// Upstreams returns a colour's addresses as the proxy spells them.
func (s *Site) Upstreams(port int) (list []string) {
	for i := range s.Servers {
		address := net.JoinHostPort(s.IP(i), strconv.Itoa(port))
		if s.Proxy == "traefik" {
			address = "http://" + address
		}
		list = append(list, address)
	}
	return list
}
