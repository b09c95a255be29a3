package health

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/webserver"
)

// Limits on asking one place.
const (
	mostSites      = 16
	connectsAtOnce = 32
	findLimit      = 30 * time.Second
)

// machine is what a place offers to its users, and how to get there.
type machine struct {
	address string // where users reach it from here; "" if they cannot
	inside  func(ctx context.Context, to netip.AddrPort) (net.Conn, error)

	ports   map[int]string // those for other machines, each with the key of what has bound it
	sites   []sitecheck.Site
	bare    []int // the ports of those sites that no web server's configuration has
	pools   []webserver.Pool
	logs    []string
	unknown []string
}

// findMachine returns nil if the place has nothing that could be asked.
func (c Comparer) findMachine(ctx context.Context, place fleet.Target, s *snapshot) *machine {
	if c.Shells == nil || place.Kind == fleet.KindService {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, findLimit)
	defer cancel()

	m := &machine{ports: map[int]string{}}
	servers := c.serversAmong(s.containers)
	if host, hasSSH := c.Shells.Host(place.Name); place.Kind == fleet.KindEngine {
		m.inside = func(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
			return c.dialEngine(ctx, place.Name, to)
		}
	} else if hasSSH && s.facts != nil && s.facts.Ports.Known {
		servers = append(servers, m.addHost(ctx, host, s)...)
	} else {
		return nil
	}

	for _, server := range servers {
		m.addServer(ctx, server, s)
	}
	if front, hasSSH := c.Shells.Host(s.front); hasSSH {
		m.addProxiedPorts(ctx, front, servers)
	}
	return m
}

// addProxiedPorts makes a site of each published port that gets HTTP from a web server of the host. Asking that
// server instead would judge the containers by its other sites too.
func (m *machine) addProxiedPorts(ctx context.Context, h webserver.Shell, containers []webserver.Server) {
	proxied := sync.OnceValue(func() (ports []int) {
		fronts, err := webserver.ServersOn(ctx, h)
		for _, front := range fronts {
			setup, unread := front.ReadSetup(ctx)
			ports = append(ports, setup.LocalPorts...)
			err = cmp.Or(err, unread)
		}
		if err != nil {
			m.unknown = append(m.unknown, "the sites of "+h.Spec().Name+": "+fleet.Reason(err))
		}
		return ports
	})

	for _, container := range containers {
		for _, p := range container.Published {
			isKnown := slices.ContainsFunc(m.sites, func(s sitecheck.Site) bool { return s.Port == p.Public })
			if !isKnown && slices.Contains(proxied(), p.Public) {
				m.sites = append(m.sites, sitecheck.Site{Port: p.Public, Bind: p.Bind, Container: container.Container})
			}
		}
	}
}

// withBarePorts returns a copy that has a site on each of the ports.
func (m *machine) withBarePorts(ports []int) *machine {
	with := *m
	with.sites, with.bare = slices.Clone(m.sites), slices.Clone(m.bare)
	for _, port := range ports {
		if !with.hasSiteOn(port) {
			with.sites = append(with.sites, sitecheck.Site{Port: port})
			with.bare = append(with.bare, port)
		}
	}
	return &with
}

func (m *machine) hasSiteOn(port int) bool {
	return slices.ContainsFunc(m.sites, func(s sitecheck.Site) bool { return s.Port == port })
}

func (c Comparer) serversAmong(containers []*docker.Container) (servers []webserver.Server) {
	for _, container := range containers {
		e, configured := c.Engines.Engine(container.Engine)
		if !configured || container.State != docker.Running {
			continue
		}

		s := webserver.Server{Container: container.Name, Program: webserver.ProgramIn(container.Command, container.Image), Args: strings.Fields(container.Command)}
		s.Files = webserver.FilesIn(func(ctx context.Context, file string, limit int64) ([]byte, error) {
			return e.ReadArchive(ctx, container.ID, file, limit)
		})
		if !slices.Contains(container.Networks, "host") {
			s.Published = publishedPorts(container)
		}
		servers = append(servers, s)
	}
	return servers
}

func publishedPorts(c *docker.Container) []webserver.Published {
	ports := []webserver.Published{}
	for _, p := range c.Ports {
		port := webserver.Published{Public: int(p.Public), Private: int(p.Private)}
		if p.IP.IsValid() && !p.IP.IsUnspecified() {
			port.Bind = p.IP.String()
		}
		if p.Protocol == "tcp" && p.Public != 0 {
			ports = append(ports, port)
		}
	}
	return ports
}

func (c Comparer) dialEngine(ctx context.Context, engine string, to netip.AddrPort) (net.Conn, error) {
	e, _ := c.Engines.Engine(engine)
	route, err := e.RouteTo(to)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, route.Close)
	return route.Dial(ctx)
}

// addHost notes a host's ports and the ways to them, and returns the servers that no engine has listed.
func (m *machine) addHost(ctx context.Context, h *ssh.Host, s *snapshot) (servers []webserver.Server) {
	m.inside = func(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
		if to.Addr().IsUnspecified() {
			return h.Dial(ctx, "tcp", fmt.Sprint("localhost:", to.Port()))
		}
		return h.Dial(ctx, "tcp", to.String())
	}

	// If its sshd is not on the port that we dial, the address is that of a gateway or a tunnel.
	address, sshPort, _ := net.SplitHostPort(h.Endpoint(ctx))
	isItsOwn := slices.ContainsFunc(s.facts.Ports.Items, func(p survey.Port) bool { return p.String() == sshPort })
	if isItsOwn && h.Way().Via == "" {
		m.address = address
	}

	lasting := s.facts.LastingPorts()
	for _, p := range lasting {
		part, judged := s.Components[kindPort+" "+p.String()]
		isPublic := judged && part.WorksFully
		if isPublic && p.Protocol == "tcp" && p.String() != sshPort {
			m.ports[p.Number] = part.key()
		}
	}

	find := func(list func(context.Context, webserver.Shell) ([]webserver.Server, error)) {
		found, err := list(ctx, h)
		servers = append(servers, found...)
		if err != nil {
			m.unknown = append(m.unknown, "sites: "+fleet.Reason(err))
		}
	}
	if len(lasting) > 0 {
		find(webserver.ServersOn)
	}
	if s.containers == nil && len(s.facts.Containers.Items) > 0 {
		find(webserver.ContainersOn)
	}
	return servers
}

// firstRandomPort is where the ports begin that Docker picks again at each start.
const firstRandomPort = 32768

func (m *machine) addServer(ctx context.Context, server webserver.Server, s *snapshot) {
	owner := s.Components[kindContainer+" "+server.Container]
	server.Published = slices.DeleteFunc(slices.Clone(server.Published), func(p webserver.Published) bool { return p.Public >= firstRandomPort })
	unpublished := server.Published != nil && len(server.Published) == 0
	if unpublished || owner.Lifetime == oneShot {
		return
	}

	for _, p := range server.Published {
		if s.facts != nil && !fleet.IsLocalhost(p.Bind) {
			m.ports[p.Public] = owner.key()
		}
	}
	if server.Program == "" {
		return
	}

	server.Labels = s.runningLabels()
	setup, err := server.ReadSetup(ctx)
	if err != nil {
		m.unknown = append(m.unknown, "the sites of "+cmp.Or(server.Container, server.Program)+": "+fleet.Reason(err))
	}
	m.sites = append(m.sites, setup.Sites...)
	m.pools = append(m.pools, setup.Pools...)
	m.logs = append(m.logs, setup.Logs...)
}

func (s *snapshot) runningLabels() (labels []map[string]string) {
	for _, c := range s.containers {
		if c.State == docker.Running {
			labels = append(labels, c.Labels)
		}
	}
	if s.containers == nil && s.facts != nil {
		for _, c := range s.facts.Containers.Items {
			if c.Lasts() {
				labels = append(labels, c.Labels)
			}
		}
	}
	return labels
}

// newVisitor returns one for a round of requests, in which a dead port is dialled only once.
func (m *machine) newVisitor(budget *requestBudget, isInside func(sitecheck.Site) bool) sitecheck.Machine {
	dead := map[int]error{}
	dial := func(ctx context.Context, site sitecheck.Site) (conn net.Conn, err error) {
		budget.requests.Add(1)
		if dead[site.Port] != nil {
			return nil, dead[site.Port]
		}

		if m.address == "" || isInside(site) {
			bind, _ := netip.ParseAddr(cmp.Or(site.Bind, "0.0.0.0"))
			conn, err = m.inside(ctx, netip.AddrPortFrom(bind, uint16(site.Port)))
		} else {
			conn, err = sitecheck.DialOutside(ctx, m.address, site.Port)
		}
		dead[site.Port] = err
		return conn, err
	}
	return sitecheck.Machine{Address: cmp.Or(m.address, "localhost"), Sites: m.sites, Dial: dial, IsBalancer: slices.ContainsFunc(m.pools, spansHosts)}
}

func spansHosts(pool webserver.Pool) bool {
	return slices.ContainsFunc(pool.Members, func(m webserver.Member) bool { return m.Host != pool.Members[0].Host })
}

// connect returns the result of a quiet connect to each port.
func (m *machine) connect(ctx context.Context, ports []int) []error {
	results := make([]error, len(ports))
	safe.Each("connect to a port", ports, connectsAtOnce, func(i, port int) { results[i] = sitecheck.ConnectQuietly(ctx, m.address, port) })
	return results
}
