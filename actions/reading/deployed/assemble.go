package deployed

import (
	"cmp"
	"slices"
	"time"

	"ringside/actions/reading/record"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
	"ringside/backends/watch"
)

// Reading is the result of polling one engine or proxy, as input to ServiceOf.
type Reading[T any] struct {
	Facts T
	Err   error
	At    time.Time // zero if never polled
}

// ServiceOf assembles a service's state from its engines' containers and its proxies' views,
// both keyed by name.
func ServiceOf(s fleet.Service, engines map[string]Reading[record.Holdings], proxies map[string]Reading[*traffic.Facts]) Service {
	out := Service{Service: s, Blue: ColourState{Colour: fleet.Blue}, Green: ColourState{Colour: fleet.Green}}
	for _, e := range s.Locations() {
		r := engines[e]
		out.Foreign = r.Facts.Foreign
		out.Mover = cmp.Or(out.Mover, r.Facts.Mover)
		out.Moving = out.Mover != nil
		out.History = record.Merge(out.History, r.Facts.History)
		for _, c := range []*ColourState{&out.Blue, &out.Green} {
			p := EngineColour{Engine: e, Known: !r.At.IsZero(), At: r.At, Err: r.Err, Headless: s.Headless(), OfMachines: s.Machines != nil}
			p.chooseContainers(s, c.Colour, r.Facts)
			p.chooseGroup(c.Colour, r.Facts)
			p.findRecord(c.Colour, r.Facts.History)
			p.findUnadopted(s, c.Colour, r.Facts)
			if slices.Contains(s.LocationsOf(c.Colour), e) {
				c.Engines = append(c.Engines, p)
			} else if p.Container != nil && p.Container.State == docker.Running {
				c.Strays = append(c.Strays, p)
			}
		}
	}

	for _, t := range s.Traffic {
		r := proxies[t.Name]
		p := ProxyState{Name: t.Name, Kind: t.Kind(), Err: r.Err, At: r.At, Rates: r.Facts}
		if r.Facts != nil {
			p.View = r.Facts.View
		}
		out.Proxies = append(out.Proxies, p)
	}

	for _, c := range []*ColourState{&out.Blue, &out.Green} {
		c.sumTraffic(out.Proxies)
		c.markBehind(out.Proxies)
		if s.Headless() { // nothing of its idle colour runs, so a prune takes all of it
			c.Recall()
		}
	}
	out.MarkFailures()
	out.Live, out.Why = Live(out.Proxies)
	if s.Headless() {
		out.Live, out.Why = out.findWorkingColour()
	}
	if s.InPlace {
		out.readInPlace(engines[s.Engines[0]])
	}
	return out
}

// chooseContainers picks the containers of a colour.
func (p *EngineColour) chooseContainers(s fleet.Service, c fleet.Colour, has record.Holdings) {
	var found []*docker.Container
	for _, x := range has.Containers {
		if x.Labels[fleet.LabelService] == s.Name && x.Labels[fleet.LabelColour] == string(c) {
			found = append(found, x)
		}
	}

	// A deploy creates its containers before its jobs run. Until it starts them, the stopped release is still the way back.
	kept := has.History.KeptIn(c)
	isOnlyPrepared := func(x *docker.Container) bool {
		isKept := kept != nil && kept.Run == x.Labels[fleet.LabelRun]
		return s.StopOld && !s.InPlace && x.State == docker.Created && !isKept
	}

	slices.SortStableFunc(found, func(a, b *docker.Container) int {
		if ra, rb := a.State == docker.Running, b.State == docker.Running; ra != rb {
			if ra {
				return -1
			}
			return 1
		}
		if isOnlyPrepared(a) != isOnlyPrepared(b) {
			if isOnlyPrepared(a) {
				return 1
			}
			return -1
		}
		if record.Adopted(a) != record.Adopted(b) { // a stray "docker compose up" makes no release the newest
			return cmp.Compare(b.Labels[fleet.LabelRun], a.Labels[fleet.LabelRun])
		}
		if a.Labels[fleet.LabelRun] == b.Labels[fleet.LabelRun] && a.Labels[fleet.LabelReplica] != b.Labels[fleet.LabelReplica] {
			return cmp.Compare(NumberOf(a), NumberOf(b))
		}
		return b.Created.Compare(a.Created)
	})

	for i, x := range found {
		switch {
		case i == 0:
			p.Container = x
		case x.Labels[fleet.LabelRun] == p.Container.Labels[fleet.LabelRun] && NumberOf(x) != NumberOf(p.Container):
			p.More = append(p.More, x)
		default:
			p.Others = append(p.Others, x)
		}
	}
	p.Roles = slices.DeleteFunc(RolesOf(s.Name, has.Containers), func(r Role) bool { return r.Colour() != c })
}

// sumTraffic sums the proxies' sessions and rates for the colour. While one cannot be read, both are unknown.
func (c *ColourState) sumTraffic(proxies []ProxyState) {
	if slices.ContainsFunc(proxies, func(p ProxyState) bool { return p.Err != nil }) {
		c.Sessions = -1
		return
	}

	for _, p := range proxies {
		if p.View == nil || p.View.Side(c.Colour).Sessions < 0 {
			c.Sessions = -1
		} else if c.Sessions >= 0 {
			c.Sessions += p.View.Side(c.Colour).Sessions
		}

		if p.Rates != nil && p.Rates.Rate(c.Colour).Known {
			r := p.Rates.Rate(c.Colour)
			c.Rate.Known = true
			c.Rate.Requests += r.Requests
			c.Rate.Errors += r.Errors
		}
	}
}

// readInPlace adds the project's other parts. With its own proxy, the live colour is that of the web container.
func (s *Service) readInPlace(engine Reading[record.Holdings]) {
	s.Members = engine.Facts.Project

	switch {
	case s.OwnProxy.Part == "":
	case engine.Err != nil:
		s.Why = s.Engines[0] + " does not answer"
	case engine.At.IsZero():
		s.Why = s.Engines[0] + " has not been polled yet"
	case s.Green.Empty(), len(s.Blue.Serving()) > 0:
		s.Live = fleet.Blue
	default:
		s.Live = fleet.Green
	}
}

// Services returns the state of every service in the fleet.
func Services(f *fleet.Fleet, s *watch.State) []Service { return new(Memo).Services(f, s) }

// Memo caches each engine's service containers until the engine's facts change. The
// zero value is ready to use.
type Memo struct {
	gathered map[holder]record.Holdings
}

// holder is a service on one reading of an engine.
type holder struct {
	facts   *docker.Facts
	service string
}

// Services is like the package-level Services, but uses the cache.
func (m *Memo) Services(f *fleet.Fleet, s *watch.State) []Service {
	if len(f.Services) == 0 {
		return nil
	}

	next := map[holder]record.Holdings{}
	out := make([]Service, 0, len(f.Services))
	for _, svc := range f.Services {
		engines := map[string]Reading[record.Holdings]{}
		for _, name := range svc.Engines {
			facts, entry := docker.Latest(s, name)
			r := Reading[record.Holdings]{Err: entry.Err, At: entry.At}
			if facts != nil {
				key := holder{facts, svc.Name}
				holdings, isCached := m.gathered[key]
				if !isCached {
					holdings = record.Gather(svc.Name, facts.Containers, facts.Records)
				}
				next[key] = holdings
				r.Facts = holdings
			}
			engines[name] = r
		}

		if svc.Machines != nil {
			engines[svc.Machines.Cloud] = readCloud(svc, s)
		}
		proxies := map[string]Reading[*traffic.Facts]{}
		for _, t := range svc.Traffic {
			if facts, entry := traffic.Latest(s, svc.Name, t.Name); entry.Heard {
				proxies[t.Name] = Reading[*traffic.Facts]{Facts: facts, Err: entry.Err, At: entry.At}
			}
		}
		state := ServiceOf(svc, engines, proxies)
		state.FindStoppedParts(engines)
		state.NotePrices(f)
		state.ClockAhead = findClockAhead(s, svc)
		out = append(out, state)
	}
	m.gathered = next
	return out
}

// findClockAhead goes by the first engine, by name, that answers.
func findClockAhead(s *watch.State, svc fleet.Service) time.Duration {
	for _, name := range slices.Sorted(slices.Values(svc.Engines)) {
		if facts, entry := docker.Latest(s, name); facts != nil && entry.Err == nil {
			return facts.ClockAhead
		}
	}
	return 0
}
