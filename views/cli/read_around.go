package cli

import (
	"context"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

// ReadAround reads the state that guards need to assess the impact on targets. A source that does
// not answer is reported but is not fatal; guards treat it as unknown.
func (a *App) ReadAround(ctx context.Context, targets []fleet.Target) (*watch.State, error) {
	f, err := a.Load()
	if err != nil {
		return nil, err
	}

	if a.HandsOver() { // the console has its own readings
		return &watch.State{}, nil
	}

	listed := watch.NewStore() // choosing the targets may have listed their clouds already
	for i, c := range a.Clouds.All() {
		if slices.ContainsFunc(targets, func(t fleet.Target) bool { return t.Kind == fleet.KindInstance && t.Scope == c.Spec.Name }) {
			ctx, cancel := a.WithReadLimit(ctx, ReadLimit)
			a.Clouds.Sources()[i].ReadOnce(ctx, listed.Put)
			cancel()
		}
	}

	state := listed.State().With(a.readAround(ctx, f, targets, listed.State()))
	for e := range state.All() {
		if e.Err != nil && (strings.HasPrefix(e.Source, "docker/") || strings.HasSuffix(e.Source, "/rings")) {
			a.Complain("%v", e.Err)
		}
	}
	return state, ctx.Err()
}

// readAround reads the targets' clouds and engines, the services on those engines and, for hosts and
// daemons, the Swift clusters. It leaves out the sources that are in known.
func (a *App) readAround(ctx context.Context, f *fleet.Fleet, targets []fleet.Target, known *watch.State) *watch.State {
	store := watch.NewStore()
	a.readClouds(ctx, targets, known, store)

	planning := known != nil
	if planning {
		isTarget := map[string]bool{}
		for _, t := range targets {
			isTarget[t.Name] = isTarget[t.Name] || t.Kind == fleet.KindHost
		}
		a.readHosts(ctx, known, store, func(host string) bool { return isTarget[host] })
	}

	f, hosts := impact.AsHosts(f.WithEnginesPlaced(), known.With(store.State()), targets)
	for _, name := range append(hosts, impact.OutageOf(actions.TakesDown.On(targets...)).EngineHosts...) {
		targets = append(slices.Clip(targets), fleet.Target{Kind: fleet.KindHost, Name: name})
	}

	var wg safe.Group
	if slices.ContainsFunc(targets, func(t fleet.Target) bool { return t.Kind == fleet.KindHost || t.Kind == fleet.KindUnit }) {
		unread := slices.DeleteFunc(slices.Clone(a.Swift.All()), func(c *swift.Cluster) bool { return known.Heard(c.Name()) })
		wg.Go("read the clusters", func() {
			a.ReadClusters(ctx, unread, store)
			if sofar := known.With(store.State()); planning && hasUnmatchedNodes(f, sofar) {
				a.readHosts(ctx, sofar, store, func(string) bool { return true })
			}
		})
	}

	a.readServicesAround(ctx, f, targets, known, store)
	wg.Wait()
	return store.State()
}

// readCarried reads the services around hosts and containers, and the hosts' own parts of Swift.
func (a *App) readCarried(ctx context.Context, f *fleet.Fleet, targets []fleet.Target) *watch.State {
	var hosts []string
	for _, t := range targets {
		if t.Kind == fleet.KindHost {
			hosts = append(hosts, t.Name)
		}
	}

	store := watch.NewStore()
	var wg safe.Group
	if hosts != nil {
		ctx, cancel := a.WithReadLimit(ctx, SweepLimit)
		defer cancel()
		for _, c := range a.Swift.All() {
			wg.Go("sweep "+c.Name(), func() { c.SweepHosts(ctx, hosts, store.Put) })
		}
	}

	a.readServicesAround(ctx, f.WithEnginesPlaced(), targets, nil, store)
	wg.Wait()
	return store.State()
}

// readServicesAround reads the targets' engines and services. Hosts carry all the services of their
// engines; a container says whether it belongs to one.
func (a *App) readServicesAround(ctx context.Context, f *fleet.Fleet, targets []fleet.Target, known *watch.State, store *watch.Store) {
	engines := enginesOf(f, targets)
	var services []fleet.Service
	if slices.ContainsFunc(targets, func(t fleet.Target) bool { return t.Kind == fleet.KindHost }) {
		services = servicesOn(f, engines)
	}
	a.readServices(ctx, engines, services, known, store)

	if sofar := known.With(store.State()); services == nil && includesServiceContainer(sofar, targets) {
		a.readServices(ctx, nil, servicesOn(f, engines), sofar, store)
	}
}

// readHosts reads what hosts carry, and so learns their addresses. Its limit is short, because the
// plan may be to cut the power of a host that hangs.
func (a *App) readHosts(ctx context.Context, known *watch.State, store *watch.Store, wanted func(host string) bool) {
	hosts := slices.DeleteFunc(slices.Clone(a.Survey.Hosts), func(h *survey.Host) bool {
		_, heard := known.Entry(h.Source)
		return heard || !wanted(h.Spec().Name)
	})

	const first, each = 2 * time.Second, 50 * time.Millisecond
	ctx, cancel := a.WithReadLimit(ctx, min(first+each*time.Duration(len(hosts)), survey.ReadLimit))
	defer cancel()
	survey.ReadInDetail(ctx, hosts, survey.Detail{Containers: true}, store.Put)
}

func hasUnmatchedNodes(f *fleet.Fleet, state *watch.State) bool {
	return slices.ContainsFunc(f.Clusters, func(c fleet.Cluster) bool { return impact.Cluster(f, c, state, time.Now(), nil).Unmatched != nil })
}

// readClouds lists the instances of the clouds that the targets are in, or are the hypervisors of.
func (a *App) readClouds(ctx context.Context, targets []fleet.Target, known *watch.State, store *watch.Store) {
	for i, c := range a.Clouds.All() {
		concerned := slices.ContainsFunc(targets, func(t fleet.Target) bool {
			isHypervisor := t.Kind == fleet.KindHost && t.Name == c.Spec.Host
			isInstance := t.Kind == fleet.KindInstance && t.Scope == c.Spec.Name
			return isHypervisor || isInstance
		})
		if source := a.Clouds.Sources()[i]; concerned && !known.Heard(source.Name()) {
			ctx, cancel := a.WithReadLimit(ctx, ReadLimit)
			source.Read(ctx, store.Put)
			cancel()
		}
	}
}

// readServices reads engines, and the proxies and all engines of services.
func (a *App) readServices(ctx context.Context, engines []string, services []fleet.Service, known *watch.State, store *watch.Store) {
	var wg safe.Group
	defer wg.Wait()

	for _, s := range services {
		engines = slices.Concat(engines, s.Engines)
		for _, p := range a.Proxies(s.Name) {
			if !known.Heard(p.Name()) {
				wg.Go("read "+p.Name(), func() { store.Put(p.Read(ctx)) })
			}
		}
	}

	for _, name := range slices.Compact(slices.Sorted(slices.Values(engines))) {
		e, configured := a.Docker.Engine(name) // a recorded run may name one that has since been removed
		if configured && !known.Heard(e.Name()) {
			wg.Go("read "+e.Name(), func() { a.readEngine(ctx, e, store) })
		}
	}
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
		if (hosts[e.Host] || e.Host == "" && len(hosts) > 0) && !slices.Contains(out, e.Name) { // one that names no host may run on any
			out = append(out, e.Name)
		}
	}
	return out
}
