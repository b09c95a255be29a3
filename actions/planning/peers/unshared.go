package peers

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/backends/webserver"
)

// ClientsSource names the reading of who is connected to a host, whose facts are []webserver.Contact.
func ClientsSource(host string) string { return "clients/" + host }

// unshared is what a host offers to other hosts, and no working peer does.
type unshared struct {
	offers   []offer
	hadPeers bool // others offer some of it, but do not work
}

// FindUnshared returns a finding for each host or unit that effects take down, and that nothing is seen to
// stand in for. It is a note, except for the only load balancer of a pool.
func (v *View) FindUnshared(effects []actions.Effect) (found []actions.Finding) {
	down := actions.TargetsOf(effects, func(e actions.Effect) bool { return HostTakenBy(e) != "" })
	if down == nil {
		return nil
	}

	around := v.groupsByHost()
	for _, target := range down {
		m := v.hosts[hostOfTarget(target)]
		switch {
		case m == nil, m.absent == off: // nobody uses it now
		case m.hasKnownPorts():
			if lost := v.findUnshared(m, target, around[m.Name]); lost.offers != nil {
				found = append(found, v.describeUnshared(m, target, lost))
			} else if pool := findPoolThatLoses(target, effects, around[m.Name]); pool != "" {
				found = append(found, actions.NewFinding("peers/none", actions.Note, target.String(), "stays down on every working server of pool "+pool))
			}
		case !slices.ContainsFunc(around[m.Name], func(g Group) bool { return g.hasSpareFor(m.Name) }):
			found = append(found, actions.NewFinding("peers/ports-unknown", actions.Note, target.String(), "its ports are unknown, and it has no known peer"))
		}
	}
	return found
}

// findPoolThatLoses returns a pool on all of whose working servers the effects stop a unit, or "". The unit may
// be an application behind a Unix socket, which no port shows.
func findPoolThatLoses(unit fleet.Target, effects []actions.Effect, groups Groups) string {
	stopsOn := func(host string) bool {
		return slices.ContainsFunc(effects, func(e actions.Effect) bool {
			isSameUnit := e.Target.Kind == fleet.KindUnit && e.Target.Name == unit.Name && e.Target.Scope == host
			return isSameUnit && e.Verb == actions.TakesDown && !e.Restarts()
		})
	}

	for _, g := range groups {
		keepsIt := func(host string) bool { return !g.IsOut(host) && !stopsOn(host) }
		if g.Pool != "" && stopsOn(unit.Scope) && !slices.ContainsFunc(g.Hosts, keepsIt) {
			return g.Pool
		}
	}
	return ""
}

// ListAlone returns those of the hosts that offer a port which no working peer does.
func (v *View) ListAlone(hosts []string) []string {
	around := v.groupsByHost()
	return slices.DeleteFunc(slices.Clone(hosts), func(host string) bool {
		m := v.hosts[host]
		return m == nil || v.findUnshared(m, m.Target(), around[host]).offers == nil
	})
}

func (v *View) groupsByHost() map[string]Groups {
	around := map[string]Groups{}
	for _, g := range v.Groups() {
		for _, host := range g.Hosts {
			if !g.OnlySlows {
				around[host] = append(around[host], g)
			}
		}
	}
	return around
}

func hostOfTarget(t fleet.Target) string {
	if t.Kind == fleet.KindUnit {
		return t.Scope
	}
	return t.Name
}

func (g Group) hasSpareFor(host string) bool {
	return slices.ContainsFunc(g.Hosts, func(peer string) bool { return peer != host && !g.IsOut(peer) })
}

func (v *View) findUnshared(m *member, down fleet.Target, groups Groups) (lost unshared) {
	for _, service := range slices.Sorted(maps.Keys(m.offers)) {
		o := m.offers[service]
		isPort := o.port != 0 // Swift's proxy is offered by name too
		if !isPort || !m.losesOffer(down, o) {
			continue
		}

		if !slices.ContainsFunc(groups, func(g Group) bool { return v.standsIn(g, m, service) }) {
			lost.offers = append(lost.offers, o)
			lost.hadPeers = lost.hadPeers || slices.ContainsFunc(groups, func(g Group) bool { return g.Service == service })
		}
	}
	slices.SortStableFunc(lost.offers, func(a, b offer) int { return a.port - b.port })
	return lost
}

// losesOffer reports whether a port may close with a target. A port without a known owner may be any unit's.
func (m *member) losesOffer(down fleet.Target, o offer) bool {
	if down.Kind == fleet.KindHost || o.daemon == "" {
		return true
	}

	unit := strings.TrimSuffix(down.Name, ".service")
	isInstance := strings.HasPrefix(o.daemon, unit+"@") // postgresql stops postgresql@15-main
	return isInstance || slices.Contains(m.listeners[o.port], unit)
}

// standsIn reports whether a working member of a group can take over one of a host's services.
func (v *View) standsIn(g Group, m *member, service string) bool {
	port := m.offers[service].port
	isOfPool := slices.ContainsFunc(v.listServers(g, m), func(server webserver.Member) bool { return cmp.Or(server.Port, 80) == port })
	isOfOtherDaemon := g.Service != "" && g.Service != service && g.Majority == 0
	if isOfOtherDaemon {
		return false
	}

	var spares []*member
	for _, name := range g.Hosts {
		peer := v.hosts[name]
		if peer == m || g.IsOut(name) {
			continue
		}
		if isOfPool || !peer.hasKnownPorts() { // a member that was not read counts as working
			return true
		}
		if peer.isOffering(service) {
			spares = append(spares, peer)
		}
		if spares != nil && v.serveSitesOf(spares, m, port) {
			return true
		}
	}
	return false
}

// serveSitesOf reports whether each named site that a host has on a port may be on one of the spares too.
func (v *View) serveSitesOf(spares []*member, m *member, port int) bool {
	for _, site := range m.listSiteNames(port) {
		mayServe := func(peer *member) bool {
			return peer.configured == nil || slices.Contains(peer.listSiteNames(port), site)
		}
		if site != "" && !v.isOwnName(site, m.Name) && !slices.ContainsFunc(spares, mayServe) {
			return false
		}
	}
	return true
}

func (v *View) describeUnshared(m *member, down fleet.Target, lost unshared) actions.Finding {
	var ports []string
	for _, o := range lost.offers {
		ports = append(ports, strings.TrimSuffix(strconv.Itoa(o.port)+" ("+o.daemon+")", " ()"))
	}
	ports = slices.Compact(ports)

	text := "no working peer serves port " + human.Few(ports, 6)
	if len(ports) > 1 {
		text = "no working peer serves ports " + human.Few(ports, 6)
	}
	if clients := v.listClients(m, lost.offers); clients != nil {
		text += ", used by " + fleet.Fold(clients)
	}

	// If its peers are only down, Groups.Warn has the warning.
	pools := v.listUnsharedPools(m)
	if pools != nil && !lost.hadPeers && slices.ContainsFunc(lost.offers, isProxy) {
		text = "the only load balancer of pool " + human.Few(pools, 3) + "; " + text
		return actions.NewFinding("peers/only-balancer", actions.Warn, down.String(), text).Affecting(pools...)
	}
	return actions.NewFinding("peers/none", actions.Note, down.String(), text)
}

func isProxy(o offer) bool { return webserver.ProgramIn(o.daemon, "") != "" }

// listClients returns the hosts that are connected to one of a host's ports, or whose proxy sends requests there.
func (v *View) listClients(m *member, offers []offer) (clients []string) {
	isOffered := func(port int) bool {
		return slices.ContainsFunc(offers, func(o offer) bool { return o.port == port })
	}
	add := func(host string, port int) {
		if host != "" && host != m.Name && isOffered(port) && !slices.Contains(clients, host) {
			clients = append(clients, host)
		}
	}

	contacts, _ := watch.Get[[]webserver.Contact](v.state, ClientsSource(m.Name))
	for _, contact := range contacts {
		add(v.hostAt[contact.Address], contact.Port)
	}
	v.eachServer(func(front, _ string, server webserver.Member, host *member) {
		if host == m {
			add(front, cmp.Or(server.Port, 80))
		}
	})
	return clients
}

// listUnsharedPools returns the pools of a front whose servers, on other hosts, no other working front reaches.
func (v *View) listUnsharedPools(front *member) (pools []string) {
	type server struct {
		host *member
		port int
	}
	own, ofOthers := map[string][]server{}, map[server]bool{}
	v.eachServer(func(name, pool string, s webserver.Member, host *member) {
		switch {
		case name == host.Name: // a proxy in front of its own application balances nothing
		case name == front.Name:
			own[pool] = append(own[pool], server{host, s.Port})
		case v.hosts[name].absent == "":
			ofOthers[server{host, s.Port}] = true
		}
	})

	for _, pool := range slices.Sorted(maps.Keys(own)) {
		if !slices.ContainsFunc(own[pool], func(s server) bool { return ofOthers[s] }) {
			pools = append(pools, pool)
		}
	}
	return pools
}
