package health

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/actions"
	"ringside/backends/answers"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

// noteClients returns what works on the hosts that use a place. Those that an earlier run has cut off
// come first, since they may have no connection left to be found by.
func (n *neighbourhood) noteClients(ctx context.Context, p *actions.Plan, place actions.Place, facts *survey.Facts, from []answers.Contact) (clients map[string]*snapshot, unknown []string) {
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
	s, place := newSnapshot(), fleet.Target{Kind: fleet.KindHost, Name: name}
	n.readHost(ctx, n.fleet, name, survey.Detail{Containers: true}, &s)

	if m := n.findMachine(ctx, place, &s); m != nil {
		n.noteUse(ctx, place, m, &s)
		if !n.fleet.NoProbes {
			told := slices.Concat(s.Unknown, m.unknown)
			s.addConnections(ctx, m) // only to choose the way to its sites
			s.Unknown = told

			turns := min(len(n.hostsAmong(m.pools)), mostTurns)
			firstVisit{machine: m, visits: n.Memory.visitsTo(place, p), pause: answers.Pause / 2, turns: turns}.addSites(ctx, &s)
		}
	}
	s.reduceToClient()
	return s
}

// reduceToClient keeps what a change on another host can break.
func (s *snapshot) reduceToClient() {
	isItsOwnMatter := func(kind string) bool {
		return !slices.Contains([]string{kindUnit, kindContainer, kindSite, kindTraffic, kindWork}, kind)
	}
	maps.DeleteFunc(s.Things, func(_ string, t thing) bool { return isItsOwnMatter(t.Kind) })
	s.Read = slices.DeleteFunc(slices.Clone(s.Read), isItsOwnMatter)
}

// addClientWatches has each client judged once, with the last place that it uses. A later look leaves out
// the run's own hosts, which their own waves may have changed since.
func (c Comparer) addClientWatches(p *actions.Plan, watches []*placeWatch) {
	targets := sync.OnceValue(func() map[string]bool { return hostsOf(p) })
	watched := map[string]bool{}
	for _, w := range slices.Backward(watches) {
		if isOutOfPool := p.TakesTurns() && !w.again; isOutOfPool || w.midway {
			continue
		}

		for _, name := range slices.Sorted(maps.Keys(w.before.Clients)) {
			before := w.before.Clients[name]
			isOwed := before.sorted(func(t thing) bool { return t.Owed }) != nil
			if isCovered := watched[name] || (w.again && targets()[name]); isCovered && !isOwed {
				continue
			}

			watched[name] = true
			client := c.newWatch(p, fleet.Target{Kind: fleet.KindHost, Name: name}, *before)
			client.server = w
			client.again = true // nothing was started there, so one good reading is enough
			client.isCanary = w.isCanary
			client.expects.Retires = w.expects.Retires
			w.clients = append(w.clients, client)
		}
		addDelegatedStops(p, w.clients)
	}
}

// clientsToJudge returns the clients of the places that work themselves.
func clientsToJudge(watches []*placeWatch) (clients []*placeWatch) {
	for _, w := range watches {
		if w.lost != nil || w.silent {
			w.clients = nil
		}
		for _, client := range w.clients {
			client.began = time.Now()
			client.Waiting = w.Waiting
			clients = append(clients, client)
		}
	}
	return clients
}

// nameOf returns a thing's key, with its host if that is only a client.
func (w *placeWatch) nameOf(t thing) string {
	if w.server == nil {
		return t.key()
	}
	return t.key() + onClient + w.place.Name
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
	for _, t := range w.lost {
		c.Lost = append(c.Lost, w.findingOf(t))
	}
	if w.lost != nil || w.unmended {
		c.Mended = nil
	}
	if !w.silent {
		c.Compared = append(c.Compared, "clients")
	}

	asked, unreached := w.describeAsked()
	for _, name := range asked {
		c.Asked = append(c.Asked, name+" on "+w.place.Name)
	}
	if w.balances() && !w.server.before.hasServerOn(w.place.Name) {
		c.Uncompared = append(c.Uncompared, "errors that its proxy "+w.place.Name+" hides by trying another server")
	}
	c.Remarks = append(c.Remarks, w.remarks...)
	c.Uncompared = slices.Concat(c.Uncompared, w.uncompared, unreached)
	for _, what := range slices.Concat(w.before.Unknown, w.now.Unknown) {
		c.Uncompared = append(c.Uncompared, "on its client "+w.place.Name+", "+what)
	}
}
