package health

import (
	"context"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/backends/base/safe"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

// dependents is one reading of the clusters, services and endpoints around a wave.
type dependents struct {
	fleet     *fleet.Fleet
	hostAt    map[string]string
	clusters  []*swift.Overview
	services  []deployed.Service
	clouds    *watch.State // nil if they were not read
	endpoints []endpoint.Target
	reports   []*endpoint.Report // nil for one that could not be probed
}

const probeLimit = 15 * time.Second

// readDependents leaves out what the plan's own steps prove: a swap probes its service and endpoints,
// and maintenance waits for Swift and services, while the host is out of their pools.
func (c Comparer) readDependents(ctx context.Context, env *actions.Env, p *actions.Plan, watches []*placeWatch) *dependents {
	d := &dependents{fleet: env.Fleet.WithEnginesPlaced(), hostAt: env.Fleet.Addresses()}
	var targets []fleet.Target
	for _, w := range watches {
		switch w.want.place.Kind {
		case fleet.KindHost:
			targets = append(targets, w.want.place)
		case fleet.KindEngine:
			targets = append(targets, actions.TargetsOf(w.want.effects, func(e actions.Effect) bool { return e.Target.Kind == fleet.KindContainer })...)
		}
	}

	d.endpoints = slices.DeleteFunc(endpoint.Of(env.Fleet), func(e endpoint.Target) bool {
		return !slices.ContainsFunc(watches, func(w *placeWatch) bool { return d.mayServe(w.want, e) && !w.want.before.isDeniedBy(e) })
	})
	d.reports = make([]*endpoint.Report, len(d.endpoints))
	var wg safe.Group
	defer wg.Wait()
	for i, e := range d.endpoints {
		wg.Go("probe "+e.Name, func() {
			ctx, cancel := context.WithTimeout(ctx, probeLimit)
			defer cancel()
			e.Skip = func(_ netip.AddrPort, p endpoint.Protocol) bool { return p != endpoint.HTTP1 }
			d.reports[i], _ = endpoint.Probe(ctx, e) // addEndpoints reports a missing one
		})
	}

	if c.ReadGuests != nil && len(fleet.Clouds.Of(env.Fleet)) > 0 {
		wg.Go("read the guests", func() { d.clouds = c.ReadGuests(ctx, targets) })
	}

	configured := len(env.Fleet.Clusters)+len(env.Fleet.Services) > 0
	readable := c.ReadWorkloads != nil && targets != nil
	if configured && readable && !p.TakesTurns() {
		d.takeFrom(c.ReadWorkloads(ctx, targets))
	}
	return d
}

func (d *dependents) takeFrom(state *watch.State) {
	d.services = deployed.Services(d.fleet, state)
	d.clusters = swift.LatestOfAll(d.fleet, state, time.Now())
}

// hostOf returns the host of a place, or "".
func (d *dependents) hostOf(place fleet.Target) string {
	if place.Kind == fleet.KindHost {
		return place.Name
	}
	e, _ := d.fleet.Engine(place.Name)
	return e.Host
}

func (d *dependents) runsEngine(place fleet.Target, engine string) bool {
	if place.Kind == fleet.KindEngine {
		return engine == place.Name
	}
	e, _ := d.fleet.Engine(engine)
	return place.Kind == fleet.KindHost && e.Host == place.Name
}

func (d *dependents) runsService(place fleet.Target, s fleet.Service) bool {
	return slices.ContainsFunc(s.Engines, func(e string) bool { return d.runsEngine(place, e) }) ||
		slices.ContainsFunc(s.Traffic, func(proxy fleet.Traffic) bool { return place.Kind == fleet.KindHost && proxy.SSH == place.Name })
}

// mayServe reports whether an endpoint may depend on a place. One that names no service may depend on
// anything in its environment and site.
func (d *dependents) mayServe(want *expectation, e endpoint.Target) bool {
	if service, named := d.fleet.Service(e.Service); named || want.place.Kind == fleet.KindService {
		return d.runsService(want.place, service) || want.startsWhole(service.Name)
	}

	where := want.place
	if spec, isEngine := d.fleet.Engine(where.Name); isEngine && where.Kind == fleet.KindEngine {
		where = spec.Target()
	}
	return e.Environment == where.Environment && (e.Site == "" || e.Site == where.Site)
}

func (d *dependents) addTo(s *snapshot, want *expectation) {
	if want.place.Kind == fleet.KindHost {
		d.addSwift(s, want.place.Name)
		d.addGuests(s, &want.before, want.place.Name)
	}
	d.addServices(s, want.place)
	d.addEndpoints(s, want)
}

func (d *dependents) addSwift(s *snapshot, host string) {
	for _, c := range d.clusters {
		if c.Rings == nil {
			s.Unknown = append(s.Unknown, "Swift, since the rings of "+c.Cluster.Name+" cannot be read")
		}

		for _, n := range c.NodesOf(host) {
			node := component{Kind: kindSwift, Name: "node " + n.Name}
			s.addAnswer(kindSwift, node.Name, n.State == swift.Up, "does not answer")
			addPart := func(name string, ok bool, otherwise string) {
				part := component{Kind: kindSwift, Name: name, Symptom: otherwise, AtBoot: true, Needs: []string{node.key()}}
				if !ok {
					part.State = missing
				}
				s.add(part)
			}
			addPart("server group of "+n.Name, n.State == swift.Up && len(n.Dead()) == 0, fmt.Sprint("is not whole: ", n.Dead()))
			s.setRequired(kindSwift+" server group of "+n.Name, true)
			for _, disk := range n.Devices {
				addPart("disk "+disk.Label(), disk.State == swift.DeviceOK, fmt.Sprint("is ", disk.State))
			}
		}

		for _, p := range c.Proxies {
			if d.hostAt[(&url.URL{Host: p.Address}).Hostname()] == host {
				s.addAnswer(kindSwift, "proxy "+p.Address, p.State == swift.Up, "is not up: "+p.Why)
			}
		}
	}
}

func (d *dependents) addServices(s *snapshot, place fleet.Target) {
	for _, service := range d.services {
		if !d.runsService(place, service.Service) {
			continue
		}

		for i, p := range service.Proxies {
			if place.Kind == fleet.KindHost && service.Traffic[i].SSH == place.Name {
				s.addAnswer(kindService, service.Name+" at proxy "+p.Name, p.View != nil, "does not answer")
			}
		}
		if service.Live == "" {
			continue
		}

		live := service.Colour(service.Live)
		for _, engine := range service.Engines { // the others too, which may use a database here
			s.addAnswer(kindService, service.Name+" on "+engine, slices.Contains(live.Serving(), engine), "has no healthy live copy")

			hasCopy := slices.ContainsFunc(live.Engines, func(e deployed.EngineColour) bool { return e.Engine == engine && e.Container != nil })
			s.setRequired(kindService+" "+service.Name+" on "+engine, hasCopy && d.runsEngine(place, engine))
		}
	}
}

// addEndpoints judges each as a whole, and at the place's own addresses.
func (d *dependents) addEndpoints(s *snapshot, want *expectation) {
	for _, part := range want.before.Components {
		if part.Kind == kindEndpoint && part.State == unread {
			s.add(part)
			s.markRead(kindEndpoint)
		}
	}

	for i, e := range d.endpoints {
		report := d.reports[i]
		if !d.mayServe(want, e) || want.before.isDeniedBy(e) {
			continue
		}
		if report == nil {
			s.addAnswer(kindEndpoint, e.Name, false, "cannot be probed")
			continue
		}

		whole := component{Kind: kindEndpoint, Name: e.Name, State: missing, Symptom: "has no address"}
		for _, address := range report.Addresses {
			part := endpointComponent(address.Legs[0])
			if host := d.hostAt[address.At.Addr().String()]; host != "" && host == d.hostOf(want.place) {
				part.Name = e.Name + " at " + address.At.String()
				part.Needs = []string{whole.key()}
				s.add(part)
			}
			if whole.State != works || part.WorksFully {
				whole.setState(part.State, part.Symptom)
				whole.WorksFully = part.WorksFully
				whole.Answer = part.Answer
			}
		}
		s.add(whole)
		s.markRead(kindEndpoint)
	}
}

func endpointComponent(leg endpoint.Leg) component {
	part := component{Kind: kindEndpoint, Symptom: fmt.Sprint("answers ", leg.Status), Answer: sitecheck.Response{Status: leg.Status}}
	switch {
	case leg.Status == 0:
		part.setState(missing, "does not answer: "+leg.Why)
	case sitecheck.Serving.Fails(part.Answer, nil):
		part.State = missing
	case leg.EndsBadly:
		part.setState(missing, leg.Why)
	default:
		part.WorksFully = part.Answer.IsSuccess()
	}
	return part
}

// setAsideDenials keeps the endpoints that deny requests from being asked again.
func (s *snapshot) setAsideDenials() {
	for _, part := range s.filter(func(part component) bool { return part.Kind == kindEndpoint && part.Answer.IsDenial() }) {
		part.State = unread
		s.add(part)
		s.Unknown = append(s.Unknown, part.key()+": it only "+part.Symptom)
	}
}

func (s *snapshot) isDeniedBy(e endpoint.Target) bool {
	return s.Components[kindEndpoint+" "+e.Name].State == unread
}
