package health

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/webserver"
)

// Limits on the search for a host's clients.
const (
	mostSearched   = 32 // hosts that are asked whom they use, once for a run
	mostClients    = 4
	mostTurns      = 4
	shortReadLimit = 5 * time.Second
)

// upstreams is which hosts of the fleet one host uses.
type upstreams struct {
	host     string
	connects map[string][]int // by host: the ports
	proxies  map[string]bool
	front    webserver.Front
	unread   bool
}

// neighbourhood finds the clients of a wave's hosts.
type neighbourhood struct {
	Comparer
	fleet     *fleet.Fleet
	run       *runMemory
	hostAt    map[string]string
	addresses []string
	targets   map[string]bool // of the run
	inWave    map[string]bool

	claimed sync.Map // the clients that a host of the wave has taken on
}

func (c Comparer) newNeighbourhood(f *fleet.Fleet, p *actions.Plan, wave []*placeWatch) *neighbourhood {
	n := &neighbourhood{Comparer: c, fleet: f, run: c.Memory.ofRun(p), hostAt: f.Addresses(), targets: hostsOf(p), inWave: map[string]bool{}}
	for _, w := range wave {
		n.inWave[w.want.place.Name] = true
	}

	for address, host := range n.hostAt {
		_, err := netip.ParseAddr(address)
		isRoutable := err == nil && !fleet.IsLocalhost(address)
		if isRoutable && (n.targets[host] || c.Monitored[host]) {
			n.addresses = append(n.addresses, address)
		}
	}
	return n
}

func hostsOf(p *actions.Plan) map[string]bool {
	hosts := map[string]bool{}
	for i := range p.Steps {
		if target := p.Steps[i].Target; target.Kind == fleet.KindHost {
			hosts[target.Name] = true
		}
	}
	return hosts
}

// readUpstreamsAround returns the upstreams of the monitored hosts of a place's environment. A connection may show at only
// one of its ends, and a proxy without visitors has none.
func (n *neighbourhood) readUpstreamsAround(ctx context.Context, place fleet.Target) []upstreams {
	once, _ := n.run.upstreams.LoadOrStore(place.Environment, sync.OnceValue(func() []upstreams {
		var others, targets []fleet.Host
		for _, h := range n.fleet.Hosts {
			switch {
			case !n.Monitored[h.Name], h.Environment != place.Environment:
				continue
			case !n.targets[h.Name]:
				others = append(others, h)
			case len(n.targets) > len(n.inWave):
				targets = append(targets, h)
			}
		}
		hosts := append(livestate.MixKinds(others), livestate.MixKinds(targets)...)

		found := make([]upstreams, min(len(hosts), mostSearched))
		safe.Each("read whom a host uses", hosts[:len(found)], safe.AllAtOnce, func(i int, h fleet.Host) { found[i] = n.readUpstreams(ctx, h) })
		return found
	}))
	return once.(func() []upstreams)()
}

func (n *neighbourhood) readUpstreams(ctx context.Context, host fleet.Host) upstreams {
	ctx, cancel := context.WithTimeout(ctx, shortReadLimit)
	defer cancel()

	h := n.shellOf(host.Target())
	connections, err := webserver.ReadConnections(ctx, h, n.addresses)
	client := upstreams{host: host.Name, connects: map[string][]int{}, unread: err != nil}
	if client.unread {
		return client
	}
	for _, to := range connections.To {
		client.connects[n.hostAt[to.Address]] = append(client.connects[n.hostAt[to.Address]], to.Port)
	}

	// What this login may not read is left to the connections.
	client.front = webserver.FindFront(ctx, h)
	client.proxies = n.hostsAmong(client.front.Pools)
	client.unread = ctx.Err() != nil
	return client
}

func (n *neighbourhood) hostsAmong(pools []webserver.Pool) map[string]bool {
	hosts := map[string]bool{}
	for _, pool := range pools {
		for _, m := range pool.Members {
			if host := m.HostIn(n.hostAt); host != "" {
				hosts[host] = true
			}
		}
	}
	return hosts
}

// listProxiedPorts returns the ports of a host to which a proxy on another one sends its visitors in plain HTTP.
func (n *neighbourhood) listProxiedPorts(ctx context.Context, place fleet.Target) (ports []int) {
	for _, client := range n.readUpstreamsAround(ctx, place) {
		for _, pool := range client.front.Pools {
			for _, m := range pool.Members {
				if m.PlainHTTP && client.host != place.Name && m.HostIn(n.hostAt) == place.Name {
					ports = append(ports, cmp.Or(m.Port, 80))
				}
			}
		}
	}
	return ports
}

// findClients returns the monitored hosts outside the wave that use a place, and those that did not say.
func (n *neighbourhood) findClients(ctx context.Context, place fleet.Target, facts *survey.Facts, from []webserver.Contact) (clients []fleet.Host, unread []string) {
	ports := facts.LastingPorts()
	if len(ports) == 0 {
		return nil, nil
	}
	isServed := func(port int) bool {
		return slices.ContainsFunc(ports, func(p survey.Port) bool { return p.Number == port })
	}

	uses := map[string]bool{}
	for _, contact := range from {
		if isServed(contact.Port) {
			uses[n.hostAt[contact.Address]] = true
		}
	}
	for _, client := range n.readUpstreamsAround(ctx, place) {
		if client.proxies[place.Name] || slices.ContainsFunc(client.connects[place.Name], isServed) {
			uses[client.host] = true
		} else if client.unread && !uses[client.host] && !n.inWave[client.host] {
			unread = append(unread, client.host)
		}
	}

	for _, name := range slices.Sorted(maps.Keys(uses)) {
		if h, known := n.fleet.Host(name); known && n.Monitored[name] && !n.inWave[name] {
			clients = append(clients, h)
		}
	}
	return livestate.MixKinds(clients), unread
}
