package peers

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"ringside/backends/answers"
	"ringside/backends/fleet"
)

// Assess returns the group with the members that are no spare. One that was not read counts as working.
func (v *View) Assess(g Group) Group {
	g.Out, g.daemons = map[string]Absence{}, map[string]bool{}
	var members []*member
	offering := 0
	for _, host := range g.Hosts {
		m := cmp.Or(v.hosts[host], &member{Host: fleet.Host{Name: host}, absent: "not in the fleet any more"})
		members = append(members, m)
		if m.absent == "" && len(m.offers) > 0 {
			offering++
		}
		for daemon, serves := range m.running {
			g.daemons[daemon] = g.daemons[daemon] || serves
		}
	}

	hasBusyPeer := slices.ContainsFunc(members, func(m *member) bool {
		if m.absent != silent {
			return false
		}
		_, isVouchedFor := v.lookInPool(g, m, members)
		return isVouchedFor
	})

	impaired, erring := map[string]Absence{}, map[string]Absence{}
	for _, m := range members {
		inPool, isVouchedFor := v.lookInPool(g, m, members)
		lacksService := g.Service != "" && !m.isOffering(g.Service)
		standsIdle := g.IsRole() && 2*offering >= len(members) && len(m.running) == 0
		failingSite := g.findFailingSite(m, members, hasBusyPeer)
		failingRequests := g.findFailingRequests(m, members)

		switch down := g.findDownDaemons(m); {
		case m.absent == silent && isVouchedFor:
		case inPool.Drained:
			g.Out[m.Name] = inPool
		case m.absent != "":
			g.Out[m.Name] = Absence{Why: m.absent}
		case inPool.Why != "", m.hasKnownPorts() && (lacksService || standsIdle):
			down.Why = cmp.Or(down.Why, inPool.Why, "not listening as its peers do")
			g.Out[m.Name] = down
		case down.Why != "":
			impaired[m.Name] = down
		case failingSite != "":
			impaired[m.Name] = Absence{Why: failingSite, BySite: true}
		case failingRequests != "":
			erring[m.Name] = Absence{Why: failingRequests, BySite: true}
		}
	}

	// If each of the others lacks some daemon or site, they are all that users have.
	if len(g.Out)+len(impaired) < len(members) {
		maps.Copy(g.Out, impaired)
	}

	// Errors in a log weigh least: the last host that works may have them from its load.
	if len(g.Out)+len(erring) < len(members) {
		maps.Copy(g.Out, erring)
	}
	return g
}

// findDownDaemons looks for those that run on a peer.
func (g Group) findDownDaemons(m *member) (a Absence) {
	for _, daemon := range m.down {
		if _, isShared := g.daemons[daemon]; isShared && !slices.Contains(a.Daemons, daemon) {
			a.Daemons = append(a.Daemons, daemon)
			a.Why = a.Daemons[0] + " is down"
		}
	}
	return a
}

// lookInPool says why a front sends a host nothing, or whether its health check shows that the host works.
func (v *View) lookInPool(g Group, host *member, members []*member) (a Absence, isVouchedFor bool) {
	front := v.frontOn(g.Front)
	for _, pool := range front.Pools {
		for _, m := range pool.Members {
			if pool.Name != g.Pool || v.hostOf(m, g.Front) != host {
				continue
			}

			state := front.States.ByName[m.Name]
			peerListens := slices.ContainsFunc(members, func(peer *member) bool { return peer.listensOn(m.Port) })
			switch {
			case state == answers.Drained, state == answers.Unlisted && m.Off:
				a = Absence{Why: "drained", Drained: true}
			case state == answers.Down:
				a = Absence{Why: "down in the load balancer"}
			case state == answers.Up && m.Interval > 0:
				return Absence{}, true
			case peerListens && host.hasKnownPorts() && !host.listensOn(m.Port):
				a = Absence{Why: fmt.Sprint("nothing listens on port ", m.Port)}
			default:
				return Absence{}, false
			}
		}
	}
	return a, false
}
