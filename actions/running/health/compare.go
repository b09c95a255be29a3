// Package health is the one judge of "does it still work?". It notes what works on the wave's hosts and
// engines and in what depends on them, and afterwards watches that until it has settled.
package health

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"ringside/actions"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/bmc"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/traffic"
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

	// ReadGuests, if set, reads the clouds that have guests on hosts.
	ReadGuests func(context.Context, []fleet.Target) *watch.State

	BMCs      *bmc.Set        // may be nil
	Proxies   *traffic.Set    // may be nil
	Monitored map[string]bool // the hosts that may be read as clients, although no plan names them
	Memory    *Memory         // nil remembers nothing

	LongestSettle time.Duration // overrides a plan's longer one, if set
}

// longestPause is the most time between two readings of a place.
const longestPause = 5 * time.Second

// Glance implements actions.Comparer.
func (c Comparer) Glance(ctx context.Context, env *actions.Env, p *actions.Plan, places []actions.Place) (results []actions.Comparison) {
	watches := c.newWatches(p, places)
	all := slices.Clone(watches)
	for _, w := range watches {
		all = append(all, w.clients...)
	}
	for _, w := range all {
		w.glancing = true
	}

	for _, some := range [][]*placeWatch{watches, all[len(watches):]} {
		for i, now := range c.readAll(ctx, env, p, some, true) {
			some[i].judge(now)
		}
	}
	c.judgeHardware(ctx, watches)
	for _, w := range watches {
		results = append(results, w.result())
	}
	return results
}

// Compare implements actions.Comparer.
func (c Comparer) Compare(ctx context.Context, env *actions.Env, p *actions.Plan, places []actions.Place, consent actions.Consent) []actions.Comparison {
	watches := c.newWatches(p, places)
	if c.follow(ctx, env, p, watches, consent) != nil || c.follow(ctx, env, p, clientsToJudge(watches), consent) != nil {
		return nil
	}

	c.judgeHardware(ctx, watches)

	results := make([]actions.Comparison, len(watches))
	var wg safe.Group
	for i, w := range watches {
		results[i] = w.result()
		wg.Go("read logs on "+w.place.Name, func() { results[i].Report = c.report(ctx, w) })
	}
	wg.Wait()
	return results
}

// follow reads the places until each watch has decided.
func (c Comparer) follow(ctx context.Context, env *actions.Env, p *actions.Plan, watches []*placeWatch, consent actions.Consent) error {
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
			return nil
		}
		pause := max(min(time.Second, open[0].Settle), 100*time.Millisecond, min(time.Since(began)/10, longestPause))
		if err := retry.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

func (c Comparer) newWatch(p *actions.Plan, place fleet.Target, before snapshot) *placeWatch {
	w := &placeWatch{
		Comparing: *p.Compare,
		place:     place,
		before:    before,
		back:      p.Undo,
		visits:    cmp.Or(c.Memory, &Memory{}).visitsTo(place, p),
		began:     time.Now(),
		lives:     map[string]*life{},
		asking:    asking{heard: map[string]*hearing{}},
	}
	w.FindsSupervised = w.FindsSupervised || p.Recoveries != nil // a resumed update has no other judge
	if c.LongestSettle > 0 {
		w.Settle = min(w.Settle, c.LongestSettle)
	}
	return w
}

func (c Comparer) newWatches(p *actions.Plan, places []actions.Place) (watches []*placeWatch) {
	for _, place := range places {
		w := c.newWatch(p, place.Target, decodeSnapshot(place.Before))
		watches = append(watches, w)
		if w.back {
			for _, i := range slices.Backward(place.Steps) {
				w.effects = append(w.effects, p.Steps[i].UndoEffects...)
			}
			continue
		}

		w.Awaiting = place.Awaiting
		w.again = place.Passed
		w.midway = place.Midway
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
	}

	addDelegatedStops(p, watches)
	c.addClientWatches(p, watches)
	return watches
}

// addDelegatedStops tells each host of the units that the steps of other hosts stop there.
func addDelegatedStops(p *actions.Plan, watches []*placeWatch) {
	if len(watches) == 0 || p.Undo {
		return
	}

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
	if len(watches) == 0 {
		return nil
	}
	snapshots := make([]snapshot, len(watches))
	f := env.Fleet.WithEnginesPlaced()

	var around *dependents
	var wg safe.Group
	if slices.ContainsFunc(watches, func(w *placeWatch) bool { return !w.silent && w.server == nil }) { // not over and over while hosts boot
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
			c.readEvidence(ctx, w, s)
			c.askAgain(ctx, w, s)
			c.readServers(ctx, w, s)
		}
	})
	wg.Wait()

	for i, w := range watches {
		if snapshots[i].login().State != works || w.server != nil {
			continue
		}
		if around == nil {
			around = c.readDependents(ctx, env, p, watches)
		}
		around.addTo(&snapshots[i], w)
	}
	c.askServices(ctx, f, p, watches, snapshots)
	return snapshots
}
