package livestate

import (
	"context"
	"slices"
	"time"

	"ringside/actions/reading/deployed"
	"ringside/actions/reading/vms"
	"ringside/backends/base/safe"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

// passLimit is the timeout for one pass over all sources.
const passLimit = 30 * time.Second

// freshFor is how long a sweep may take before what it read first has to be read again.
const freshFor = 5 * time.Second

// source is one system's part in a sweep.
type source struct {
	name  string
	read  func(context.Context)
	again func(context.Context) // a quick check; if nil, read is repeated unless it was slow
}

// readAll reads the sources concurrently. If a slow one has let the others' facts grow old, it renews those.
func readAll(ctx context.Context, sources []source) {
	pass := func(do func(context.Context, *source)) {
		ctx, cancel := context.WithTimeout(ctx, passLimit)
		defer cancel()
		var wg safe.Group
		for i, s := range sources {
			wg.Go("read "+s.name, func() { do(ctx, &sources[i]) })
		}
		wg.Wait()
	}

	began := time.Now()
	pass(func(ctx context.Context, s *source) {
		s.read(ctx)
		wasQuick := time.Since(began) < freshFor
		if s.again == nil && wasQuick {
			s.again = s.read
		}
	})
	if time.Since(began) >= freshFor {
		pass(func(ctx context.Context, s *source) {
			if s.again != nil {
				s.again(ctx)
			}
		})
	}
}

// Sweep reads all Swift clusters, and the services, engines and clouds of the included hosts.
func (r Reader) Sweep(ctx context.Context, f *fleet.Fleet, includes func(host string) bool) deployed.Picture {
	store := watch.NewStore()
	var sources []source
	add := func(name string, read func(context.Context)) {
		sources = append(sources, source{name: name, read: read})
	}

	for _, c := range r.Swift.All() {
		sources = append(sources, source{c.Name(),
			func(ctx context.Context) { _ = c.Sweep(ctx, store.Put) }, // the readings have the error
			func(ctx context.Context) { c.Recheck(ctx, store.Put) }})
	}

	involved, engines := map[string]bool{}, map[string]bool{}
	clouds := map[string]bool{}
	for _, s := range f.Services {
		if involved[s.Name] = slices.ContainsFunc(HostsOf(f, s), includes); !involved[s.Name] {
			continue
		}
		for _, e := range s.Engines {
			engines[e] = true
		}
		if s.Machines != nil {
			clouds[s.Machines.Cloud] = true
		}
		for _, p := range r.Traffic.Proxies(s.Name) {
			add(p.Name(), func(ctx context.Context) { store.Put(p.Read(ctx)) })
		}
	}

	for _, spec := range f.Engines {
		if e, ok := r.Docker.Engine(spec.Name); ok && (engines[spec.Name] || spec.Host == "" || includes(spec.Host)) {
			add(e.Name(), func(ctx context.Context) { e.Read(ctx, store.Put) })
		}
	}

	for i, c := range r.Clouds.All() {
		if c.Kind == cloud.OpenStack {
			add(c.Spec.Name, func(ctx context.Context) {
				r.Clouds.Sources()[i].ReadGuests(ctx, vms.MatchNodes(f, includes), store.Put)
			})
		} else if includes(c.Spec.Host) || clouds[c.Spec.Name] {
			add(c.Spec.Name, func(ctx context.Context) { r.Clouds.Sources()[i].Read(ctx, store.Put) })
		}
	}

	readAll(ctx, sources)
	now := deployed.Picture{Fleet: f, State: store.State()}
	for _, c := range f.Clusters {
		now.Clusters = append(now.Clusters, swift.Latest(f, c, now.State, time.Now(), nil))
	}
	now.Services = slices.DeleteFunc(deployed.Services(f, now.State), func(s deployed.Service) bool { return !involved[s.Name] })
	return now
}

// HostsOf returns the hosts of a service's engines and proxies.
func HostsOf(f *fleet.Fleet, s fleet.Service) (out []string) {
	for _, name := range s.Engines {
		e, _ := f.Engine(name)
		out = append(out, e.Host)
	}
	for _, t := range s.Traffic {
		out = append(out, t.SSH)
	}
	return out
}
