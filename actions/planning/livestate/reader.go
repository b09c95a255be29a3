// Package livestate reads what is true now, for plans and guards. The console, the command line and
// serve all get their readings from it.
package livestate

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"ringside/actions/reading/vms"
	"ringside/backends/base/safe"
	"ringside/backends/cloud"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/swift"
	"ringside/backends/traffic"
	"ringside/backends/watch"
)

// Reader reads a fleet's systems. A source that fails is no error: its reading says so.
type Reader struct {
	Docker  *docker.Set
	Survey  *survey.Source
	Clouds  *cloud.Set
	Swift   *swift.Set
	Traffic *traffic.Set

	// WithLimit bounds the reading of one source, by its usual limit unless the user has set another.
	WithLimit func(ctx context.Context, usual time.Duration) (context.Context, context.CancelFunc)
	Log       *slog.Logger
}

// ReadLimit is the timeout for reading one engine. It allows for an SSH login.
const ReadLimit = 10 * time.Second

// SweepLimit is the timeout for reading one cluster. It allows for fetching rings over SSH.
const SweepLimit = 20 * time.Second

// ReadEngines reads engines in parallel, each within its own limit.
func (r Reader) ReadEngines(ctx context.Context, engines []fleet.Engine) *watch.State {
	var names []string
	for _, e := range engines {
		names = append(names, e.Name)
	}

	store := watch.NewStore()
	r.readServices(ctx, names, nil, nil, store)
	return store.State()
}

func (r Reader) readEngine(ctx context.Context, e *docker.Engine, store *watch.Store) {
	ctx, cancel := r.WithLimit(ctx, ReadLimit)
	defer cancel()
	e.Read(ctx, func(reading fleet.Reading) {
		r.Log.Debug("read", "engine", e.Spec().Name, "took", reading.Took, "error", reading.Err)
		store.Put(reading)
	})
}

// ReadClusters sweeps clusters in parallel and saves the readings in store. Failures are
// recorded in the readings.
func (r Reader) ReadClusters(ctx context.Context, clusters []*swift.Cluster, store *watch.Store) {
	r.inspectClusters(ctx, clusters, swift.Question{Depth: swift.Glance}, store)
}

func (r Reader) inspectClusters(ctx context.Context, clusters []*swift.Cluster, q swift.Question, store *watch.Store) {
	var wg safe.Group
	for _, c := range clusters {
		wg.Go("sweep "+c.Name(), func() {
			ctx, cancel := r.WithLimit(ctx, SweepLimit)
			defer cancel()
			began := time.Now()
			err := c.Inspect(ctx, q, store.Put)
			r.Log.Info("sweep", "cluster", c.Spec().Name, "took", time.Since(began), "error", err)
		})
	}
	wg.Wait()
}

// readHosts reads what hosts carry, and so learns their addresses. Its limit is short, because the
// plan may be to cut the power of a host that hangs.
func (r Reader) readHosts(ctx context.Context, known *watch.State, store *watch.Store, wanted func(host string) bool) {
	hosts := slices.DeleteFunc(slices.Clone(r.Survey.Hosts), func(h *survey.Host) bool {
		_, heard := known.Entry(h.Source)
		return heard || !wanted(h.Spec().Name)
	})

	const first, each = 2 * time.Second, 50 * time.Millisecond
	ctx, cancel := r.WithLimit(ctx, min(first+each*time.Duration(len(hosts)), survey.ReadLimit))
	defer cancel()
	survey.ReadInDetail(ctx, hosts, survey.Detail{Containers: true}, store.Put)
}

// readClouds lists the instances of the clouds that the targets are in, or may be hypervisors of.
func (r Reader) readClouds(ctx context.Context, f *fleet.Fleet, targets []fleet.Target, known *watch.State, store *watch.Store) {
	hosts, clouds := map[string]bool{}, map[string]bool{}
	for _, t := range targets {
		switch t.Kind {
		case fleet.KindHost:
			hosts[t.Name] = true
		case fleet.KindInstance:
			clouds[t.Scope] = true
		}
	}

	safe.Each("read a cloud", r.Clouds.All(), len(r.Clouds.All()), func(i int, c *cloud.Client) {
		ctx, cancel := r.WithLimit(ctx, ReadLimit)
		defer cancel()

		switch source := r.Clouds.Sources()[i]; {
		case known.Heard(source.Name()):
		case c.Kind == cloud.OpenStack && len(hosts) > 0:
			source.ReadGuests(ctx, vms.MatchNodes(f, func(host string) bool { return hosts[host] }), store.Put)
		case clouds[c.Spec.Name], hosts[c.Spec.Host]:
			source.OwnProject().Read(ctx, store.Put)
		}
	})
}

// readServices reads engines, and the proxies and all engines of services.
func (r Reader) readServices(ctx context.Context, engines []string, services []fleet.Service, known *watch.State, store *watch.Store) {
	var wg safe.Group
	defer wg.Wait()

	for _, s := range services {
		engines = slices.Concat(engines, s.Engines)
		for _, p := range r.Traffic.Proxies(s.Name) {
			if !known.Heard(p.Name()) {
				wg.Go("read "+p.Name(), func() { store.Put(p.Read(ctx)) })
			}
		}
	}

	for _, name := range slices.Compact(slices.Sorted(slices.Values(engines))) {
		e, configured := r.Docker.Engine(name) // a recorded run may name one that has since been removed
		if configured && !known.Heard(e.Name()) {
			wg.Go("read "+e.Name(), func() { r.readEngine(ctx, e, store) })
		}
	}
}
