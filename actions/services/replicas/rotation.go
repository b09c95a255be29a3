// Package replicas takes a service's web containers out of its proxies while they restart, and puts them back.
//
// Which servers are out is read from the proxies, never from a ledger; see traffic.Restart. A server that is
// out without that mark is somebody else's, and stays as it is.
package replicas

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// Server is a replica's entry in one proxy. Runs store it.
type Server struct {
	Proxy  string       `json:"proxy"`
	Colour fleet.Colour `json:"colour"`
	Name   string       `json:"name"`
}

// Rotation says how the web containers of a restart take turns. Its maps go by container ID.
type Rotation struct {
	Servers  map[string][]Server // those to take out
	IsIdle   map[string]bool     // it serves nobody now, so it goes first and can then stand in for the others
	MayFail  map[string]bool     // it has users while it restarts
	Live     []*docker.Container // the web containers of the live colour
	Findings services.Findings
}

// planner works out a Rotation.
type planner struct {
	Rotation
	fleet    *fleet.Fleet
	service  deployed.Service
	rotating []*docker.Container // the planned replicas of the live colour
}

// PlanRotation reads the proxies, and tests each of their servers.
func PlanRotation(ctx context.Context, f *fleet.Fleet, w services.World, s fleet.Service, planned []*docker.Container) Rotation {
	p := planner{fleet: f, service: services.Look(traffic.WithoutCounts(ctx), w, s)}
	p.Rotation = Rotation{Servers: map[string][]Server{}, IsIdle: map[string]bool{}, MayFail: map[string]bool{}}
	p.Live = listWeb(&p.service, p.service.Live)
	if s.Headless() {
		return p.Rotation
	}

	canRotate := len(p.Live) > 1 && !s.InPlace && len(s.Traffic) > 0
	for _, c := range planned {
		isIt := func(other *docker.Container) bool { return other.ID == c.ID }
		switch {
		case canRotate && slices.ContainsFunc(p.Live, isIt):
			p.rotating = append(p.rotating, c)
		case c.Labels[fleet.LabelRole] == "": // a canary, or the only replica
			p.MayFail[c.ID] = true
		}
	}
	if p.rotating == nil {
		return p.Rotation
	}

	var pools []pool
	for i, proxy := range w.Proxies(s.Name) {
		if why := p.findObstacle(proxy, p.service.Proxies[i]); why != "" {
			p.warnOf(proxy, why, p.rotating...)
			continue
		}
		pools = append(pools, p.readPool(ctx, proxy, p.service.Proxies[i].View))
	}

	for _, c := range p.rotating {
		p.IsIdle[c.ID] = pools != nil && !slices.ContainsFunc(pools, func(pl pool) bool { return pl.serves(c.ID) })
	}
	order := slices.SortedStableFunc(slices.Values(p.rotating), p.Compare)
	for _, pl := range pools {
		for _, c := range order {
			p.addTurn(pl, c)
		}
	}
	return p.Rotation
}

// Compare orders containers by their turns.
func (r Rotation) Compare(a, b *docker.Container) int {
	switch {
	case r.IsIdle[a.ID] == r.IsIdle[b.ID]:
		return 0
	case r.IsIdle[a.ID]:
		return -1
	}
	return 1
}

func listWeb(s *deployed.Service, c fleet.Colour) (web []*docker.Container) {
	if c == "" {
		return nil
	}
	for _, at := range s.Colour(c).Engines {
		if !at.Behind {
			web = append(web, at.Web()...)
		}
	}
	return web
}

// findContainer returns the container that a server leads to, or nil if that is not clear.
func findContainer(ctx context.Context, f *fleet.Fleet, s *deployed.Service, c fleet.Colour, server traffic.Server) *docker.Container {
	engine := findEngine(ctx, net.DefaultResolver.LookupNetIP, f, s.Service, c, server)
	_, port, _ := net.SplitHostPort(server.Address)
	for _, web := range listWeb(s, c) {
		nth, _ := strconv.Atoi(web.Labels[fleet.LabelReplica]) // the first has no number
		if web.Engine == engine && strconv.Itoa(s.Ports.On(engine).Nth(nth).Port(c)) == port {
			return web
		}
	}
	return nil
}

// findDrainingHost returns the host with "drain: true" that an HAProxy runs on.
func findDrainingHost(f *fleet.Fleet, t fleet.Traffic) (_ fleet.Host, drains bool) {
	if t.HAProxy == nil {
		return fleet.Host{}, false
	}

	address, _, err := net.SplitHostPort(t.HAProxy.Socket)
	isLocal := err != nil || fleet.IsLocalhost(address)
	for _, h := range f.Hosts {
		if !h.Drain {
			continue
		}
		isAtSocket := h.SSH != nil && (h.SSH.Address == address || (isLocal && fleet.IsLocalhost(h.SSH.Address)))
		if h.Name == t.SSH || (t.SSH == "" && isAtSocket) {
			return h, true
		}
	}
	return fleet.Host{}, false
}

// findObstacle says why no replica can leave a proxy, or returns "".
func (p *planner) findObstacle(proxy *traffic.Proxy, state deployed.ProxyState) string {
	_, drains := findDrainingHost(p.fleet, proxy.Spec())
	switch {
	case !proxy.CanWithdraw():
		return "Ringside cannot take a replica out of this proxy"
	case proxy.Pools() && !drains && proxy.Spec().SSH == "":
		return `to drain each replica first, name HAProxy's host under "ssh:", and set "drain: true" for that host`
	case proxy.Pools() && !drains:
		return `to drain each replica first, set "drain: true" for the host ` + proxy.Spec().SSH
	case state.View == nil:
		return "the proxy does not answer"
	case state.View.Fixed:
		return proxy.Spec().Traefik.File + ` does not list its servers as lines of "- url: ADDRESS"`
	}
	return ""
}

// warnOf says that some replicas restart with their users.
func (p *planner) warnOf(proxy *traffic.Proxy, why string, replicas ...*docker.Container) {
	for _, c := range replicas {
		p.MayFail[c.ID] = true
	}
	p.Findings.Lead("restart/undrained", p.service.Name+"/"+proxy.Spec().Name, "requests may fail; %s", why)
}

// pool is the live colour in one proxy.
type pool struct {
	proxy      *traffic.Proxy
	serversOf  map[string][]traffic.Server // by container ID; "" has those that match none
	hasUsers   map[string]bool             // by server: it answers, and the proxy uses it
	hasUnknown bool                        // a server that gets users matches no container
}

func (p *planner) readPool(ctx context.Context, proxy *traffic.Proxy, v *traffic.View) pool {
	servers := v.Side(p.service.Live).Servers
	works := make([]bool, len(servers))
	safe.Each("test a replica", servers, safe.AllAtOnce, func(i int, server traffic.Server) { works[i] = isServing(ctx, proxy, server) })

	pl := pool{proxy: proxy, serversOf: map[string][]traffic.Server{}, hasUsers: map[string]bool{}}
	for i, server := range servers {
		id := ""
		if c := findContainer(ctx, p.fleet, &p.service, p.service.Live, server); c != nil {
			id = c.ID
		}
		pl.serversOf[id] = append(pl.serversOf[id], server)
		pl.hasUsers[server.Name] = works[i]
	}
	pl.hasUnknown = slices.ContainsFunc(pl.serversOf[""], deployed.TakesUsers)
	return pl
}

func isServing(ctx context.Context, proxy *traffic.Proxy, server traffic.Server) bool {
	return deployed.TakesUsers(server) && proxy.TestServer(ctx, server) == nil
}

// isOthers reports whether somebody else has taken a server out.
func isOthers(server traffic.Server) bool {
	return server.Restart == nil && (server.State == traffic.Off || server.Idle)
}

func (pl pool) serves(id string) bool {
	return slices.ContainsFunc(pl.serversOf[id], func(s traffic.Server) bool { return pl.hasUsers[s.Name] })
}

func (pl pool) hasSpareFor(id string) bool {
	for other := range pl.serversOf {
		if other != id && pl.serves(other) {
			return true
		}
	}
	return false
}

// addTurn plans one replica in one proxy. Later turns count on it, since the run stops unless it returns.
func (p *planner) addTurn(pl pool, c *docker.Container) {
	own := slices.DeleteFunc(slices.Clone(pl.serversOf[c.ID]), isOthers)
	isOutAlready := slices.ContainsFunc(own, func(s traffic.Server) bool { return s.Restart != nil })
	name := c.Target().String()

	switch {
	case pl.serversOf[c.ID] == nil && pl.hasUnknown:
		p.warnOf(pl.proxy, "Ringside cannot tell which server is "+name+": "+adviseAddress(p.service.Service, c.Engine), c)
	case len(own) == 0:
		p.Findings.Lead("restart/stays-out", name, "gets no users from %s, and the restart does not change that", pl.proxy.Spec().Name)
	case isOutAlready, pl.hasSpareFor(c.ID):
		for _, server := range own {
			p.Servers[c.ID] = append(p.Servers[c.ID], Server{Proxy: pl.proxy.Spec().Name, Colour: p.service.Live, Name: server.Name})
		}
	case pl.serves(c.ID):
		p.MayFail[c.ID] = true
		p.Findings.AddOnce("services/outage", actions.Warn, p.service.Name, "outage: %s restarts, and no other replica gets users from %s", name, pl.proxy.Spec().Name)
	default:
		p.warnOf(pl.proxy, "no replica answers "+strings.TrimSpace("GET "+p.service.Gate.Path), c)
	}

	for _, server := range own {
		pl.hasUsers[server.Name] = true
	}
}
