package livestate

import (
	"context"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/planning/impact"
	"ringside/actions/reading/vms"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

// ReadForNewPlan is ReadAround for a command that has just chosen its targets. To choose instances, it may
// have listed their clouds a moment ago, and ReadOnce reuses that list.
func (r Reader) ReadForNewPlan(ctx context.Context, f *fleet.Fleet, targets []fleet.Target) *watch.State {
	listed := watch.NewStore()
	for i, c := range r.Clouds.All() {
		if slices.ContainsFunc(targets, func(t fleet.Target) bool { return t.Kind == fleet.KindInstance && t.Scope == c.Spec.Name }) {
			ctx, cancel := r.WithLimit(ctx, ReadLimit)
			r.Clouds.Sources()[i].OwnProject().ReadOnce(ctx, listed.Put)
			cancel()
		}
	}
	return listed.State().With(r.ReadAround(ctx, f, targets, listed.State()))
}

// ReadAround reads the targets' clouds and engines, the services on those and, for hosts and
// daemons, the Swift clusters. It leaves out the sources that are in known.
func (r Reader) ReadAround(ctx context.Context, f *fleet.Fleet, targets []fleet.Target, known *watch.State) *watch.State {
	store := watch.NewStore()
	r.readClouds(ctx, f, targets, known, store)

	planning := known != nil // a run passes nil, to read everything afresh
	if planning {
		isTarget := map[string]bool{}
		for _, t := range targets {
			isTarget[t.Name] = isTarget[t.Name] || t.Kind == fleet.KindHost
		}
		r.readHosts(ctx, known, store, func(host string) bool { return isTarget[host] })
	}

	ofMachines := impact.OutageOf(actions.TakesDown.On(targets...)).ServicesOfMachines(f, known.With(store.State()))

	// An instance may be a host of the fleet, and an engine goes down with the daemon on its host.
	f, hosts := vms.AsHosts(f.WithEnginesPlaced(), known.With(store.State()), targets)
	for _, name := range append(hosts, impact.OutageOf(actions.TakesDown.On(targets...)).EngineHosts...) {
		targets = append(slices.Clip(targets), fleet.Target{Kind: fleet.KindHost, Name: name})
	}

	var wg safe.Group
	wg.Go("read the proxies of machines", func() { r.readServices(ctx, nil, ofMachines, known, store) })
	if slices.ContainsFunc(targets, func(t fleet.Target) bool { return t.Kind == fleet.KindHost || t.Kind == fleet.KindUnit }) {
		unread := slices.DeleteFunc(slices.Clone(r.Swift.All()), func(c *swift.Cluster) bool { return known.Heard(c.Name()) })
		wg.Go("read the clusters", func() {
			question := swift.BeforeOutage(nameHosts(targets))
			question.Repeated = !planning
			r.inspectClusters(ctx, unread, question, store)

			// Only the hosts' own addresses can tell which of them a node of the rings is.
			if sofar := known.With(store.State()); planning && hasUnmatchedNodes(f, sofar) {
				r.readHosts(ctx, sofar, store, func(string) bool { return true })
			}
		})
	}

	r.readServicesAround(ctx, f, targets, known, store)
	wg.Wait()
	return store.State()
}

// nameHosts returns the hosts among the targets, and the hosts of the daemons.
func nameHosts(targets []fleet.Target) (hosts []string) {
	for _, t := range targets {
		switch t.Kind {
		case fleet.KindHost:
			hosts = append(hosts, t.Name)
		case fleet.KindUnit:
			hosts = append(hosts, t.Scope)
		}
	}
	return hosts
}

// ReadWorkloads reads the services and Swift nodes that run on the targets, to compare them before and after a
// change. Unlike ReadAround, it asks no other Swift node.
func (r Reader) ReadWorkloads(ctx context.Context, f *fleet.Fleet, targets []fleet.Target) *watch.State {
	var hosts []string
	for _, t := range targets {
		if t.Kind == fleet.KindHost {
			hosts = append(hosts, t.Name)
		}
	}

	store := watch.NewStore()
	var wg safe.Group
	if hosts != nil {
		ctx, cancel := r.WithLimit(ctx, SweepLimit)
		defer cancel()
		for _, c := range r.Swift.All() {
			wg.Go("sweep "+c.Name(), func() { c.SweepHosts(ctx, hosts, store.Put) })
		}
	}

	r.readServicesAround(ctx, f.WithEnginesPlaced(), targets, nil, store)
	wg.Wait()
	return store.State()
}

// ReadLapses reads how long ago the storage nodes on some hosts have replicated.
func (r Reader) ReadLapses(ctx context.Context, hosts []string) *watch.State {
	ctx, cancel := context.WithTimeout(ctx, SweepLimit)
	defer cancel()

	store := watch.NewStore()
	var wg safe.Group
	for _, c := range r.Swift.All() {
		wg.Go("read "+c.Name(), func() { c.ReadLapses(ctx, hosts, store.Put) })
	}
	wg.Wait()
	return store.State()
}

// ReadGuests reads the clouds that may have guests on the hosts among the targets.
func (r Reader) ReadGuests(ctx context.Context, f *fleet.Fleet, targets []fleet.Target) *watch.State {
	store := watch.NewStore()
	r.readClouds(ctx, f, targets, nil, store)
	return store.State()
}

// readServicesAround reads the targets' engines and services. Hosts carry all the services of their
// engines; a container says whether it belongs to one.
func (r Reader) readServicesAround(ctx context.Context, f *fleet.Fleet, targets []fleet.Target, known *watch.State, store *watch.Store) {
	engines := enginesOf(f, targets)
	var services []fleet.Service
	if slices.ContainsFunc(targets, func(t fleet.Target) bool { return t.Kind == fleet.KindHost }) {
		services = servicesOn(f, engines)
	}
	r.readServices(ctx, engines, services, known, store)

	if sofar := known.With(store.State()); services == nil && includesServiceContainer(sofar, targets) {
		r.readServices(ctx, nil, servicesOn(f, engines), sofar, store)
	}
}

func hasUnmatchedNodes(f *fleet.Fleet, state *watch.State) bool {
	return slices.ContainsFunc(f.Clusters, func(c fleet.Cluster) bool { return swift.Latest(f, c, state, time.Now(), nil).Unmatched != nil })
}

func servicesOn(f *fleet.Fleet, engines []string) (services []fleet.Service) {
	for _, s := range f.Services {
		if slices.ContainsFunc(s.Engines, func(e string) bool { return slices.Contains(engines, e) }) {
			services = append(services, s)
		}
	}
	return services
}

func includesServiceContainer(state *watch.State, targets []fleet.Target) bool {
	for _, facts := range watch.Latest[*docker.Facts](state) {
		for _, c := range facts.Containers {
			if c.Labels[fleet.LabelService] != "" && slices.ContainsFunc(targets, func(t fleet.Target) bool { return t.ID == c.ID }) {
				return true
			}
		}
	}
	return false
}

// enginesOf returns the engines that the targets run on, or that run on the targets,
// without duplicates.
func enginesOf(f *fleet.Fleet, targets []fleet.Target) []string {
	var out []string
	hosts := map[string]bool{}
	for _, t := range targets {
		switch {
		case t.Kind == fleet.KindHost:
			hosts[t.Name] = true
		case t.Kind == fleet.KindTag: // any engine may run an image
			for _, e := range f.Engines {
				if !slices.Contains(out, e.Name) {
					out = append(out, e.Name)
				}
			}
		case t.Engine() != "" && !slices.Contains(out, t.Engine()):
			out = append(out, t.Engine())
		}
	}
	for _, e := range f.Engines {
		mayRunOnAny := e.Host == "" && len(hosts) > 0
		if (hosts[e.Host] || mayRunOnAny) && !slices.Contains(out, e.Name) {
			out = append(out, e.Name)
		}
	}
	return out
}
