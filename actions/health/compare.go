// Package health is the one judge of "does it still work?". It notes what works on the wave's hosts and
// engines and in what depends on them, and afterwards watches that until it has settled.
package health

import (
	"context"
	"slices"
	"sync"
	"time"

	"ringside/actions"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// Comparer implements actions.Comparer.
type Comparer struct {
	Host    func(name string) (_ Host, hasSSH bool)
	Engines *docker.Set

	// Asked has the hosts whose ports and sites are asked. If it is nil, none are, on engines either.
	Asked *ssh.Pool

	// ReadCarried, if set, reads the services and the parts of Swift on hosts and containers.
	ReadCarried func(context.Context, []fleet.Target) *watch.State

	LongestSettle time.Duration // overrides a plan's longer one, if set
}

// longestPause is the most time between two readings of a place.
const longestPause = 5 * time.Second

// Glance implements actions.Comparer.
func (c Comparer) Glance(ctx context.Context, env *actions.Env, p *actions.Plan, places []actions.Place) (results []actions.Comparison) {
	watches := c.newWatches(p, places)
	for i, now := range c.readAll(ctx, env, p, watches, true) {
		w := watches[i]
		w.glancing = true
		w.judge(now)
		results = append(results, w.result())
	}
	return results
}

// Compare implements actions.Comparer.
func (c Comparer) Compare(ctx context.Context, env *actions.Env, p *actions.Plan, places []actions.Place, consent actions.Consent) (results []actions.Comparison) {
	watches := c.newWatches(p, places)
	open := slices.Clone(watches)
	for began, first := time.Now(), true; ; first = false {
		snapshots := c.readAll(ctx, env, p, open, first)
		others := sync.OnceValue(func() colleagues { return readColleagues(ctx, env, p, watches) })
		for i, w := range open {
			w.consent, w.others = consent, others
			if w.judge(snapshots[i]); !w.decided && w.waitsFor != "" && w.Waiting != nil {
				w.Waiting(w.waitsFor)
			}
		}

		open = slices.DeleteFunc(open, func(w *placeWatch) bool { return w.decided })
		if len(open) == 0 {
			break
		}
		pause := max(min(time.Second, open[0].Settle), 100*time.Millisecond, min(time.Since(began)/10, longestPause))
		if retry.Sleep(ctx, pause) != nil {
			return nil
		}
	}

	results = make([]actions.Comparison, len(watches))
	var wg safe.Group
	for i, w := range watches {
		results[i] = w.result()
		wg.Go("read logs on "+w.place.Name, func() { results[i].Report = c.report(ctx, w) })
	}
	wg.Wait()
	return results
}

func (c Comparer) newWatches(p *actions.Plan, places []actions.Place) (watches []*placeWatch) {
	for _, place := range places {
		w := &placeWatch{Comparing: *p.Compare, Awaiting: place.Awaiting, place: place.Target, again: place.Passed, midway: place.Midway,
			before: decodeSnapshot(place.Before), began: time.Now(), lives: map[string]*life{}}
		if c.LongestSettle > 0 {
			w.Settle = min(w.Settle, c.LongestSettle)
		}
		if place.Failed {
			w.Patience = 0
		}

		first := &p.Steps[place.Steps[0]]
		w.expects = first.Expects
		w.isCanary = p.Waves && first.Stage < max(1, w.Canaries)
		for _, i := range place.Steps {
			w.effects = append(w.effects, p.Steps[i].Effects...)
		}
		for _, unit := range w.expects.Starts {
			w.effects = append(w.effects, actions.Starts.On(fleet.Target{Kind: fleet.KindUnit, Scope: w.place.Name, Name: unit})...)
		}
		watches = append(watches, w)
	}

	addDelegatedStops(p, watches)
	return watches
}

// addDelegatedStops tells each host of the units that the steps of other hosts stop there.
func addDelegatedStops(p *actions.Plan, watches []*placeWatch) {
	for i := range p.Steps {
		for _, e := range p.Steps[i].Effects {
			if e.Target.Kind != fleet.KindUnit || e.Target.Scope == p.Steps[i].Target.Name || !leavesDown(e) {
				continue
			}
			for _, w := range watches {
				if w.place.Name == e.Target.Scope {
					w.effects = append(w.effects, e)
				}
			}
		}
	}
}

// readAll reads the places side by side.
func (c Comparer) readAll(ctx context.Context, env *actions.Env, p *actions.Plan, watches []*placeWatch, newLogin bool) []snapshot {
	snapshots := make([]snapshot, len(watches))
	f := env.Fleet.WithEnginesPlaced()

	var around *dependents
	var wg safe.Group
	if slices.ContainsFunc(watches, func(w *placeWatch) bool { return !w.silent }) { // not over and over while hosts boot
		wg.Go("read what depends on a wave", func() { around = c.readDependents(ctx, env, p, watches) })
	}
	safe.Each("read a place", watches, safe.AllAtOnce, func(i int, w *placeWatch) {
		s := &snapshots[i]
		if *s = newSnapshot(); w.place.Kind == fleet.KindHost {
			c.readHost(ctx, f, w.place.Name, survey.Detail{Containers: true, NewLogin: (newLogin && !w.again) || w.silent}, s)
		} else {
			c.readEngines(ctx, f, w, s)
		}

		if s.login().State == works {
			c.askAgain(ctx, w, s)
		}
	})
	wg.Wait()

	for i, w := range watches {
		if snapshots[i].login().State != works {
			continue
		}
		if around == nil {
			around = c.readDependents(ctx, env, p, watches)
		}
		around.addTo(&snapshots[i], w)
	}
	return snapshots
}
