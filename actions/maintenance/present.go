package maintenance

import (
	"context"
	"errors"
	"slices"
	"time"

	"ringside/actions/impact"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

// readLimit is the timeout for one reading of all systems, and for one call to a host.
const readLimit = 30 * time.Second

// present is one reading of the systems that the run's hosts are part of.
type present struct {
	began, ended time.Time
	state        *watch.State
	clusters     []*swift.Overview
	services     []impact.Service
}

// read returns a reading that began after the given time. The hosts of a wave share it.
func (r *round) read(ctx context.Context, after time.Time) (*present, error) {
	select {
	case r.reading <- struct{}{}:
		defer func() { <-r.reading }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if last := r.last.Load(); last != nil && last.began.After(after) {
		return last, nil
	}
	now := r.sweep(ctx)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	for _, c := range now.clusters {
		for _, n := range c.Nodes {
			if n.State == swift.Down {
				r.downAt.Store(n.Label(), now.began)
			}
		}
	}
	r.last.Store(now)
	return now, nil
}

// avoided returns the storage nodes that were down so recently that the proxies do not use them yet.
func (r *round) avoided() (hosts []string) {
	for host, at := range r.downAt.Range {
		if time.Since(at.(time.Time)) < r.Suppression {
			hosts = append(hosts, host.(string))
		}
	}
	return hosts
}

// recent returns the last reading if it has only just ended, or else a new one.
func (r *round) recent(ctx context.Context) (*present, error) {
	if last := r.last.Load(); last != nil && time.Since(last.ended) < time.Second {
		return last, nil
	}
	return r.read(ctx, time.Now())
}

// fresh is how long a sweep may take before what it read first has to be read again.
const fresh = 5 * time.Second

// source is one system's part in a sweep.
type source struct {
	name  string
	read  func(context.Context)
	again func(context.Context) // a quick check; if nil, read is repeated unless it was slow
}

// readAll reads the sources concurrently. If a slow one has let the others' facts grow old, it renews those.
func readAll(ctx context.Context, sources []source) {
	pass := func(do func(context.Context, *source)) {
		ctx, cancel := context.WithTimeout(ctx, readLimit)
		defer cancel()
		var wg safe.Group
		for i, s := range sources {
			wg.Go("read "+s.name, func() { do(ctx, &sources[i]) })
		}
		wg.Wait()
	}
	began := time.Now()
	pass(func(ctx context.Context, s *source) {
		if s.read(ctx); s.again == nil && time.Since(began) < fresh {
			s.again = s.read
		}
	})
	if time.Since(began) >= fresh {
		pass(func(ctx context.Context, s *source) {
			if s.again != nil {
				s.again(ctx)
			}
		})
	}
}

func (r *round) sweep(ctx context.Context) *present {
	f, store, now := r.env.Fleet, watch.NewStore(), &present{began: time.Now()}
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
	for _, s := range f.Services {
		if involved[s.Name] = slices.ContainsFunc(hostsOf(f, s), r.has); !involved[s.Name] {
			continue
		}
		for _, e := range s.Engines {
			engines[e] = true
		}
		for _, p := range r.Proxies(s.Name) {
			add(p.Name(), func(ctx context.Context) { store.Put(p.Read(ctx)) })
		}
	}
	for _, spec := range f.Engines {
		if e, ok := r.Engine(spec.Name); ok && (engines[spec.Name] || spec.Host == "" || r.has(spec.Host)) {
			add(e.Name(), func(ctx context.Context) { e.Read(ctx, store.Put) })
		}
	}
	for i, c := range r.Clouds.All() {
		if r.has(c.Spec.Host) {
			add(c.Spec.Name, func(ctx context.Context) { r.Clouds.Sources()[i].Read(ctx, store.Put) })
		}
	}
	readAll(ctx, sources)
	now.state = store.State()
	for _, c := range f.Clusters {
		now.clusters = append(now.clusters, impact.Cluster(f, c, now.state, time.Now(), nil))
	}
	now.services = slices.DeleteFunc(impact.Services(f, now.state), func(s impact.Service) bool { return !involved[s.Name] })
	now.ended = time.Now()
	return now
}

// hostsOf returns the hosts of a service's engines and proxies.
func hostsOf(f *fleet.Fleet, s fleet.Service) (out []string) {
	for _, name := range s.Engines {
		e, _ := f.Engine(name)
		out = append(out, e.Host)
	}
	for _, t := range s.Traffic {
		out = append(out, t.SSH)
	}
	return out
}

// containers returns what an engine runs. ok is false if it does not answer.
func (now *present) containers(engine string) (list []*docker.Container, ok bool) {
	e, _ := now.state.Entry("docker/" + engine)
	if f, _ := e.Facts.(*docker.Facts); f != nil && e.Err == nil {
		return f.Containers, true
	}
	return nil, false
}

// enginesOn returns the names of a host's engines.
func enginesOn(f *fleet.Fleet, host string) (out []string) {
	for _, e := range f.Engines {
		if e.Host == host {
			out = append(out, e.Name)
		}
	}
	return out
}

// facts reads a host over SSH. Another machine at its address is an error.
func (r *round) facts(ctx context.Context, host string) (f *survey.Facts, err error) {
	h := r.shells[host]
	if h == nil {
		return nil, problem("it has no SSH address")
	}
	f, err = h.Facts(ctx, survey.Detail{Containers: true})
	var trouble *fleet.Error
	switch {
	case errors.As(err, &trouble): // its hint is for a host that should be up
		return nil, problem("no answer over SSH: " + trouble.Why)
	case err != nil:
		return nil, err
	case f.Marker.Conflict(h.Spec()) != "":
		return nil, problem("this may not be the intended host: its " + f.Marker.Conflict(h.Spec()))
	case f.BootID == "":
		return nil, problem("it reports no boot ID")
	}
	return f, nil
}

// problem is an error in plain words.
type problem string

func (p problem) Error() string { return string(p) }

// factsOf reads hosts concurrently.
func (r *round) factsOf(ctx context.Context, hosts []string) ([]*survey.Facts, []error) {
	facts, errs := make([]*survey.Facts, len(hosts)), make([]error, len(hosts))
	var wg safe.Group
	for i, h := range hosts {
		wg.Go("read "+h, func() { facts[i], errs[i] = r.facts(ctx, h) })
	}
	wg.Wait()
	return facts, errs
}
