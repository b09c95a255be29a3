package demo

import (
	"context"
	"hash/crc32"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"ringside/actions/graphs"
	"ringside/actions/problem"
	"ringside/actions/store/series"
	"ringside/actions/store/timeline"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/swift"
	"ringside/backends/watch"
	"ringside/views/cli"
)

// past gives the demo's graphs 14 days before its start. It computes what is asked for, so the start costs
// nothing. Each series leads up to what the simulation reports, and follows the demo's history.
type past struct {
	app     *cli.App
	until   time.Time // from then on, the console records
	history []timeline.Event
	own     series.Source
	state   func() *watch.State

	mu     sync.Mutex
	levels map[series.Key]float64 // as first seen, so that the past does not change
}

// usualRequests has the simulated users' requests per second. A proxy's first rates cannot stand in: they come
// after Home is drawn, and are too low.
var usualRequests = map[string]float64{"web": 8, "search": 5, "shop": 8, "wiki": 2}

// firstRates is how long a console needs to record its first rates.
const firstRates = 2 * time.Minute

func newPast(a *cli.App, history []timeline.Event, now time.Time) func(series.Source, func() *watch.State) series.Source {
	return func(own series.Source, state func() *watch.State) series.Source {
		p := &past{app: a, until: now.Add(firstRates), history: history, own: own, state: state, levels: map[series.Key]float64{}}
		if state == nil {
			p.readOnce()
		}
		return p
	}
}

// readOnce is for a command. A single reading of a BMC has no watts, so each host gets a usual value.
func (p *past) readOnce() {
	const watts = 240
	sources := p.app.Systems().Sources()
	p.state = sync.OnceValue(func() *watch.State { return watch.Once(context.Background(), sources...) })
	for _, h := range p.app.Fleet.Hosts {
		if h.BMC != nil {
			p.levels[series.Key{Subject: timeline.Subject(h.Target()), Metric: series.HostPower}] = watts
		}
	}
}

// Read implements series.Source.
func (p *past) Read(ctx context.Context, q series.Query) (series.Answer, error) {
	a, err := p.own.Read(ctx, q)
	if err != nil {
		return a, err
	}
	recorded := map[series.Key]series.Series{}
	for _, s := range a.Series {
		recorded[s.Key] = s
	}

	levels := p.findLevels(ctx, q)
	if err := q.CheckSize(len(levels)); err != nil {
		return a, err
	}
	for key, level := range levels {
		s, isRecorded := recorded[key]
		if !isRecorded {
			s = series.Series{Key: key, Mean: series.Gaps(q.Columns), Peak: series.Gaps(q.Columns)}
		}
		if hasValues := p.newCurve(key, level).fill(s, q.Range, p.until); hasValues && !isRecorded {
			a.Series = append(a.Series, s)
		}
	}
	a.From = "the demo's past"
	a.Sort()
	return a, nil
}

// findLevels returns the usual value of each series that a query asks for.
func (p *past) findLevels(ctx context.Context, q series.Query) map[series.Key]float64 {
	current := slices.Concat(p.measureFleet(q), p.measureContainers(ctx, q))

	isAsked := func(key series.Key) bool {
		return slices.Contains(q.Metrics, key.Metric) && (q.Subjects == nil || slices.Contains(q.Subjects, key.Subject))
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range current {
		isPolledOnce := s.Metric == series.ContainerCPU
		isWanted := isAsked(s.Key) || isPolledOnce
		if _, isKnown := p.levels[s.Key]; !isKnown && isWanted && !math.IsNaN(s.Value) {
			p.levels[s.Key] = s.Value
		}
	}

	levels := map[series.Key]float64{}
	for key, level := range p.levels {
		if isAsked(key) {
			levels[key] = level
		}
	}
	return levels
}

// measureFleet skips Swift and the hosts unless the query has them, since they cost the most.
func (p *past) measureFleet(q series.Query) []series.Sample {
	f, state, now := p.app.Fleet, p.state(), time.Now()
	var clusters []*swift.Overview
	if slices.Contains(q.Metrics, series.SwiftSpace) {
		clusters = swift.LatestOfAll(f, state, now)
	}
	all := graphs.ListGauges(f, state, clusters, now)
	if slices.Contains(q.Metrics, series.HostCPU) {
		all = append(all, p.measureHosts(q)...)
	}

	for _, s := range f.Services {
		subject := fleet.KindService + ":" + s.Name
		for _, proxy := range s.Traffic {
			all = append(all,
				series.Sample{Key: series.Key{Subject: subject, Metric: series.ServiceRequests, Part: proxy.Name}, Value: usualRequests[s.Name] / float64(len(s.Traffic))},
				series.Sample{Key: series.Key{Subject: subject, Metric: series.ServiceErrors, Part: proxy.Name}})
		}
	}
	return all
}

// measureHosts gives a running host that has not been read the levels of the first that has. Most of the demo's hosts
// are read only while they are on screen.
func (p *past) measureHosts(q series.Query) (all []series.Sample) {
	state := p.state()
	var typical *survey.Facts
	for _, h := range p.app.Fleet.Hosts {
		if typical, _ = survey.Latest(state, h.Name); typical != nil {
			break
		}
	}
	if typical == nil {
		return nil
	}

	isOn := map[string]bool{}
	for _, bmc := range watch.Latest[*bmcstate.Facts](state) {
		isOn[bmc.Host] = bmc.Power == bmcstate.On
	}
	for _, h := range p.app.Fleet.Hosts {
		facts, _ := survey.Latest(state, h.Name)
		if facts == nil && isOn[h.Name] {
			facts = typical
		}
		isAsked := q.Subjects == nil || slices.Contains(q.Subjects, timeline.Subject(h.Target()))
		if facts != nil && isAsked {
			all = append(all, graphs.MeasureSinceBoot(h.Name, facts)...)
		}
	}
	return all
}

// measureContainers polls those of the query that have no level yet.
func (p *past) measureContainers(ctx context.Context, q series.Query) (all []series.Sample) {
	const gap = 20 * time.Millisecond
	asksForAll := q.Subjects == nil && slices.Contains(q.Metrics, series.ContainerMemory)
	for _, facts := range watch.Latest[*docker.Facts](p.state()) {
		subjects := map[string]string{} // by ID
		for _, c := range facts.Containers {
			subject := timeline.Subject(c.Target())
			isAsked := asksForAll || slices.Contains(q.Subjects, subject)
			if isAsked && c.State == docker.Running && !p.hasLevel(series.Key{Subject: subject, Metric: series.ContainerCPU}) {
				subjects[c.ID] = subject
			}
		}

		if len(subjects) == 0 {
			continue
		}

		engine, _ := p.app.Docker.Engine(facts.Engine)
		sampled, err := engine.Sample(ctx, slices.Collect(maps.Keys(subjects)), gap)
		if err != nil {
			continue // an engine that the demo has broken
		}
		for id, stats := range sampled.Stats {
			all = append(all,
				series.Sample{Key: series.Key{Subject: subjects[id], Metric: series.ContainerCPU}, Value: stats.CPU},
				series.Sample{Key: series.Key{Subject: subjects[id], Metric: series.ContainerMemory}, Value: float64(stats.Memory)})
		}
	}
	return all
}

func (p *past) hasLevel(key series.Key) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, isKnown := p.levels[key]
	return isKnown
}

// curve is the past of one series.
type curve struct {
	metric string
	level  float64
	now    time.Time
	seed   float64
	gaps   [][2]time.Time
}

// newCurve has gaps while nobody monitored, and while a problem kept its host or its BMC from answering.
func (p *past) newCurve(key series.Key, level float64) curve {
	c := curve{metric: key.Metric, level: level, now: p.until, seed: float64(crc32.ChecksumIEEE([]byte(key.Subject+key.Metric+key.Part)) % 1000)}
	var opened time.Time
	for _, e := range p.history {
		isOwn := e.Kind == timeline.Problem && timeline.Subject(e.Targets[0]) == key.Subject
		lostPower := isOwn && e.Targets[0].Kind == fleet.KindHost && e.Severity == problem.Critical.String()
		silences := lostPower || key.Metric == series.HostPower
		switch {
		case e.Kind == timeline.Gap:
			c.gaps = append(c.gaps, [2]time.Time{e.Since, e.At})
		case isOwn && e.Verb == timeline.Opened:
			opened = e.At
		case isOwn && silences:
			c.gaps = append(c.gaps, [2]time.Time{opened, e.At})
		}
	}
	return c
}

// fill computes the columns that begin before until, in place of what was recorded in their last minutes.
func (c curve) fill(s series.Series, within series.Range, until time.Time) (hasValues bool) {
	const maxSamples = 24 // in a column
	step := max(time.Minute, (within.Step / maxSamples).Truncate(time.Minute))
	for column := range within.Columns {
		var sum, peak, count float64
		for at := within.StartOf(column); at.Before(within.StartOf(column+1)) && at.Before(until); at = at.Add(step) {
			if v := c.at(at); !math.IsNaN(v) {
				sum += v
				peak = max(peak, v)
				count++
			}
		}
		if count == 0 {
			continue
		}

		if s.Peak[column] > peak {
			peak = s.Peak[column]
		}
		s.Mean[column], s.Peak[column] = sum/count, peak
		hasValues = true
	}
	return hasValues
}

func (c curve) at(t time.Time) float64 {
	age := c.now.Sub(t)
	if age > series.Keep || slices.ContainsFunc(c.gaps, func(gap [2]time.Time) bool { return !t.Before(gap[0]) && t.Before(gap[1]) }) {
		return math.NaN()
	}

	daily := (math.Cos(2*math.Pi*age.Hours()/24+1) - math.Cos(1)) / 2 // 0 at the start of the demo
	_, noise := math.Modf(math.Abs(43758.5453 * math.Sin(c.seed+float64(t.Unix()/60%100_000))))
	switch c.metric {
	case series.TagsBehind:
		if tags := countTagsAwaitingCopy(age - firstRates); tags > 0 {
			return float64(tags)
		}
		fallthrough
	case series.SwiftDegraded, series.SwiftPending, series.ServiceErrors, series.LinkErrors:
		if age > 45*time.Minute { // the demo's problems are new
			return 0
		}
		return c.level
	case series.DiskSpace, series.SwiftSpace:
		return c.level * (1 - 0.1*age.Seconds()/series.Keep.Seconds())
	case series.HostMemory, series.ContainerMemory, series.HostPower:
		return c.level * (0.98 + 0.15*daily + 0.02*noise)
	case series.DiskLatency:
		const usual, slowFor = 0.006, 5 * time.Hour
		if c.level > 4*usual && age > slowFor {
			return usual * (0.9 + 0.2*noise)
		}
	}
	return c.level * (0.85 + 0.7*daily + 0.3*noise*noise)
}
