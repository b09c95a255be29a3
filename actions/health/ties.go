package health

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/backends/answers"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

// Limits on the search for a host's clients.
const (
	mostSearched = 32 // hosts that are asked whom they use, once for a run
	mostClients  = 4
	mostTurns    = 4
	tiesLimit    = 5 * time.Second
)

// ties is which hosts of the fleet one host uses.
type ties struct {
	host     string
	connects map[string][]int // by host: the ports
	proxies  map[string]bool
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
		n.inWave[w.place.Name] = true
	}

	for address, host := range n.hostAt {
		_, err := netip.ParseAddr(address)
		if err == nil && !fleet.IsLocalhost(address) && (n.targets[host] || c.Monitored[host]) {
			n.addresses = append(n.addresses, address)
		}
	}
	return n
}

func hostsOf(p *actions.Plan) map[string]bool {
	hosts := map[string]bool{}
	for i := range p.Steps {
		if t := p.Steps[i].Target; t.Kind == fleet.KindHost {
			hosts[t.Name] = true
		}
	}
	return hosts
}

// search returns the ties of the monitored hosts of a place's environment. A connection may show at only
// one of its ends, and a front without visitors has none.
func (n *neighbourhood) search(ctx context.Context, place fleet.Target) []ties {
	once, _ := n.run.ties.LoadOrStore(place.Environment, sync.OnceValue(func() []ties {
		var others, targets []fleet.Host
		for _, h := range n.fleet.Hosts {
			switch {
			case !n.Monitored[h.Name], h.Environment != place.Environment:
			case !n.targets[h.Name]:
				others = append(others, h)
			case len(n.targets) > len(n.inWave):
				targets = append(targets, h)
			}
		}
		hosts := append(mixKinds(others), mixKinds(targets)...)

		found := make([]ties, min(len(hosts), mostSearched))
		safe.Each("read whom a host uses", hosts[:len(found)], safe.AllAtOnce, func(i int, h fleet.Host) { found[i] = n.readTies(ctx, h) })
		return found
	}))
	return once.(func() []ties)()
}

// mixKinds puts web1 and lb1 before web2, so that a bounded sample has hosts of every kind.
func mixKinds(hosts []fleet.Host) []fleet.Host {
	count, rank := map[string]int{}, map[string]int{}
	for _, h := range hosts {
		kind := h.Site + " " + h.Name[:strings.IndexAny(h.Name+"0", "0123456789")]
		rank[h.Name] = count[kind]
		count[kind]++
	}
	slices.SortStableFunc(hosts, func(a, b fleet.Host) int { return rank[a.Name] - rank[b.Name] })
	return hosts
}

func (n *neighbourhood) readTies(ctx context.Context, host fleet.Host) ties {
	ctx, cancel := context.WithTimeout(ctx, tiesLimit)
	defer cancel()

	h := n.shellOf(impact.HostTarget(host))
	connections, err := answers.ReadConnections(ctx, h, n.addresses)
	t := ties{host: host.Name, connects: map[string][]int{}, unread: err != nil}
	if t.unread {
		return t
	}
	for _, to := range connections.To {
		t.connects[n.hostAt[to.Address]] = append(t.connects[n.hostAt[to.Address]], to.Port)
	}

	// What this login may not read is left to the connections.
	var upstreams []string
	servers, _ := answers.ServersOn(ctx, h)
	for _, server := range servers {
		setup, _ := server.ReadSetup(ctx)
		upstreams = append(upstreams, setup.Upstreams...)
	}
	t.proxies = n.hostsAmong(upstreams)
	t.unread = ctx.Err() != nil
	return t
}

func (n *neighbourhood) hostsAmong(upstreams []string) map[string]bool {
	hosts := map[string]bool{}
	for _, name := range upstreams {
		short, _, _ := strings.Cut(name, ".")
		if host := cmp.Or(n.hostAt[name], n.hostAt[short]); host != "" && !fleet.IsLocalhost(name) {
			hosts[host] = true
		}
	}
	return hosts
}

// findClients returns the monitored hosts outside the wave that use a place, and those that did not say.
func (n *neighbourhood) findClients(ctx context.Context, place fleet.Target, facts *survey.Facts, from []answers.Contact) (clients []fleet.Host, unread []string) {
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
	for _, t := range n.search(ctx, place) {
		if t.proxies[place.Name] || slices.ContainsFunc(t.connects[place.Name], isServed) {
			uses[t.host] = true
		} else if t.unread && !uses[t.host] && !n.inWave[t.host] {
			unread = append(unread, t.host)
		}
	}

	for _, name := range slices.Sorted(maps.Keys(uses)) {
		if h, known := n.fleet.Host(name); known && n.Monitored[name] && !n.inWave[name] {
			clients = append(clients, h)
		}
	}
	return mixKinds(clients), unread
}
