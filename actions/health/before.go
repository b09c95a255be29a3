package health

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"ringside/actions"
	"ringside/actions/present"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/watch"
)

// Note implements actions.Comparer.
func (c Comparer) Note(ctx context.Context, env *actions.Env, p *actions.Plan, places []actions.Place) {
	watches := c.newWatches(p, places)
	for _, w := range watches {
		w.before = newSnapshot()
	}

	up := slices.DeleteFunc(slices.Clone(watches), func(w *placeWatch) bool { return w.expects.WasDown })
	for i, s := range c.readAll(ctx, env, p, up, false) {
		up[i].before = s
	}

	lastKnown := sync.OnceValue(func() *dependents {
		d := &dependents{fleet: env.Fleet.WithEnginesPlaced(), hostAt: env.Fleet.Addresses()}
		d.takeFrom(env.State())
		return d
	})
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
			w.before.takeAnswers(decodeSnapshot(place.Previous))
		case env.Fleet.NoProbes:
			w.before.Unknown = append(w.before.Unknown, `whether ports and sites answer, since "no_probes" is set`)
		default:
			c.askFirst(ctx, w.place, &w.before)
		}

		for _, loss := range place.Losses {
			w.before.inherit(loss, loss.Kind == p.Kind)
		}
		place.Before = w.before.encode()
	})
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
	s.Unknown = []string{"what worked before, since it did not answer then"}
	return s
}

// takeAnswers adds the ports and sites that another snapshot has asked.
func (s *snapshot) takeAnswers(other snapshot) {
	for _, t := range other.Things {
		if t.isAsked() {
			s.add(t)
			s.markRead(t.Kind)
		}
	}
}

// inherit puts what an earlier run broke back as it last worked, so that it does not pass for noise. The
// next attempt at that run must mend it. Any other run only says whether it has.
func (s *snapshot) inherit(loss actions.Loss, isNextAttempt bool) {
	s.Mends = append(s.Mends, loss.Run)
	for key, good := range decodeSnapshot(loss.Good).Things {
		wasLost := good.Owed || loss.Things == nil || slices.Contains(loss.Things, key)
		now, listed := s.Things[key]
		seemsWell := listed && now.State == works && now.Stays != unsteady && (now.Full || !good.Full) && now.Answer.WorseThan(good.Answer) == ""

		if wasLost && good.State == works && (isNextAttempt || !seemsWell) {
			good.Left = !isNextAttempt
			s.add(good)
			s.Unknown = slices.DeleteFunc(s.Unknown, func(why string) bool { return strings.HasPrefix(why, key+": ") })
		}
	}
}
