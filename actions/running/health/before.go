package health

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/watch"
	"ringside/backends/webserver"
)

// Note implements actions.Comparer.
func (c Comparer) Note(ctx context.Context, env *actions.Env, p *actions.Plan, places []actions.Place) {
	c.Memory = cmp.Or(c.Memory, &Memory{})
	watches := c.newWatches(p, places)
	for _, w := range watches {
		w.want.before = newSnapshot()
		w.clients = nil
	}

	up := slices.DeleteFunc(slices.Clone(watches), func(w *placeWatch) bool { return w.want.declared.WasDown })
	for i, s := range c.readAll(ctx, env, p, up, false) {
		up[i].want.before = s
		up[i].want.before.setAsideDenials()
	}

	lastKnown := sync.OnceValue(func() *dependents {
		d := &dependents{fleet: env.Fleet.WithEnginesPlaced(), hostAt: env.Fleet.Addresses()}
		d.takeFrom(env.State())
		return d
	})
	around := sync.OnceValue(func() *neighbourhood { return c.newNeighbourhood(env.Fleet.WithEnginesPlaced(), p, watches) })
	safe.Each("ask a place", watches, safe.AllAtOnce, func(i int, w *placeWatch) {
		place := &places[i]
		place.Unread = ""
		if login := w.want.before.login(); login.State != works {
			place.Unread = "SSH " + login.Symptom
		}

		switch {
		case w.want.declared.WasDown, place.Unread != "":
			w.want.before = lastKnownSnapshot(env.State(), lastKnown(), w.want)
		case place.Previous != "":
			w.want.continueFrom(decodeSnapshot(place.Previous), hostsOf(p))
		case c.Shells != nil:
			around().noteUsers(ctx, p, *place, w)
		}
		c.noteHardware(ctx, w.want)
		if env.Fleet.NoProbes {
			w.want.before.Unknown = append(w.want.before.Unknown, actions.LimitNoProbes)
		}

		for _, loss := range place.Losses {
			w.want.before.inheritLoss(loss, loss.Kind == p.Kind)
		}
		place.Before = w.want.before.encode()
	})
}

// noteUsers adds what the place's users get: its ports and sites, its visitors' traffic, and its clients.
// A rollback spends no time on pauses, or on other hosts.
func (n *neighbourhood) noteUsers(ctx context.Context, p *actions.Plan, place actions.Place, w *placeWatch) {
	s := &w.want.before
	m := n.findMachine(ctx, w.want.place, s)
	if m == nil {
		return
	}

	// The rest is read during the pause between the two requests to each site.
	visit := &firstVisit{machine: m, budget: w.prober.budget, judgesStyles: w.want.isCanary}
	if !w.want.isRollback {
		visit.pause = sitecheck.MinInterval
	}
	if !n.fleet.NoProbes {
		s.Unknown = append(s.Unknown, m.unknown...)
		s.addConnections(ctx, m)
		if len(m.ports) > 0 && !w.want.isRollback {
			isClosed := func(port int) bool { return m.ports[port] == "" }
			visit.machine = m.withBarePorts(slices.DeleteFunc(n.listProxiedPorts(ctx, w.want.place), isClosed))
		}
		visit.askFirst(ctx, s)
	}
	from := n.noteUse(ctx, w.want.place, m, s)

	var unknown []string
	var wg safe.Group
	if s.facts != nil && !w.want.isRollback {
		wg.Go("note the clients of "+w.want.place.Name, func() { s.Clients, unknown = n.noteClients(ctx, p, place, s.facts, from) })
		if len(s.facts.LastingPorts()) > 0 {
			n.noteServers(ctx, w.want, m)
		}
	}

	visit.addSteadySites(ctx, s)
	wg.Wait()
	s.Unknown = append(s.Unknown, unknown...)
}

// noteUse adds the evidence of a host's use, and returns the hosts that have connected to it.
func (n *neighbourhood) noteUse(ctx context.Context, place fleet.Target, m *machine, s *snapshot) []webserver.Contact {
	h := n.shellOf(place)
	if h == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, findLimit)
	defer cancel()

	connections, err := webserver.ReadConnections(ctx, h, n.addresses)
	if err != nil {
		s.Unknown = append(s.Unknown, "connections: "+fleet.Reason(err))
	}
	s.noteEvidence(ctx, h, m, connections.Held)
	return connections.From
}

// continueFrom continues from the place's earlier wave. Of the run's own hosts, only the sites and the
// evidence still count, since their units may have been changed on purpose.
func (want *expectation) continueFrom(previous snapshot, targets map[string]bool) {
	s := &want.before
	for _, part := range s.Components {
		if part.Lifetime == crashLooping {
			part.Lifetime = previous.Components[part.key()].Lifetime
			s.add(part)
		}
	}
	s.takeAnswers(previous)
	s.Since = previous.Since

	s.Clients = previous.Clients
	for name, client := range s.Clients {
		if targets[name] {
			maps.DeleteFunc(client.Components, func(_ string, part component) bool { return !part.isAsked() && !part.isEvidence() })
			client.Read = nil
		}
	}
}

// lastKnownSnapshot returns what was last known of a host that does not answer.
func lastKnownSnapshot(state *watch.State, lastKnown *dependents, want *expectation) snapshot {
	f := lastKnown.fleet
	s := newSnapshot()
	s.facts = livestate.Host(f, state, want.place.Name).Facts
	s.addCarried(f, want.place.Name, func(engine string) []*docker.Container {
		return cmp.Or(livestate.Engine(f, state, engine).Facts, &docker.Facts{}).Containers
	})
	lastKnown.addTo(&s, want)

	// Its own report of a unit stands. Whatever else should run there went down with it.
	maps.DeleteFunc(s.Components, func(_ string, part component) bool {
		startedByHand := part.State == works && !part.Required && !part.AtBoot
		wentDownWithHost := part.Required && part.State != works && part.Kind != kindUnit
		return startedByHand || wentDownWithHost
	})
	s.Unreachable = true
	s.Read = nil
	s.Unknown = []string{"what worked before, since the host did not answer before the run"}
	if want.isRollback { // it may only have been slow
		s.Unknown = []string{"what worked just before the rollback, since the rollback did not wait to read the host"}
	}
	return s
}

// takeAnswers adds the ports and sites that another snapshot has asked, and its evidence.
func (s *snapshot) takeAnswers(other snapshot) {
	for _, part := range other.Components {
		if part.isAsked() || part.isEvidence() || part.Kind == kindServer {
			s.add(part)
			s.markRead(part.Kind)
		}
	}
}

// inheritLoss puts what an earlier run broke back as it last worked, so that it does not pass for noise. The
// next attempt at that run must fix it. Any other run only says whether it has.
func (s *snapshot) inheritLoss(loss actions.Loss, isNextAttempt bool) {
	s.InheritedFrom = append(s.InheritedFrom, loss.Run)
	last := decodeSnapshot(loss.Good)
	s.inheritComponents(last, isNextAttempt, func(part component) bool {
		return part.Unresolved || loss.Things == nil || slices.Contains(loss.Things, part.key())
	})

	for name, client := range s.Clients {
		if was := last.Clients[name]; was != nil {
			client.inheritComponents(*was, isNextAttempt, func(part component) bool { return part.Unresolved || loss.Things == nil })
		}
	}
}

func (s *snapshot) inheritComponents(last snapshot, isNextAttempt bool, wasLost func(component) bool) {
	for key, good := range last.Components {
		now, listed := s.Components[key]
		seemsWell := listed && now.worksAsWellAs(good)

		mustBeJudged := isNextAttempt || !seemsWell || good.isEvidence()
		if wasLost(good) && good.State == works && mustBeJudged {
			good.LeftBroken = !isNextAttempt
			s.add(good)
			s.Unknown = slices.DeleteFunc(s.Unknown, func(why string) bool { return strings.HasPrefix(why, key+": ") })
		}
	}
}
