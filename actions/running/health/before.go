package health

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"ringside/actions"
	"ringside/actions/reading/present"
	"ringside/backends/answers"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// Note implements actions.Comparer.
func (c Comparer) Note(ctx context.Context, env *actions.Env, p *actions.Plan, places []actions.Place) {
	c.Memory = cmp.Or(c.Memory, &Memory{})
	watches := c.newWatches(p, places)
	for _, w := range watches {
		w.before = newSnapshot()
		w.clients = nil
	}

	up := slices.DeleteFunc(slices.Clone(watches), func(w *placeWatch) bool { return w.expects.WasDown })
	for i, s := range c.readAll(ctx, env, p, up, false) {
		up[i].before = s
		up[i].before.setAsideDenials()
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
		if login := w.before.login(); login.State != works {
			place.Unread = "SSH " + login.Says
		}

		switch {
		case w.expects.WasDown, place.Unread != "":
			w.before = recall(env.State(), lastKnown(), w)
		case place.Previous != "":
			w.takeOver(decodeSnapshot(place.Previous), hostsOf(p))
		case c.Asked != nil:
			around().noteUsers(ctx, p, *place, w)
		}
		c.noteHardware(ctx, w)
		if env.Fleet.NoProbes {
			w.before.Unknown = append(w.before.Unknown, actions.LimitNoProbes)
		}

		for _, loss := range place.Losses {
			w.before.inherit(loss, loss.Kind == p.Kind)
		}
		place.Before = w.before.encode()
	})
}

// noteUsers adds what the place's users get: its ports and sites, its visitors' traffic, and its clients.
// A rollback spends no time on pauses, or on other hosts.
func (n *neighbourhood) noteUsers(ctx context.Context, p *actions.Plan, place actions.Place, w *placeWatch) {
	s := &w.before
	m := n.findMachine(ctx, w.place, s)
	if m == nil {
		return
	}
	from := n.noteUse(ctx, w.place, m, s)

	var unknown []string
	var wg safe.Group
	if s.facts != nil && !w.back {
		wg.Go("note the clients of "+w.place.Name, func() { s.Clients, unknown = n.noteClients(ctx, p, place, s.facts, from) })
	}

	if !n.fleet.NoProbes {
		visit := firstVisit{machine: m, visits: w.visits}
		if !w.back {
			visit.pause = answers.Pause
		}
		s.Unknown = append(s.Unknown, m.unknown...)
		s.addConnections(ctx, m)
		visit.addSites(ctx, s)
	}
	wg.Wait()
	s.Unknown = append(s.Unknown, unknown...)

	if s.facts != nil && !w.back && len(s.facts.LastingPorts()) > 0 {
		n.noteServers(ctx, w.place, s)
	}
}

// noteUse adds the evidence of a host's use, and returns the hosts that have connected to it.
func (n *neighbourhood) noteUse(ctx context.Context, place fleet.Target, m *machine, s *snapshot) []answers.Contact {
	h := n.shellOf(place)
	if h == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, findLimit)
	defer cancel()

	connections, err := answers.ReadConnections(ctx, h, n.addresses)
	if err != nil {
		s.Unknown = append(s.Unknown, "connections: "+fleet.Reason(err))
	}
	s.noteEvidence(ctx, h, m, connections.Held)
	return connections.From
}

// takeOver continues from the place's earlier wave. Of the run's own hosts, only the sites and the
// trafficEvidence still count, since their units may have been changed on purpose.
func (w *placeWatch) takeOver(previous snapshot, targets map[string]bool) {
	s := &w.before
	for _, t := range s.Things {
		if t.Stays == unsteady {
			t.Stays = previous.Things[t.key()].Stays
			s.add(t)
		}
	}
	s.takeAnswers(previous)
	s.Since = previous.Since

	s.Clients = previous.Clients
	for name, client := range s.Clients {
		if targets[name] {
			maps.DeleteFunc(client.Things, func(_ string, t thing) bool { return !t.isAsked() && !t.isEvidence() })
			client.Read = nil
		}
	}
}

// recall returns what was last known of a host that does not answer.
func recall(state *watch.State, lastKnown *dependents, w *placeWatch) snapshot {
	s, f := newSnapshot(), lastKnown.fleet
	s.facts = present.Host(f, state, w.place.Name).Facts
	s.addCarried(f, w.place.Name, func(engine string) []*docker.Container {
		return cmp.Or(present.Engine(f, state, engine).Facts, &docker.Facts{}).Containers
	})
	lastKnown.addTo(&s, w)

	// Its own report of a unit stands. Whatever else should run there went down with it.
	maps.DeleteFunc(s.Things, func(_ string, t thing) bool {
		startedByHand := t.State == works && !t.Vital && !t.AtBoot
		return startedByHand || (t.Vital && t.State != works && t.Kind != kindUnit)
	})
	s.Blind = true
	s.Read = nil
	s.Unknown = []string{"what worked before, since the host did not answer then"}
	return s
}

// takeAnswers adds the ports and sites that another snapshot has asked, and its evidence.
func (s *snapshot) takeAnswers(other snapshot) {
	for _, t := range other.Things {
		if t.isAsked() || t.isEvidence() || t.Kind == kindServer {
			s.add(t)
			s.markRead(t.Kind)
		}
	}
}

// inherit puts what an earlier run broke back as it last worked, so that it does not pass for noise. The
// next attempt at that run must mend it. Any other run only says whether it has.
func (s *snapshot) inherit(loss actions.Loss, isNextAttempt bool) {
	s.Mends = append(s.Mends, loss.Run)
	last := decodeSnapshot(loss.Good)
	s.inheritThings(last, isNextAttempt, func(t thing) bool { return t.Owed || loss.Things == nil || slices.Contains(loss.Things, t.key()) })

	for name, client := range s.Clients {
		if was := last.Clients[name]; was != nil {
			client.inheritThings(*was, isNextAttempt, func(t thing) bool { return t.Owed || loss.Things == nil })
		}
	}
}

func (s *snapshot) inheritThings(last snapshot, isNextAttempt bool, wasLost func(thing) bool) {
	for key, good := range last.Things {
		now, listed := s.Things[key]
		seemsWell := listed && now.State == works && now.Stays != unsteady && (now.Full || !good.Full) && now.Answer.WorseThan(good.Answer) == ""

		mustBeJudged := isNextAttempt || !seemsWell || good.isEvidence()
		if wasLost(good) && good.State == works && mustBeJudged {
			good.Left = !isNextAttempt
			s.add(good)
			s.Unknown = slices.DeleteFunc(s.Unknown, func(why string) bool { return strings.HasPrefix(why, key+": ") })
		}
	}
}
