package hostrules

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

// DroppedServers reports the servers that an HAProxy on one of the hosts has marked down. Each is a
// problem of the server's own host, if the fleet has that, so that its holds and its reboots apply.
func DroppedServers(w deployed.Picture, reports []*Report, quiet map[string]string) (out []problem.Problem) {
	hostAt := sync.OnceValue(w.Fleet.Addresses)
	isListed := map[problem.ID]bool{} // two balancers may have the same server

	for _, balancer := range reports {
		if balancer.Facts == nil || balancer.Entry.Err != nil || quiet[balancer.Name] != "" {
			continue
		}

		for _, server := range balancer.Facts.Pools {
			if !server.IsDropped || isLeftToService(w.Services, server.Pool) {
				continue
			}

			host, _ := w.Fleet.Host(cmp.Or(hostAt()[server.Address], balancer.Name))
			p := ProblemOf(&Report{Host: host, Entry: balancer.Entry}, describeDrop(balancer, server))
			if !isListed[p.ID] && !hasHold(host.Name, quiet) {
				out = append(out, p)
			}
			isListed[p.ID] = true
		}
	}
	return out
}

func describeDrop(balancer *Report, server survey.PoolServer) survey.Finding {
	return survey.Finding{
		Kind:   survey.KindDropped,
		Key:    server.String(),
		Level:  survey.Warning,
		Text:   "HAProxy on " + balancer.Name + " has marked " + server.String() + " down",
		Detail: "its health check fails (" + server.Check + "), so it gets no visitors",
		Do:     "check that server; if this is intended, disable it in HAProxy",
		Since:  balancer.Entry.At.Add(-server.Changed),
	}
}

// isLeftToService reports whether a pool is a service's idle colour, or one that a deploy is changing,
// or one whose containers are down, which is the service's own problem.
func isLeftToService(services []deployed.Service, pool string) bool {
	for i := range services {
		s := &services[i]
		for _, colour := range fleet.Colours {
			hasPool := func(t fleet.Traffic) bool { return t.HAProxy != nil && t.HAProxy.Backend(colour) == pool }
			if slices.ContainsFunc(s.Traffic, hasPool) {
				isUp, _ := s.Colour(colour).Up()
				return colour != s.Live || s.Moving || !isUp
			}
		}
	}
	return false
}

// hasHold reports whether a host or one of its daemons is on hold.
func hasHold(host string, quiet map[string]string) bool {
	for name := range quiet {
		if heldOn, _, _ := strings.Cut(name, "/"); heldOn == host {
			return true
		}
	}
	return false
}
