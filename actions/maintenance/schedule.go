package maintenance

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/planning/impact"
	"ringside/actions/planning/livestate"
	"ringside/actions/planning/peers/waves"
	"ringside/actions/planning/unreverted"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/identity"
	"ringside/actions/reading/vms"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/swift"
)

// reasons says of some hosts why they cannot go down.
type reasons map[string]string

// String names the hosts, with the reason of the first.
func (why reasons) String() string {
	hosts := slices.Sorted(maps.Keys(why))
	if len(hosts) == 1 {
		return hosts[0] + ": " + why[hosts[0]]
	}
	return fmt.Sprintf("%s (%s: %s)", fleet.Fold(hosts), hosts[0], why[hosts[0]])
}

// others is what colleagues and other runs are doing.
type others struct {
	held reasons // hosts of the run that are on somebody else's hold
	busy reasons // hosts that another run may take down, or whose service it changes
	down []string
	left []actions.Left // by other runs
}

// others reads the ledger.
func (r *round) others(ctx context.Context) (others, error) {
	o, f := others{held: reasons{}, busy: reasons{}}, r.env.Fleet
	holds, err := r.env.Ledger.Holds(ctx)
	if err != nil {
		return o, fmt.Errorf("cannot read holds: %w", err)
	}
	for _, hold := range holds {
		if r.ours(hold) || !hold.Until.IsZero() && !hold.Until.After(r.env.Now()) {
			continue
		}
		wave := hold.TurnIn() != ""
		for _, h := range f.Hosts {
			if !wave && !r.has(h.Name) {
				continue
			}
			t := h.Target()
			switch {
			case identity.HoldApplies(r.env, hold, t):
				if o.held[h.Name] = fmt.Sprintf("put on hold by %s: %s", hold.By, hold.Why); wave {
					o.down = append(o.down, h.Name)
				}
			case hold.Account == "" && slices.Contains(enginesOn(f, h.Name), engineOf(hold.Target)), hold.On != nil && hold.On.Meet(identity.KeysOf(r.env, t)),
				identity.HoldsServiceOn(r.env, hold, h.Name):
				o.held[h.Name] = fmt.Sprintf("it runs %s, put on hold by %s: %s", hold.Target, hold.By, hold.Why)
			}
		}
	}
	locks, err := r.env.Ledger.Locks(ctx)
	if _, alone := err.(*actions.AloneError); err != nil && !alone {
		return o, fmt.Errorf("cannot read locks: %w", err)
	}
	for _, l := range locks {
		if l.Run == r.ID {
			continue
		}
		why := fmt.Sprintf("run %s is running there: %s", l.Run, l.Title)
		for _, h := range f.Hosts {
			if identity.LockApplies(r.env, l, h.Target()) {
				o.busy[h.Name], o.down = why, append(o.down, h.Name)
			}
		}
		for _, s := range f.Services {
			if identity.LockApplies(r.env, l, s.Target()) {
				for _, h := range livestate.HostsOf(f, s) {
					o.busy[h] = why
				}
			}
		}
	}

	// This run's own record may be large, and matters only if there is a host that it could have put back.
	if o.left, err = r.readLeftDrained(ctx, r.ID); len(o.left) > 0 {
		o.left, err = r.readLeftDrained(ctx, "")
	}
	return o, err
}

func (r *round) readLeftDrained(ctx context.Context, exceptRun string) ([]actions.Left, error) {
	runs, err := r.env.Ledger.Runs(ctx, actions.RunQuery{Lasting: true, Except: exceptRun})
	if err != nil {
		return nil, fmt.Errorf("cannot read what earlier runs left unfinished: %w", err)
	}
	return slices.DeleteFunc(actions.LeftByRuns(runs), func(l actions.Left) bool {
		isSeenAsPeer := l.Servers != nil && !l.Depooled // its HAProxy is read before each wave
		return l.Run.ID == r.ID || !l.IsOutOfPool() || isSeenAsPeer
	}), nil
}

// findDrained returns the hosts that other runs have left out of their load balancers.
func (o others) findDrained(now *picture) (hosts []string) {
	world := deployed.Picture{Fleet: now.Fleet, State: now.State, Services: now.Services, Clusters: now.Clusters}
	for _, l := range o.left {
		if unreverted.StillLeft(world, l).IsOutOfPool() {
			hosts = append(hosts, l.Target.Name)
		}
	}
	return hosts
}

func (o others) describeDrained(now *picture) string {
	if hosts := o.findDrained(now); hosts != nil {
		return "; left drained by another run: " + fleet.Fold(hosts)
	}
	return ""
}

func engineOf(t fleet.Target) string {
	switch t.Kind {
	case fleet.KindEngine:
		return t.Name
	case fleet.KindContainer:
		return t.Scope
	}
	return ""
}

// schedule is the waves for some hosts, and why the rest are in none.
type schedule struct {
	waves.Schedule
	input waves.Input
	never reasons // waiting does not help
	later reasons
}

// schedule plans the waves for hosts. Those in down count as down, besides what the reading shows.
// Those in out have been taken out of their load balancers by this run.
func (r *round) schedule(now *picture, o others, hosts, down, out []string, singleFirst bool) schedule {
	s := schedule{never: reasons{}, later: reasons{}}
	in := waves.Input{Down: slices.Concat(down, o.down, o.findDrained(now), r.avoided()), Rule: r.Rule, PerWave: r.PerWave, PerRack: r.PerRack, SingleFirst: singleFirst, Rack: map[string]string{}}
	for _, h := range hosts {
		if why := r.onlyCopy(now, h); why != "" {
			s.never[h] = why
		} else if why := cmp.Or(o.held[h], o.busy[h], r.doubt(now, h)); why != "" {
			s.later[h] = why
		} else {
			in.Hosts, in.Rack[h] = append(in.Hosts, h), r.members[h].Rack
		}
	}
	for _, c := range now.Clusters {
		in.Rings = append(in.Rings, r.ringsOf(c, r.DeadDisks)...)
		in.Groups = append(in.Groups, r.swiftProxies(c, out))
	}
	for i := range now.Services {
		in.Groups = append(in.Groups, r.groupsOf(&now.Services[i], out)...)
	}
	in.Groups = append(in.Groups, r.peerGroups(in.Hosts)...)

	s.input, s.Schedule = in, waves.Plan(in)
	if out == nil { // otherwise the wave has been picked
		s.Waves = r.putBrokenFirst(s.Waves, singleFirst)
	}
	for _, b := range s.Blocked {
		if b.Always && (b.Cause == waves.ByRing || r.alone(now, b)) {
			s.never[b.Host] = b.String() + r.explainUnmatched(now, b)
			delete(s.later, b.Host)
		} else if s.never[b.Host] == "" {
			b.Always = false
			s.later[b.Host] = b.String()
		}
	}
	return s
}

// alone reports whether the group that blocks a host has no other member in the configuration. A
// group lists only those that work, so the planner cannot tell.
func (r *round) alone(now *picture, b waves.Blocked) bool {
	for _, c := range now.Clusters {
		if b.Name == proxiesOf(c.Cluster.Name) {
			return !slices.ContainsFunc(r.proxyHosts(c), func(h string) bool { return h != b.Host })
		}
	}
	for _, s := range now.Services {
		switch b.Name {
		case serviceName(s.Name):
			return !slices.ContainsFunc(s.EnginesOf(s.Live), func(e string) bool { return r.placeOf(e) != b.Host })
		case balancersOf(s.Name):
			return !slices.ContainsFunc(s.Traffic, func(t fleet.Traffic) bool { return t.SSH != b.Host })
		}
	}
	return false
}

// explainUnmatched says why another address in the pool that blocks a host does not count.
func (r *round) explainUnmatched(now *picture, b waves.Blocked) string {
	for _, c := range now.Clusters {
		for _, p := range c.Proxies {
			if b.Name == proxiesOf(c.Cluster.Name) && r.hostAt(p.Address) == "" {
				return "; " + p.Address + " may be a load balancer: if it is a proxy, add this address to its host's ip:"
			}
		}
	}
	return ""
}

func proxiesOf(cluster string) string   { return "the proxy pool of " + cluster }
func serviceName(service string) string { return "service " + service }
func balancersOf(service string) string { return "the proxy pool of service " + service }

// placeOf returns an engine's host, or a name that is no host's.
func (r *round) placeOf(engine string) string {
	e, _ := r.env.Fleet.Engine(engine)
	return cmp.Or(e.Host, "engine "+engine)
}

// onlyCopy returns what runs on the host and nowhere else, apart from services and Swift.
func (r *round) onlyCopy(now *picture, host string) string {
	for _, l := range r.lossOf(now, host) {
		if l.ID == "sandboxes/down" || l.ID == "instances/running" {
			return l.Text
		}
	}
	return ""
}

// lossOf returns what goes down with a host, apart from services and Swift.
func (r *round) lossOf(now *picture, host string) []impact.Loss {
	f := *r.env.Fleet
	mayHaveGuests := func(c fleet.Cloud) bool { return c.Host == host || vms.PlacementOf(now.State, c.Name).Nodes != nil }
	if enginesOn(&f, host) == nil && !slices.ContainsFunc(fleet.Clouds.Of(&f), mayHaveGuests) {
		return nil
	}
	f.Clusters, f.Services = nil, nil
	return impact.HostLoss(&f, now.State, []string{host}, now.ended)
}

// doubt returns what cannot be seen, but must be known before the host goes down.
func (r *round) doubt(now *picture, host string) string {
	for _, c := range now.Clusters {
		if why := r.unreadRings(c); why != "" {
			return why
		}
		for _, n := range c.NodesOf(host) {
			// It counts as down, so the rule would let it go, but it may only be out of our reach.
			if n.State != swift.Up || slices.ContainsFunc(n.Devices, func(d *swift.DeviceView) bool { return d.State == swift.NotKnown }) {
				return "its storage node does not report its disks"
			}
		}
	}
	for _, l := range r.lossOf(now, host) {
		if l.ID == "containers/unread" || l.ID == "instances/unread" {
			return l.Text
		}
	}
	for i := range now.Services {
		s := &now.Services[i]
		if !slices.Contains(livestate.HostsOf(r.env.Fleet, s.Service), host) {
			continue
		}
		for _, p := range s.Proxies {
			if p.View == nil {
				return fmt.Sprintf("proxy %s of service %s does not answer", p.Name, s.Name)
			}
		}
		switch {
		case s.Live == "":
			return fmt.Sprintf("the live colour of service %s is unknown: %s", s.Name, s.Why)
		case s.Share().Percent > 0:
			return fmt.Sprintf("service %s has a canary release", s.Name)
		case !s.Settled() && slices.ContainsFunc(s.Traffic, func(t fleet.Traffic) bool { return t.SSH == host }):
			return fmt.Sprintf("after a restart, a proxy of service %s would send users to the other colour", s.Name)
		}
	}
	return ""
}

// unreadRings returns why the partitions of a cluster cannot be judged, or "".
func (r *round) unreadRings(c *swift.Overview) string {
	if c.Rings == nil || c.RingsErr != nil {
		return "cannot read the rings of " + c.Cluster.Name
	}
	for _, b := range c.Rings.Broken {
		if strings.HasSuffix(b.Name, ".ring.gz") {
			return fmt.Sprintf("cannot read %s of %s", b.Name, c.Cluster.Name)
		}
	}
	if r.Rule != waves.OneReplica && slices.ContainsFunc(c.Policies, func(p *swift.PolicyView) bool { return p.Ring.Assumed && p.Ring.Name != "object" }) {
		return "without the swift.conf of " + c.Cluster.Name + ", the quorum of its policies is unknown"
	}
	return ""
}

// proxyHosts returns the host of each of a cluster's proxies that has one.
func (r *round) proxyHosts(c *swift.Overview) (hosts []string) {
	for _, p := range c.Proxies {
		if host := r.hostAt(p.Address); host != "" {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// swiftProxies returns the proxies that are really in the pool. An address that matches no host is no
// spare: it may be the load balancer in front of the others.
func (r *round) swiftProxies(c *swift.Overview, out []string) waves.Group {
	g := waves.Group{Name: proxiesOf(c.Cluster.Name), Keep: 1}
	for _, p := range c.Proxies {
		host := r.hostAt(p.Address)
		if inPool := (p.State == swift.Up && !p.Disabled) || slices.Contains(out, host); inPool && host != "" {
			g.Hosts = append(g.Hosts, host)
		}
	}

	// The only listed address may be a floating one, which one of the proxies has for now.
	if g.Hosts != nil && len(r.env.Fleet.Clusters) == 1 {
		for _, m := range r.Hosts {
			if m.UnlistedProxy {
				g.Hosts = append(g.Hosts, m.Name)
			}
		}
	}
	return g
}

// groupsOf returns the live copies of a service that its proxies use, and those proxies.
func (r *round) groupsOf(s *deployed.Service, out []string) []waves.Group {
	if s.Live == "" {
		return nil // see doubt
	}
	copies, proxies := waves.Group{Name: serviceName(s.Name), Keep: 1}, waves.Group{Name: balancersOf(s.Name), Keep: 1}
	for _, e := range s.Colour(s.Live).Serving() {
		if r.inPools(s, e) || slices.Contains(out, r.placeOf(e)) {
			copies.Hosts = append(copies.Hosts, r.placeOf(e))
		}
	}
	var pairs []waves.Group
	for _, t := range s.Traffic {
		proxies.Hosts = append(proxies.Hosts, cmp.Or(t.SSH, "this machine"))
		for _, h := range copies.Hosts {
			if t.SSH != "" && t.SSH != h { // a proxy that restarts forgets which servers were taken out
				pairs = append(pairs, waves.Group{Name: fmt.Sprintf("proxy %s of service %s", t.Name, s.Name), Hosts: []string{t.SSH, h}, Keep: 1})
			}
		}
	}
	return append(pairs, copies, proxies)
}

// down names what is down in Swift, for a run that waits.
func (now *picture) down() string {
	var out []string
	for _, c := range now.Clusters {
		for _, n := range c.Nodes {
			if n.State != swift.Up || len(n.Dead()) > 0 {
				out = append(out, n.Label())
				continue
			}
			for _, d := range n.Devices {
				if d.State != swift.DeviceOK || d.Data == swift.Down {
					out = append(out, d.Label())
				}
			}
		}
	}
	if out == nil {
		return now.describeRebalances()
	}
	return "; down: " + human.Few(out, 4) + now.describeRebalances()
}
