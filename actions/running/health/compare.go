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
	"ringside/backends/traffic"
	"ringside/backends/watch"
)

// Comparer implements actions.Comparer.
type Comparer struct {
	Host    func(name string) (_ Host, hasSSH bool)
	Engines *docker.Set

	// Shells reaches the hosts whose ports and sites are tested. If it is nil, none are, on engines either.
	Shells *ssh.Pool

	// ReadWorkloads, if set, reads the services and the parts of Swift on hosts and containers.
	ReadWorkloads func(context.Context, []fleet.Target) *watch.State

	// ReadGuests, if set, reads the clouds that have guests on hosts.
	ReadGuests func(context.Context, []fleet.Target) *watch.State

	// BMC, if set, returns the controller of a host.
	BMC func(host string) (_ BMC, hasBMC bool)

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
		w.want.isGlance = true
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

	ahead, stopAsking := context.WithCancel(ctx)
	var asking safe.Group
	defer asking.Wait()
	defer stopAsking()
	if len(places) > 0 {
		asking.Go("ask the next wave", func() { c.askNextWave(ahead, env, p, places[0]) })
	}

	if c.followWithClients(ctx, env, p, watches, consent) != nil {
		return nil
	}

	c.judgeHardware(ctx, watches)

	results := make([]actions.Comparison, len(watches))
	var wg safe.Group
	for i, w := range watches {
		results[i] = w.result()
		wg.Go("read logs on "+w.want.place.Name, func() { results[i].Report = c.report(ctx, w) })
	}
	wg.Wait()
	return results
}

// followWithClients judges clients once their places work. A host that is back in its pool has passed
// already, so its visitors and its clients are watched at the same time.
func (c Comparer) followWithClients(ctx context.Context, env *actions.Env, p *actions.Plan, watches []*placeWatch, consent actions.Consent) error {
	if len(watches) == 1 && watches[0].want.IsBackInPool && !watches[0].want.isMidway {
		c.markLogs(ctx, watches[0]) // first, since the readings run side by side
		err := c.follow(ctx, env, p, append(clientsToJudge(watches), watches[0]), consent)
		watches[0].dropClientsIfBroken()
		return err
	}

	if err := c.follow(ctx, env, p, watches, consent); err != nil {
		return err
	}
	return c.follow(ctx, env, p, clientsToJudge(watches), consent)
}

// follow reads the places until each watch has decided.
func (c Comparer) follow(ctx context.Context, env *actions.Env, p *actions.Plan, watches []*placeWatch, consent actions.Consent) error {
	open := slices.Clone(watches)
	for _, w := range open {
		w.want.consent = consent
	}

	began := time.Now()
	for first := true; ; first = false {
		readAt := time.Now()
		snapshots := c.readAll(ctx, env, p, open, first)
		others := sync.OnceValue(func() colleagues { return readColleagues(ctx, env, p, watches) })
		for i, w := range open {
			w.want.others = others
			w.judge(snapshots[i])
			if !w.latest.decided && w.latest.waitsFor != "" && w.want.Waiting != nil {
				w.want.Waiting(w.latest.waitsFor)
			}
		}

		open = slices.DeleteFunc(open, func(w *placeWatch) bool { return w.latest.decided })
		if len(open) == 0 {
			return nil
		}

		shortest := max(min(time.Second, open[0].want.Settle), 100*time.Millisecond)
		pause := max(shortest, min(time.Since(began)/10, longestPause))
		due := open[0].history.settlesAt(open[0].want)
		wouldDelayIt := time.Until(due) < pause+time.Since(readAt)
		if due.After(readAt) && wouldDelayIt { // an earlier reading cannot let the place pass
			pause = time.Until(due)
		}
		if err := retry.Sleep(ctx, max(0, pause)); err != nil {
			return err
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
	if slices.ContainsFunc(watches, func(w *placeWatch) bool { return !w.latest.silent && w.want.server == nil }) { // not over and over while hosts boot
		wg.Go("read what depends on a wave", func() { around = c.readDependents(ctx, env, p, watches) })
	}
	safe.Each("read a place", watches, safe.AllAtOnce, func(i int, w *placeWatch) {
		s := &snapshots[i]
		*s = newSnapshot()
		if w.want.place.Kind == fleet.KindHost {
			testsLogin := (newLogin && !w.want.isRecheck) || w.latest.silent
			c.readHost(ctx, f, w.want.place.Name, survey.Detail{Containers: true, NewLogin: testsLogin}, s)
		} else {
			c.readEngines(ctx, f, w.want, s)
		}

		if s.login().State == works {
			c.readEvidence(ctx, w, s)
			c.askAgain(ctx, w, s)
			c.excuseRefusals(ctx, w, s)
			c.readServers(ctx, w, s)
		}
	})
	wg.Wait()

	for i, w := range watches {
		if snapshots[i].login().State != works || w.want.server != nil {
			continue
		}
		if around == nil {
			around = c.readDependents(ctx, env, p, watches)
		}
		around.addTo(&snapshots[i], w.want)
	}
	c.askServices(ctx, f, p, watches, snapshots)
	return snapshots
}
