package graphs

import (
	"context"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/synced"
	"ringside/actions/store/series"
	"ringside/actions/store/timeline"
	"ringside/backends/base/safe"
	"ringside/backends/base/secrets"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/docker"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/registry"
	"ringside/backends/swift"
	"ringside/backends/traffic"
	"ringside/backends/watch"
)

const (
	// maxAge is the age up to which a reading stands for the present, if its source is read once a minute.
	maxAge = 90 * time.Second
	// maxInterval is the longest time between two readings of a counter. After a longer one, nobody can say
	// in which minute it has grown.
	maxInterval = 150 * time.Second

	engineLimit = 20 * time.Second
)

// Meter turns the latest readings into samples. It remembers the counters of its last call. Only for
// containers does it ask anything itself.
type Meter struct {
	Fleet  *fleet.Fleet
	Docker *docker.Set

	last       time.Time
	hosts      map[string]hostReading
	proxies    map[string]traffic.Usage // by source
	containers []docker.UsageMeter      // by engine
	clusters   []swift.Memo
}

type samples []series.Sample

func (s *samples) add(subject, metric, part string, value float64) {
	*s = append(*s, series.Sample{Key: series.Key{Subject: subject, Metric: metric, Part: secrets.Mask(part)}, Value: value})
}

func subjectOf(kind, name string) string { return kind + ":" + name }

func isCurrent(e watch.Entry, now time.Time, limit time.Duration) bool {
	age, isRead := e.Age(now)
	return isRead && e.Err == nil && age <= limit
}

// Next returns what is known of the time since the last call. What users notice comes first, since the
// store leaves out the last samples of a very large fleet.
func (m *Meter) Next(ctx context.Context, state *watch.State, now time.Time) []series.Sample {
	// Round drops the monotonic clock, which stands still while a laptop sleeps.
	now = now.Round(0)
	if now.Sub(m.last).Abs() > maxInterval {
		m.containers = make([]docker.UsageMeter, len(m.Fleet.Engines))
		m.clusters = make([]swift.Memo, len(m.Fleet.Clusters))
	}
	m.last = now

	var clusters []*swift.Overview
	for i, c := range m.Fleet.Clusters {
		clusters = append(clusters, swift.Latest(m.Fleet, c, state, now, &m.clusters[i]))
	}
	gauges := m.dropOldResponses(ListGauges(m.Fleet, state, clusters, now), state, now)
	return slices.Concat(m.measureServices(state), gauges, m.measureHosts(state, now), m.measureContainers(ctx, state, now))
}

// dropOldResponses leaves a gap between the probes of an endpoint, since it may have died meanwhile.
func (m *Meter) dropOldResponses(all []series.Sample, state *watch.State, now time.Time) []series.Sample {
	isOld := map[string]bool{}
	for _, t := range endpoint.Of(m.Fleet) {
		_, entry := endpoint.Latest(state, t)
		isOld[subjectOf(fleet.KindEndpoint, t.Name)] = !isCurrent(entry, now, maxAge)
	}
	return slices.DeleteFunc(all, func(s series.Sample) bool { return isOld[s.Subject] })
}

// ListGauges returns the numbers of endpoints, Swift, syncs and BMCs, which need no earlier reading.
func ListGauges(f *fleet.Fleet, state *watch.State, clusters []*swift.Overview, now time.Time) []series.Sample {
	var out samples
	for _, t := range endpoint.Of(f) {
		r, entry := endpoint.Latest(state, t)
		if r != nil && isCurrent(entry, now, t.Interval()+maxAge) && r.SlowestWait() > 0 {
			out.add(subjectOf(fleet.KindEndpoint, t.Name), series.ResponseTime, "", r.SlowestWait().Seconds())
		}
	}
	for _, o := range clusters {
		out.addCluster(o)
	}
	for entry, sync := range watch.Latest[*registry.Facts](state) {
		if entry.Err == nil && !sync.Swept.IsZero() && !synced.IsStale(sync, now) {
			out.add(subjectOf(fleet.KindSync, sync.Sync), series.TagsBehind, "", float64(sync.Counts.Behind()))
		}
	}
	for entry, bmc := range watch.Latest[*bmcstate.Facts](state) {
		if isCurrent(entry, now, maxAge) && bmc.Watts > 0 {
			out.add(subjectOf(fleet.KindHost, bmc.Host), series.HostPower, "", bmc.Watts)
		}
	}
	return out
}

func (s *samples) addCluster(o *swift.Overview) {
	if o.NobodyAnswers {
		return
	}

	subject := subjectOf(fleet.KindCluster, o.Cluster.Name)
	if c := o.Capacity; c.Size > 0 {
		s.add(subject, series.SwiftSpace, "", 100*float64(c.Used)/float64(c.Size))
	}
	if o.Async.Known > 0 {
		s.add(subject, series.SwiftPending, "", float64(o.Async.Pending))
	}
	for _, p := range o.Policies {
		// Zero is a result only if no disk's state is unknown.
		if degraded := p.Figures.AtLeast.Degraded; degraded > 0 || p.Figures.Exact() {
			s.add(subject, series.SwiftDegraded, p.Ring.Title(), float64(degraded))
		}
	}
}

func (m *Meter) measureServices(state *watch.State) (out samples) {
	earlier := m.proxies
	m.proxies = map[string]traffic.Usage{}
	for entry, f := range watch.Latest[*traffic.Facts](state) {
		was, is := earlier[entry.Source], f.Users
		if entry.Err != nil || is.Since.IsZero() {
			continue
		}
		m.proxies[entry.Source] = is

		if !is.Since.Equal(was.Since) { // a swap has started the counts again
			was = traffic.Usage{At: is.Since}
		}
		const minInterval = 5 * time.Second
		if interval := is.At.Sub(was.At); interval >= minInterval && interval <= maxInterval {
			added, subject := is.Minus(was.Counts), subjectOf(fleet.KindService, f.Service)
			out.add(subject, series.ServiceRequests, f.Proxy, float64(added.Responses)/interval.Seconds())
			out.add(subject, series.ServiceErrors, f.Proxy, float64(added.Errors)/interval.Seconds())
		}
	}
	return out
}

func (m *Meter) measureContainers(ctx context.Context, state *watch.State, now time.Time) samples {
	ctx, cancel := context.WithTimeout(ctx, engineLimit)
	defer cancel()

	byEngine := make([]samples, len(m.Fleet.Engines))
	safe.Each("measure containers", m.Fleet.Engines, actions.DefaultParallel, func(i int, spec fleet.Engine) {
		facts, entry := docker.Latest(state, spec.Name)
		engine, isKnown := m.Docker.Engine(spec.Name)
		if facts == nil || !isKnown || !isCurrent(entry, now, maxAge) {
			m.containers[i] = docker.UsageMeter{}
			return
		}

		running := slices.DeleteFunc(slices.Clone(facts.Containers), func(c *docker.Container) bool { return c.State != docker.Running })
		stats, _ := m.containers[i].Next(ctx, engine, running) // one that has not answered gets a gap
		for _, c := range running {
			if s := stats[c.ID]; s != nil {
				byEngine[i].add(timeline.Subject(c.Target()), series.ContainerCPU, "", s.CPU)
				byEngine[i].add(timeline.Subject(c.Target()), series.ContainerMemory, "", float64(s.Memory))
			}
		}
	})
	return slices.Concat(byEngine...)
}
