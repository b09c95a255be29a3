package unreverted

import (
	"net/url"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/liveness"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/swift"
	"ringside/backends/traffic"
)

// sighting is what the readings say of one thing.
type sighting int

const (
	notSeen sighting = iota
	seenWell
	seenHarmed
)

func sightingOf(isWell bool) sighting {
	if isWell {
		return seenWell
	}
	return seenHarmed
}

// StillLeft returns what stands of a leftover. A restart usually ends by itself, so "down" needs a
// reading that shows it. Anything else stands until one shows it mended.
func StillLeft(w deployed.Picture, l actions.Left) actions.Left {
	l.Down = l.Down && seeRunning(w, l.Target) == seenHarmed
	l.Depooled = l.Depooled && !l.NeedsProof
	if l.Drained {
		pooled := seePooled(w, l)
		if l.Servers != nil && pooled != seenHarmed {
			pooled = seeServers(w, l)
		}
		l.Drained = pooled == seenHarmed || (pooled == notSeen && !l.NeedsProof)
	}

	l.Broken = slices.DeleteFunc(slices.Clone(l.Broken), func(thing string) bool { return seeBroken(w, l, thing) == seenWell })
	return l
}

// showsBroken reports whether a reading confirms that something which the run broke does not run, or
// whether that was a site, which only a run asks.
func showsBroken(w deployed.Picture, l actions.Left) bool {
	return slices.ContainsFunc(l.Broken, func(thing string) bool {
		isUnchallenged := l.Run.IsMarkedLasting() && !l.NeedsProof
		return (isSeenByUsers(thing) && isUnchallenged) || seeBroken(w, l, thing) == seenHarmed
	})
}

// isSeenByUsers reports whether a lost thing is a site, one of its pages, or its visitors' requests.
func isSeenByUsers(thing string) bool {
	kind, _, _ := strings.Cut(thing, " ")
	return kind == "site" || kind == "page" || kind == "traffic"
}

// showsStoppedByRun reports whether a container last stopped during the run.
func showsStoppedByRun(w deployed.Picture, l actions.Left) bool {
	const clockDoubt = 10 * time.Second
	end := l.Run.Ended
	for _, s := range l.Run.Steps {
		if s.Started.After(end) {
			end = s.Started
		}
	}

	c, _ := findContainer(w, l.Target)
	return c != nil && c.Finished.After(l.Run.Created.Add(-clockDoubt)) && c.Finished.Before(end.Add(clockDoubt))
}

func findContainer(w deployed.Picture, t fleet.Target) (_ *docker.Container, isRead bool) {
	facts, _ := docker.Latest(w.State, t.Scope)
	if facts == nil || t.Kind != fleet.KindContainer {
		return nil, false
	}
	return sharing.Of(facts).Named(t.Name), true
}

func findHost(w deployed.Picture, name string) (_ *survey.Facts, readAt time.Time) {
	facts, entry := survey.Latest(w.State, name)
	return facts, entry.At
}

func seeRunning(w deployed.Picture, t fleet.Target) sighting {
	switch t.Kind {
	case fleet.KindHost:
		power, _ := bmcstate.Latest(w.State, t.Name)
		if (power != nil && power.Power == bmcstate.Off) || liveness.LifeOf(w.Fleet, w.State, nil, t.Name).Silent != nil {
			return seenHarmed
		}
	case fleet.KindContainer:
		if c, isRead := findContainer(w, t); isRead {
			return sightingOf(c != nil && c.State == docker.Running)
		}
	case fleet.KindUnit:
		if facts, _ := findHost(w, t.Scope); facts != nil {
			for _, u := range facts.AllUnits() {
				if u.Name == t.Name {
					return sightingOf(u.Life() != 0)
				}
			}
		}
	}
	return notSeen
}

// seeBroken looks for something that a run broke, by the name that package health gave it.
func seeBroken(w deployed.Picture, l actions.Left, thing string) sighting {
	kind, name, _ := strings.Cut(thing, " ")
	if kind == "container" && l.Target.Kind == fleet.KindContainer {
		if c, _ := findContainer(w, fleet.Target{Kind: fleet.KindContainer, Scope: l.Target.Scope, Name: name}); c != nil {
			return sightingOf(c.State == docker.Running && c.Health != docker.Unhealthy)
		}
	}

	server, isServer := parseServer(thing)
	if isServer && seeServer(w, server, l.Run.Ended) == seenWell { // while it is out, its pool serves the users
		return seenWell
	}

	facts, readAt := findHost(w, l.Target.Name)
	if l.Target.Kind != fleet.KindHost || facts == nil || readAt.Before(l.Run.Ended) {
		return notSeen
	}

	switch kind {
	case "unit":
		return seeRunning(w, fleet.Target{Kind: fleet.KindUnit, Scope: l.Target.Name, Name: name})
	case "port": // one that is gone may have been closed on purpose
		if slices.ContainsFunc(facts.LastingPorts(), func(p survey.Port) bool { return p.String() == name && !p.Local }) {
			return seenWell
		}
	case "container":
		for _, c := range facts.Containers.Items {
			if c.Name == name {
				return sightingOf(c.Lasts())
			}
		}
	}
	return notSeen
}

// parseServer reads a lost thing such as "server shop/web1 on lb".
func parseServer(thing string) (_ actions.DrainedServer, isServer bool) {
	words := strings.Fields(thing)
	if len(words) != 4 || words[0] != "server" {
		return actions.DrainedServer{}, false
	}
	return actions.DrainedServer{Name: words[1], Front: words[3]}, true
}

// ListBalancers returns the hosts of the HAProxies whose readings StillLeft needs.
func ListBalancers(f *fleet.Fleet, l actions.Left) (hosts []string) {
	hosts = listColleaguesBalancers(f, l)
	for _, s := range l.Servers {
		hosts = append(hosts, s.Front)
	}
	for _, thing := range l.Broken {
		if s, isServer := parseServer(thing); isServer {
			hosts = append(hosts, s.Front)
		}
	}
	return hosts
}

// listColleaguesBalancers returns where another account's ended run may have drained a host. Its post names no servers.
func listColleaguesBalancers(f *fleet.Fleet, l actions.Left) (hosts []string) {
	isColleaguesEndedRun := l.Run != nil && l.Run.IsPoolChange && !l.Run.Alive
	if !isColleaguesEndedRun || !l.Drained {
		return nil
	}

	for _, h := range f.Hosts {
		if h.Drain && fleet.SameEnvironment(h.Environment, l.Target.Environment) {
			hosts = append(hosts, h.Name)
		}
	}
	return hosts
}

// seeInBalancer looks at a host's servers in one HAProxy. Any server without a known host may be its own.
func seeInBalancer(w deployed.Picture, balancer, host string, hostAt map[string]string, since time.Time) sighting {
	facts, readAt := findHost(w, balancer)
	if facts == nil || facts.Pools == nil || readAt.Before(since) {
		return notSeen
	}

	for _, s := range facts.Pools {
		owner := hostAt[s.Address]
		isOut, mayBeOut := owner == host && !s.IsUp(), owner == "" && s.TakenOut != nil
		if isOut || mayBeOut {
			return notSeen
		}
	}
	return seenWell
}

// seeServers looks at the servers that a run has drained.
func seeServers(w deployed.Picture, l actions.Left) sighting {
	seen := seenWell
	for _, drained := range l.Servers {
		switch seeServer(w, drained, l.Run.Ended) {
		case seenHarmed:
			return seenHarmed
		case notSeen:
			seen = notSeen
		}
	}
	return seen
}

// seeServer tells whether a server is in its pool. HAProxy lists one that fails its check only as down.
func seeServer(w deployed.Picture, server actions.DrainedServer, since time.Time) sighting {
	facts, readAt := findHost(w, server.Front)
	if facts == nil || facts.Pools == nil || readAt.Before(since) {
		return notSeen
	}

	for _, s := range facts.Pools {
		switch {
		case s.String() != server.Name, s.IsUp():
		case s.IsDown():
			return notSeen
		default:
			return seenHarmed
		}
	}
	return seenWell
}

// seePooled looks at the proxies of the services on a host, and at its Swift proxies. Any server that is
// taken out may be the host's.
func seePooled(w deployed.Picture, l actions.Left) sighting {
	var seen []sighting
	host := l.Target.Name
	placed := w.Fleet.WithEnginesPlaced()
	isOnHost := func(engine string) bool { e, _ := placed.Engine(engine); return e.Host == host }
	isOut := func(s traffic.Server) bool { return s.State == traffic.Off }

	for _, s := range w.Services {
		if !slices.ContainsFunc(s.Engines, isOnHost) {
			continue
		}
		for _, p := range s.Proxies {
			if p.View == nil || s.Live == "" {
				seen = append(seen, notSeen)
			} else {
				seen = append(seen, sightingOf(!slices.ContainsFunc(p.View.Side(s.Live).Servers, isOut)))
			}
		}
	}

	hostAt := w.Fleet.Addresses()
	for _, balancer := range listColleaguesBalancers(w.Fleet, l) {
		seen = append(seen, seeInBalancer(w, balancer, host, hostAt, l.Run.Created)) // a colleague's run dates from its last post
	}
	for _, c := range w.Clusters {
		for _, p := range c.Proxies {
			if hostAt[(&url.URL{Host: p.Address}).Hostname()] == host && (p.Disabled || p.State == swift.Up) {
				seen = append(seen, sightingOf(!p.Disabled))
			}
		}
	}

	switch {
	case slices.Contains(seen, seenHarmed):
		return seenHarmed
	case seen == nil, slices.Contains(seen, notSeen):
		return notSeen
	}
	return seenWell
}
