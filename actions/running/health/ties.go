package health

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"ringside/actions"
	"ringside/actions/reading/present"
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
	front    answers.Front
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
		hosts := append(present.MixKinds(others), present.MixKinds(targets)...)

		found := make([]ties, min(len(hosts), mostSearched))
		safe.Each("read whom a host uses", hosts[:len(found)], safe.AllAtOnce, func(i int, h fleet.Host) { found[i] = n.readTies(ctx, h) })
		return found
	}))
	return once.(func() []ties)()
}

func (n *neighbourhood) readTies(ctx context.Context, host fleet.Host) ties {
	ctx, cancel := context.WithTimeout(ctx, tiesLimit)
	defer cancel()

	h := n.shellOf(host.Target())
	connections, err := answers.ReadConnections(ctx, h, n.addresses)
	t := ties{host: host.Name, connects: map[string][]int{}, unread: err != nil}
	if t.unread {
		return t
	}
	for _, to := range connections.To {
		t.connects[n.hostAt[to.Address]] = append(t.connects[n.hostAt[to.Address]], to.Port)
	}

	// What this login may not read is left to the connections.
	t.front = answers.FindFront(ctx, h)
	t.proxies = n.hostsAmong(t.front.Pools)
	t.unread = ctx.Err() != nil
	return t
}

func (n *neighbourhood) hostsAmong(pools []answers.Pool) map[string]bool {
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
	return present.MixKinds(clients), unread
}
