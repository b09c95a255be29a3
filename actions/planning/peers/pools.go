package peers

import (
	"cmp"
	"fmt"
	"slices"

	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/backends/webserver"
)

// FrontSource names the reading of a host's pools, whose facts are an *webserver.Front.
func FrontSource(host string) string { return "front/" + host }

func (v *View) frontOn(host string) *webserver.Front {
	front, _ := watch.Get[*webserver.Front](v.state, FrontSource(host))
	return cmp.Or(front, &webserver.Front{})
}

func (v *View) hostOf(m webserver.Member, front string) *member {
	if fleet.IsLocalhost(m.Host) {
		return v.hosts[front]
	}
	return v.hosts[m.HostIn(v.hostAt)]
}

// eachServer calls visit for every server of every pool that is a host of the fleet.
func (v *View) eachServer(visit func(front, pool string, server webserver.Member, host *member)) {
	for _, front := range v.fleet.Hosts {
		for _, pool := range v.frontOn(front.Name).Pools {
			for _, server := range pool.Members {
				if host := v.hostOf(server, front.Name); host != nil {
					visit(front.Name, pool.Name, server, host)
				}
			}
		}
	}
}

// notePools tells each host at which ports proxies send it requests.
func (v *View) notePools() {
	v.eachServer(func(front, _ string, server webserver.Member, host *member) {
		port := cmp.Or(server.Port, 80)
		if host.Name == front {
			host.passedPorts = append(host.passedPorts, port)
		} else {
			host.pooledPorts = append(host.pooledPorts, port)
		}
	})
}

func (v *View) gatherPools(all *gathering) {
	v.eachServer(func(front, pool string, _ webserver.Member, host *member) {
		all.join(host.Host, Group{Name: "pool " + pool + " on " + front, Front: front, Pool: pool})
	})
}

// listServers returns a host's entries in a group's pool.
func (v *View) listServers(g Group, host *member) (servers []webserver.Member) {
	for _, pool := range v.frontOn(g.Front).Pools {
		for _, server := range pool.Members {
			if pool.Name == g.Pool && v.hostOf(server, g.Front) == host {
				servers = append(servers, server)
			}
		}
	}
	return servers
}

// isBackup reports whether a host gets a pool's users only when no other server works.
func (v *View) isBackup(g Group, host *member) bool {
	servers := v.listServers(g, host)
	return servers != nil && !slices.ContainsFunc(servers, func(server webserver.Member) bool { return !server.Backup })
}

// findServingDaemons returns the daemons through which a pool's requests pass on the members. It returns nil
// if none of them is in a pool.
func (v *View) findServingDaemons(g Group, members []*member) (serving map[string]bool) {
	for _, m := range members {
		ports := m.pooledPorts
		if g.Pool != "" {
			ports = nil
			for _, server := range v.listServers(g, m) {
				ports = append(ports, cmp.Or(server.Port, 80))
			}
		}
		if ports == nil {
			continue
		}

		if serving == nil {
			serving = map[string]bool{}
		}
		for _, port := range slices.Concat(ports, m.passedPorts) {
			for _, daemon := range m.listeners[port] {
				serving[daemon] = true
			}
		}
		for daemon := range m.running {
			if behindSockets.MatchString(daemon) {
				serving[daemon] = true
			}
		}
	}
	return serving
}

// lookInPool says why a front sends a host nothing, or whether its health check shows that the host works.
func (v *View) lookInPool(g Group, host *member, members []*member) (a Absence, isVouchedFor bool) {
	for _, server := range v.listServers(g, host) {
		state := v.frontOn(g.Front).States.ByName[server.Name]
		peerListens := slices.ContainsFunc(members, func(peer *member) bool { return peer.listensOn(server.Port) })
		switch {
		case state == webserver.Drained, state == webserver.Unlisted && server.Off:
			a = Absence{Why: "drained", Drained: true}
		case state == webserver.Down:
			a = Absence{Why: "down in the load balancer"}
		case state == webserver.Up && server.Interval > 0:
			return Absence{}, true
		case peerListens && host.hasKnownPorts() && !host.listensOn(server.Port):
			a = Absence{Why: fmt.Sprint("nothing listens on port ", server.Port)}
		default:
			return Absence{}, false
		}
	}
	return a, false
}
