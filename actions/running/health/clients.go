package health

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/actions"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/ssh/survey"
	"ringside/backends/webserver"
)

// noteClients returns what works on the hosts that use a place. Those that an earlier run has cut off
// come first, since they may have no connection left to be found by.
func (n *neighbourhood) noteClients(ctx context.Context, p *actions.Plan, place actions.Place, facts *survey.Facts, from []webserver.Contact) (clients map[string]*snapshot, unknown []string) {
	found, unread := n.findClients(ctx, place.Target, facts, from)
	if unread != nil {
		unknown = append(unknown, "whether it has clients on "+fleet.Fold(unread)+", which did not answer")
	}

	var names, beyond []string
	for _, loss := range place.Losses {
		names = append(names, slices.Sorted(maps.Keys(decodeSnapshot(loss.Good).Clients))...)
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	for i, h := range found {
		if slices.Contains(names, h.Name) {
			continue
		}
		if i >= mostClients {
			beyond = append(beyond, h.Name)
		} else if _, isTaken := n.claimed.LoadOrStore(h.Name, true); !isTaken {
			names = append(names, h.Name)
		}
	}
	if beyond != nil {
		unknown = append(unknown, "its other clients on "+fleet.Fold(beyond))
	}

	noted := make([]snapshot, len(names))
	safe.Each("read a client", names, safe.AllAtOnce, func(i int, name string) { noted[i] = n.noteClient(ctx, p, name) })

	clients = map[string]*snapshot{}
	for i, name := range names {
		if noted[i].facts == nil {
			unknown = append(unknown, "its client "+name+", which did not answer")
		} else {
			clients[name] = &noted[i]
		}
	}
	return clients, unknown
}

func (n *neighbourhood) noteClient(ctx context.Context, p *actions.Plan, name string) snapshot {
	s := newSnapshot()
	place := fleet.Target{Kind: fleet.KindHost, Name: name}
	n.readHost(ctx, n.fleet, name, survey.Detail{Containers: true}, &s)

	if m := n.findMachine(ctx, place, &s); m != nil {
		n.noteUse(ctx, place, m, &s)
		if !n.fleet.NoProbes {
			unknownBefore := slices.Concat(s.Unknown, m.unknown)
			s.addConnections(ctx, m) // only to choose the way to its sites
			s.Unknown = unknownBefore

			turns := min(len(n.hostsAmong(m.pools)), mostTurns)
			visit := &firstVisit{machine: m, budget: n.Memory.budgetFor(place, p), pause: sitecheck.MinInterval / 2, turns: turns}
			visit.askFirst(ctx, &s)
			visit.addSteadySites(ctx, &s)
		}
	}
	s.reduceToClient()
	return s
}

// reduceToClient keeps what a change on another host can break.
func (s *snapshot) reduceToClient() {
	isIndependent := func(kind string) bool {
		return !slices.Contains([]string{kindUnit, kindContainer, kindSite, kindTraffic, kindWork}, kind)
	}
	maps.DeleteFunc(s.Components, func(_ string, part component) bool { return isIndependent(part.Kind) })
	s.Read = slices.DeleteFunc(slices.Clone(s.Read), isIndependent)
}

// addClientWatches has each client judged once, with the last place that it uses. A later look leaves out
// the run's own hosts, which their own waves may have changed since.
func (c Comparer) addClientWatches(p *actions.Plan, watches []*placeWatch) {
	targets := sync.OnceValue(func() map[string]bool { return hostsOf(p) })
	watched := map[string]bool{}
	for _, w := range slices.Backward(watches) {
		isOutOfPool := p.TakesTurns() && !w.want.isRecheck
		if isOutOfPool || w.want.isMidway || w.want.leavesVisitorsOut() {
			continue
		}

		for _, name := range slices.Sorted(maps.Keys(w.want.before.Clients)) {
			before := w.want.before.Clients[name]
			hasUnresolved := before.hasAny(func(part component) bool { return part.Unresolved })
			isCovered := watched[name] || (w.want.hasSeenVisitors() && targets()[name])
			if isCovered && !hasUnresolved {
				continue
			}

			watched[name] = true
			client := c.newWatch(p, fleet.Target{Kind: fleet.KindHost, Name: name}, *before)
			client.want.server = w.want
			client.logs.serverHistory = w.history
			client.want.isRecheck = true // nothing was started there, so one good reading is enough
			client.want.isCanary = w.want.isCanary
			client.want.declared.Retires = w.want.declared.Retires
			w.clients = append(w.clients, client)
		}
		addDelegatedStops(p, w.clients)
	}
}

// clientsToJudge returns the clients of the places that work themselves.
func clientsToJudge(watches []*placeWatch) (clients []*placeWatch) {
	for _, w := range watches {
		w.dropClientsIfBroken()
		for _, client := range w.clients {
			client.history.began = time.Now()
			client.want.Waiting = w.want.Waiting
			clients = append(clients, client)
		}
	}
	return clients
}

// dropClientsIfBroken keeps them from repeating a loss of their server.
func (w *placeWatch) dropClientsIfBroken() {
	if w.latest.lost != nil || w.latest.silent {
		w.clients = nil
	}
}

// nameOf returns a component's key, with its host if that is only a client.
func (want *expectation) nameOf(part component) string {
	if want.server == nil {
		return part.key()
	}
	return part.key() + onClient + want.place.Name
}

// onClient is a part of keys that runs store.
const onClient = " on its client "

// HasBrokenAClient reports whether a run has lost something on a host that only uses its targets.
func HasBrokenAClient(run actions.RunRecord) bool {
	return slices.ContainsFunc(run.Steps, func(s actions.StepRecord) bool {
		return slices.ContainsFunc(s.Notes[actions.NoteLost], func(key string) bool { return strings.Contains(key, onClient) })
	})
}

// addClientResult adds what was found on a client to the result of its server.
func (w *placeWatch) addClientResult(c *actions.Comparison) {
	for _, part := range w.latest.lost {
		c.Lost = append(c.Lost, w.want.findingOf(part))
	}
	if w.latest.lost != nil || w.latest.hasEarlierLoss {
		c.Mended = nil
	}
	if !w.latest.silent {
		c.Compared = append(c.Compared, "clients")
	}

	asked, unreached := w.describeAsked()
	for _, name := range asked {
		c.Asked = append(c.Asked, name+" on "+w.want.place.Name)
	}
	if w.want.isBalancer() && !w.want.server.before.hasServerOn(w.want.place.Name) {
		c.Uncompared = append(c.Uncompared, "errors that its proxy "+w.want.place.Name+" hides by trying another server")
	}
	c.Remarks = append(c.Remarks, w.latest.remarks...)
	c.Uncompared = slices.Concat(c.Uncompared, w.latest.uncompared, unreached)

	hasOwnLog := w.want.server.before.hasAccessLog()
	for _, what := range slices.Concat(w.want.before.Unknown, w.latest.now.Unknown) {
		if hasOwnLog && strings.HasPrefix(what, unreadVisitors) { // the server's log has the same visitors
			continue
		}
		c.Uncompared = append(c.Uncompared, "on its client "+w.want.place.Name+", "+what)
	}
}
