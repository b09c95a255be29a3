package health

import (
	"cmp"
	"context"
	"net/http"
	"net/netip"
	"slices"

	"ringside/actions"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/webserver"
)

// sharedSite is something that users get from a host and from its peers alike.
type sharedSite struct {
	name  string
	works func(context.Context) bool
}

// WatchSharedSites notes what users get through a host's proxies and endpoints. Call findFailing once the
// host is out of its pools: it names a site that has stopped working, or returns "".
func (c Comparer) WatchSharedSites(ctx context.Context, env *actions.Env, host fleet.Target) (findFailing func(context.Context) string) {
	c.Memory = cmp.Or(c.Memory, &Memory{})
	sites := findSharedEndpoints(env.Fleet, host)
	if c.Shells != nil {
		p := &actions.Plan{} // it has a budget of requests of its own
		sites = append(sites, c.newNeighbourhood(env.Fleet.WithEnginesPlaced(), p, nil).findFrontSites(ctx, p, host)...)
	}
	sites, _ = askSharedSites(ctx, sites)

	pause := cmp.Or(c.LongestSettle, sitecheck.MinInterval)
	return func(ctx context.Context) string {
		const (
			looks         = 2
			failuresInRow = 3
		)

		for range looks {
			failing := sites
			for try := 0; try < failuresInRow && failing != nil; try++ {
				if retry.Sleep(ctx, pause) != nil {
					return ""
				}
				_, failing = askSharedSites(ctx, failing)
			}
			if failing != nil && ctx.Err() == nil {
				return failing[0].name
			}
		}
		return ""
	}
}

func askSharedSites(ctx context.Context, sites []sharedSite) (working, failing []sharedSite) {
	ctx, cancel := context.WithTimeout(ctx, probeLimit)
	defer cancel()
	results := make([]bool, len(sites))
	safe.Each("ask a site", sites, safe.AllAtOnce, func(i int, s sharedSite) { results[i] = s.works(ctx) })

	for i, s := range sites {
		if results[i] {
			working = append(working, s)
		} else {
			failing = append(failing, s)
		}
	}
	return working, failing
}

// findSharedEndpoints passes over the host's own addresses, which a depool may close.
func findSharedEndpoints(f *fleet.Fleet, host fleet.Target) (sites []sharedSite) {
	d := &dependents{fleet: f.WithEnginesPlaced(), hostAt: f.Addresses()}
	for _, e := range endpoint.Of(f) {
		if !d.mayServe(&expectation{place: host}, e) {
			continue
		}

		e.Skip = func(_ netip.AddrPort, p endpoint.Protocol) bool { return p != endpoint.HTTP1 }
		sites = append(sites, sharedSite{kindEndpoint + " " + e.Name, func(ctx context.Context) bool {
			report, _ := endpoint.Probe(ctx, e) // without a report, it does not work
			for _, address := range cmp.Or(report, &endpoint.Report{}).Addresses {
				if d.hostAt[address.At.Addr().String()] != host.Name && endpointComponent(address.Legs[0]).WorksFully {
					return true
				}
			}
			return false
		}})
	}
	return sites
}

func (n *neighbourhood) findFrontSites(ctx context.Context, p *actions.Plan, host fleet.Target) (sites []sharedSite) {
	fronts := slices.DeleteFunc(slices.Clone(n.readUpstreamsAround(ctx, host)), func(client upstreams) bool { return !client.proxies[host.Name] || client.host == host.Name })
	for _, client := range fronts[:min(len(fronts), mostClients)] {
		sites = append(sites, n.findSharedPools(client, host.Name)...)

		place := fleet.Target{Kind: fleet.KindHost, Name: client.host}
		noted := n.noteClient(ctx, p, client.host)
		m := n.findMachine(ctx, place, &noted)
		budget := n.Memory.budgetFor(place, p)
		if m != nil && !n.fleet.NoProbes {
			sites = append(sites, m.listSharedSites(client.host, budget, noted)...)
		}
	}
	return sites
}

// listSharedSites includes the sites that failed or varied when they were noted. That is how a broken peer
// looks that is still in the pool, and then the host may be the last that works.
func (m *machine) listSharedSites(front string, budget *requestBudget, noted snapshot) (sites []sharedSite) {
	for _, site := range m.sites[:min(len(m.sites), mostSites)] {
		key := kindSite + " " + site.String()
		was, isSteady := noted.Components[key]
		if _, latest := budget.recallDenials(site); !isSteady && latest.IsFromCatchAll(site, m.sites) {
			continue
		}

		// The broken peer may have given all the refusals that were noted.
		if !isSteady || was.Answer.Status >= http.StatusBadRequest {
			sites = append(sites, sharedSite{key + " on " + front, func(ctx context.Context) bool { return m.servesSomeRequests(ctx, budget, site) }})
		}
		if !isSteady || was.Answer.IsDenial() {
			continue
		}
		sites = append(sites, sharedSite{key + " on " + front, func(ctx context.Context) bool {
			visitor := m.newVisitor(budget, func(sitecheck.Site) bool { return was.AskedInside })
			return sitecheck.Compare(was.Answer, budget.ask(ctx, visitor, site), sitecheck.Unchanged) == ""
		}})
	}
	return sites
}

// servesSomeRequests asks until one of the servers behind a site answers well.
func (m *machine) servesSomeRequests(ctx context.Context, budget *requestBudget, site sitecheck.Site) bool {
	const tries = 6
	isInside := !m.isOwnAddress(ctx, site.Bind)
	for range tries {
		denialsLeft, latest := budget.recallDenials(site)
		risksBan := denialsLeft <= spareDenials && (latest.IsDenial() || latest.Status == 0)
		if risksBan || latest.Status == http.StatusUnauthorized {
			return false
		}

		answer := budget.ask(ctx, m.newVisitor(budget, func(sitecheck.Site) bool { return isInside }), site)
		if answer.IsSuccess() || answer.IsRateLimited() {
			return true
		}
		isInside = isInside || answer.DialErr != nil
	}
	return false
}

// findSharedPools covers what does not speak HTTP. A pool fails if it is seen to have no server left.
func (n *neighbourhood) findSharedPools(client upstreams, host string) (sites []sharedSite) {
	for _, pool := range client.front.Pools {
		hosts := n.hostsAmong([]webserver.Pool{pool})
		if !hosts[host] || len(hosts) < 2 || !pool.IsOfHAProxy() {
			continue
		}

		sites = append(sites, sharedSite{"pool " + pool.Name + " on " + client.host, func(ctx context.Context) bool {
			states, err := n.readPoolStates(ctx, client.host, client.front.Sockets)
			return err != nil || slices.ContainsFunc(pool.Members, func(m webserver.Member) bool { return states.Of(m.Name) == webserver.Up })
		}})
	}
	return sites
}
