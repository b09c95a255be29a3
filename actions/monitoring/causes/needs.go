package causes

import (
	"cmp"
	"slices"
	"strings"

	"ringside/actions/monitoring/rules/endpointrules"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
)

// ListNeeds returns what a target is known to need: containers, services, hosts and Swift clusters.
func ListNeeds(w deployed.Picture, t fleet.Target) (needs []fleet.Target) {
	var containers []*docker.Container
	hosts := []string{w.Fleet.HostOf(t)}

	switch t.Kind {
	case fleet.KindService, fleet.KindProxy, fleet.KindEndpoint:
		site := describeSite(w, t)
		containers = findParts(w, site).containers
		hosts = listHostsBehind(w, site)
		if service, isKnown := w.Fleet.Service(site.Service); isKnown {
			needs = append(needs, service.Target())
		}
	case fleet.KindContainer:
		if own := findContainer(w, t); own != nil {
			facts, _ := docker.Latest(w.State, own.Engine)
			containers = addNeeded(facts, sharing.Of(facts), []*docker.Container{own})
			if service, isKnown := w.Fleet.Service(findServiceOf(w, own).Name); isKnown {
				needs = append(needs, service.Target())
			}
		}
	case fleet.KindHost:
		for _, e := range w.Fleet.Engines {
			if w.Fleet.HostOf(e.Target()) == t.Name {
				needs = append(needs, e.Target())
			}
		}
	case fleet.KindUnit:
		hosts = []string{t.Scope}
	case fleet.KindNode, fleet.KindDevice: // the proxies' logs say most about them
		node, _, _ := strings.Cut(t.Name, "/")
		hosts = []string{cmp.Or(hosts[0], w.Fleet.Addresses()[strings.ToLower(node)], node)}
		needs = append(needs, fleet.Target{Kind: fleet.KindCluster, Name: t.Scope})
	}

	for _, c := range containers {
		needs = append(needs, c.Target())
	}
	for _, name := range hosts {
		if h, isKnown := w.Fleet.Host(name); isKnown {
			needs = append(needs, h.Target())
		}
	}
	return needs
}

// describeSite returns what a problem of a service or an endpoint would say about its place.
func describeSite(w deployed.Picture, t fleet.Target) problem.Problem {
	site := problem.Problem{Subject: t, Probe: &problem.Probe{Connects: true}}
	sites := endpoint.Of(w.Fleet)
	if t.Kind == fleet.KindEndpoint {
		sites = slices.DeleteFunc(slices.Clone(sites), func(e endpoint.Target) bool { return e.Name != t.Name })
	} else {
		site.Service = cmp.Or(t.Scope, t.Name)
		sites = endpointrules.SitesOf(w.Fleet, site.Service)
	}

	for _, e := range sites {
		if service, isKnown := endpointrules.ServiceBehind(w.Fleet, e); isKnown {
			site.Service = service.Name
		}
		site.Probe.Hosts = append(site.Probe.Hosts, endpointrules.HostsByAddress(w.Fleet.Addresses()).Serving(e, w.State)...)
		if report, _ := endpoint.Latest(w.State, e); report != nil && len(report.Addresses) > 0 {
			site.Probe.Name = report.Host
			site.Probe.Port = report.Addresses[0].At.Port()
		}
	}
	return site
}

// addNeeded extends a list of containers by their projects, and by all that they need.
func addNeeded(facts *docker.Facts, engine sharing.Picture, found []*docker.Container) []*docker.Container {
	for next := 0; next < len(found); next++ {
		own := found[next]
		caller := engine.CallerOf(own)
		for _, c := range facts.Containers {
			isSibling := own.Project != "" && c.Project == own.Project
			isNeeded := isSibling || sharing.IsTiedTo(own, c) || caller.NameFor(c) != ""
			if isNeeded && !slices.Contains(found, c) {
				found = append(found, c)
			}
		}
	}
	return found
}
