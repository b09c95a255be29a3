package livestate

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/actions"
	"ringside/actions/planning/peers"
	"ringside/backends/base/safe"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
	"ringside/backends/webserver"
)

// Limits on the search for a host's peers.
const (
	mostOfRole    = 8 // in each site
	mostMonitored = 32
	mostAddresses = 2000 // of possible clients; they are a script's arguments
	peersLimit    = 8 * time.Second
	poolsLast     = time.Minute // a proxy's configuration takes several requests to read
)

type peersKey struct{ hosts string }

// Peers returns the groups around some hosts. Readings in known are not repeated.
func Peers(ctx context.Context, env *actions.Env, hosts []string, known *watch.State) peers.Groups {
	state := env.State()
	if env.ReadPeers != nil {
		read := func() *watch.State { return env.ReadPeers(ctx, hosts, known) }
		if known != nil { // a plan and its guards share one reading
			state = state.With(actions.ReadOnce(ctx, peersKey{fleet.Fold(hosts)}, read))
		} else {
			state = read()
		}
	}

	return peers.NewView(env.Fleet, state).Groups().Around(hosts...)
}

// PeerReader implements Env.ReadPeers.
type PeerReader struct {
	Fleet        *fleet.Fleet
	Survey       *survey.Source
	ReadsProxies bool // also read the pools of the load balancers on the hosts

	// SweepBMCs, if set, reads the hosts' power, and reports each of them.
	SweepBMCs func(ctx context.Context, hosts []string, report func(host string, facts *bmcstate.Facts, err error))

	// AskSites, if set, gets a host's front pages, and those at the ports to which a front sends its users.
	AskSites func(ctx context.Context, host string, facts *survey.Facts, proxied []int) peers.Visit
	// AskFromFront repeats a denied request from the host of the load balancer. It is set with AskSites.
	AskFromFront func(context.Context, peers.Denial) sitecheck.Response

	fronts sync.Map // by host: a datedFront
}

type datedFront struct {
	webserver.Front
	at time.Time
}

// Read reads the hosts, some others of their roles, and the monitored hosts of their environments.
func (r *PeerReader) Read(ctx context.Context, hosts []string, known *watch.State) *watch.State {
	store := watch.NewStore()
	if r.isForHungHost(hosts, known) {
		return store.State()
	}

	chosen := r.choose(hosts)
	isPlanning := known != nil // a plan also says what a host without peers serves, and whom
	if len(chosen) > 1 || isPlanning {
		r.readHosts(ctx, chosen, known, store)
	}
	if len(chosen) > 1 && r.AskSites != nil {
		r.askPeers(ctx, hosts, chosen, known, store)
	}
	r.readPower(ctx, hosts, known, store)
	if isPlanning && r.ReadsProxies {
		r.readClients(ctx, hosts, known, store)
	}
	return store.State()
}

// readClients asks the hosts that have no working peer which other hosts are connected to them.
func (r *PeerReader) readClients(ctx context.Context, hosts []string, known *watch.State, store *watch.Store) {
	var addresses []string
	for address := range r.Fleet.Addresses() {
		if _, err := netip.ParseAddr(address); err == nil && !fleet.IsLocalhost(address) {
			addresses = append(addresses, address)
		}
	}
	if addresses == nil {
		return
	}
	slices.Sort(addresses)
	addresses = addresses[:min(len(addresses), mostAddresses)]

	ctx, cancel := context.WithTimeout(ctx, peersLimit)
	defer cancel()
	alone := peers.NewView(r.Fleet, combine(known, store)).ListAlone(hosts)
	safe.Each("read a host's clients", alone[:min(len(alone), mostMonitored)], safe.AllAtOnce, func(_ int, name string) {
		connections, _ := webserver.ReadConnections(ctx, r.Survey.Host(name).Host, addresses) // a plan names only the clients that it sees
		store.Put(fleet.Reading{Source: peers.ClientsSource(name), At: time.Now(), Facts: connections.From})
	})
}

// readPower asks a BMC where SSH cannot say whether a host is up: for the hosts themselves, and for a few
// peers in each of their groups.
func (r *PeerReader) readPower(ctx context.Context, hosts []string, known *watch.State, store *watch.Store) {
	hasOnlyBMC := map[string]bool{}
	for _, h := range r.Fleet.Hosts {
		if h.SSH == nil && h.BMC != nil {
			hasOnlyBMC[h.Name] = true
		}
	}
	if r.SweepBMCs == nil || len(hasOnlyBMC) == 0 {
		return
	}

	isOwn, asked := map[string]bool{}, map[string]bool{}
	for _, host := range hosts {
		isOwn[host] = true
	}
	for _, g := range peers.NewView(r.Fleet, combine(known, store)).Groups().Around(hosts...) {
		others := 0
		for _, host := range g.Hosts {
			if !isOwn[host] {
				others++
			}
			_, earlier := bmcstate.Latest(known, host)
			isWanted := isOwn[host] || others <= mostOfRole
			if hasOnlyBMC[host] && isWanted && !earlier.Heard {
				asked[host] = true
			}
		}
	}
	if len(asked) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, peersLimit+time.Duration(len(asked))*100*time.Millisecond)
	defer cancel()
	r.SweepBMCs(ctx, slices.Sorted(maps.Keys(asked)), func(host string, facts *bmcstate.Facts, err error) {
		reading := fleet.Reading{Source: bmcstate.SourceOf(host), At: time.Now(), Err: err}
		if err == nil {
			reading.Facts = facts
		}
		store.Put(reading)
	})
}

// combine returns the fresh readings on top of the known ones, which may be nil.
func combine(known *watch.State, fresh *watch.Store) *watch.State {
	if known == nil {
		return fresh.State()
	}
	return known.With(fresh.State())
}

// isForHungHost reports whether a reading would delay the cure of one host. One whose sshd greets may
// only be busy, as the last of its group often is.
func (r *PeerReader) isForHungHost(hosts []string, known *watch.State) bool {
	if len(hosts) != 1 {
		return false
	}
	err := Host(r.Fleet, known, hosts[0]).Err
	return err != nil && !ssh.IsStalled(err)
}

// readHosts reads the chosen hosts that are not in known, and the pools of those that may be load balancers.
func (r *PeerReader) readHosts(ctx context.Context, chosen []*survey.Host, known *watch.State, store *watch.Store) {
	ctx, cancel := context.WithTimeout(ctx, peersLimit+time.Duration(len(chosen))*100*time.Millisecond)
	defer cancel()
	safe.Each("read a peer", chosen, safe.AllAtOnce, func(_ int, h *survey.Host) {
		reading := Host(r.Fleet, known, h.Spec().Name)
		facts := reading.Facts
		if reading.Status != Read {
			survey.ReadAll(ctx, []*survey.Host{h}, func(fresh fleet.Reading) {
				facts, _ = fresh.Facts.(*survey.Facts)
				store.Put(fresh)
			})
		}

		if r.ReadsProxies && facts != nil && mayBeFront(facts) {
			store.Put(fleet.Reading{Source: peers.FrontSource(h.Spec().Name), At: time.Now(), Facts: r.readFront(ctx, h)})
		}
	})
}

// askPeers adds the sites of those chosen hosts that share a group with one of hosts.
func (r *PeerReader) askPeers(ctx context.Context, hosts []string, chosen []*survey.Host, known *watch.State, store *watch.Store) {
	state := combine(known, store)
	view := peers.NewView(r.Fleet, state)
	groups := view.Groups().Around(hosts...)

	safe.Each("ask a peer's sites", chosen, safe.AllAtOnce, func(_ int, h *survey.Host) {
		name := h.Spec().Name
		reading, own := Host(r.Fleet, state, name), groups.Around(name)
		if reading.Status != Read {
			return
		}
		if mayHavePeers := len(own) > 0 || (slices.Contains(hosts, name) && view.NeedsSites(name)); !mayHavePeers {
			return
		}

		visit := r.AskSites(ctx, name, reading.Facts, view.ListProxiedPorts(name, own))
		store.Put(fleet.Reading{Source: peers.ConfiguredSource(name), At: time.Now(), Facts: visit.Configured})
		store.Put(fleet.Reading{Source: peers.SitesSource(name), At: time.Now(), Facts: visit.Answers})
		store.Put(fleet.Reading{Source: peers.RequestsSource(name), At: time.Now(), Facts: visit.Latest})
	})
	r.askAsBalancers(ctx, groups, known, store)
}

// askAsBalancers replaces a host's denial of Ringside by the page that its load balancer gets.
func (r *PeerReader) askAsBalancers(ctx context.Context, groups peers.Groups, known *watch.State, store *watch.Store) {
	denials := peers.NewView(r.Fleet, combine(known, store)).ListDenials(groups)
	answers := make([]sitecheck.Response, len(denials))
	safe.Each("ask a site from its proxy", denials, actions.DefaultParallel, func(i int, d peers.Denial) { answers[i] = r.AskFromFront(ctx, d) })

	for i, d := range denials {
		if answers[i].IsPage() {
			sites, _ := watch.Get[peers.Sites](combine(known, store), peers.SitesSource(d.Host))
			sites = maps.Clone(sites)
			sites[d.Site.String()] = answers[i]
			store.Put(fleet.Reading{Source: peers.SitesSource(d.Host), At: time.Now(), Facts: sites})
		}
	}
}

func mayBeFront(f *survey.Facts) bool {
	return slices.ContainsFunc(f.LastingPorts(), func(p survey.Port) bool {
		return p.Number == 80 || p.Number == 443 || webserver.ProgramIn(p.Unit+" "+p.Process, "") != ""
	})
}

// readFront asks HAProxy each time, but reads the proxies' configuration only once in a while.
func (r *PeerReader) readFront(ctx context.Context, h *survey.Host) *webserver.Front {
	stored, _ := r.fronts.Load(h.Source)
	front, _ := stored.(datedFront)
	if time.Since(front.at) <= poolsLast {
		return new(front.AskHAProxy(ctx, h.Host))
	}

	front = datedFront{webserver.FindFront(ctx, h.Host), time.Now()}
	if ctx.Err() == nil {
		r.fronts.Store(h.Source, front)
	}
	return &front.Front
}

// choose returns the hosts themselves, a few of their role in each site, and a sample of the monitored
// hosts of their environments, which may be load balancers or peers without a role.
func (r *PeerReader) choose(hosts []string) (chosen []*survey.Host) {
	type kind struct{ environment, role, site string }
	isAsked, isNear := map[string]bool{}, map[kind]bool{}
	for _, name := range hosts {
		isAsked[name] = true
	}
	for _, h := range r.Fleet.Hosts {
		if isAsked[h.Name] {
			isNear[kind{environment: h.Environment}] = true
			isNear[kind{environment: h.Environment, role: h.Role}] = true
		}
	}

	var monitored []fleet.Host
	taken := map[kind]int{}
	for _, h := range r.Survey.Hosts {
		spec := h.Spec()
		own := kind{spec.Environment, spec.Role, spec.Site}
		sharesRole := spec.Role != "" && isNear[kind{environment: spec.Environment, role: spec.Role}]
		switch {
		case isAsked[spec.Name]:
			chosen = append(chosen, h)
		case sharesRole && taken[own] < mostOfRole:
			taken[own]++
			chosen = append(chosen, h)
		case !sharesRole && h.Watched && isNear[kind{environment: spec.Environment}]:
			monitored = append(monitored, spec)
		}
	}

	for _, h := range MixKinds(monitored)[:min(len(monitored), mostMonitored)] {
		chosen = append(chosen, r.Survey.Host(h.Name))
	}
	return chosen
}

// MixKinds puts web1 and lb1 before web2, so that a bounded sample has hosts of every kind.
func MixKinds(hosts []fleet.Host) []fleet.Host {
	count, rank := map[string]int{}, map[string]int{}
	for _, h := range hosts {
		kind := h.Site + " " + h.Name[:strings.IndexAny(h.Name+"0", "0123456789")]
		rank[h.Name] = count[kind]
		count[kind]++
	}
	slices.SortStableFunc(hosts, func(a, b fleet.Host) int { return rank[a.Name] - rank[b.Name] })
	return hosts
}
