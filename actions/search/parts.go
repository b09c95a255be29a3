package search

import (
	"context"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/logs"
)

// SearchParts is Search for things that are known to exist. A host stands for its journal, its files and its BMC, and
// not for its containers. The timeline is left out.
func (s Searcher) SearchParts(ctx context.Context, q logs.Query, parts []fleet.Target, found *logs.Results) error {
	c := &chooser{Searcher: s, found: found}
	c.choice = choice{hosts: map[string]bool{}, named: map[string]bool{}, units: map[string][]fleet.Unit{}, containers: map[string][]containerTest{}}
	c.isWholeFleet = true // a host without SSH is then no gap

	for _, t := range parts {
		switch t.Kind {
		case fleet.KindContainer:
			c.addContainers(t.Scope, func(x *docker.Container) bool { return x.Name == t.Name })
		case fleet.KindEngine:
			c.addContainers(t.Name, anyContainer)
		case fleet.KindService:
			service, _ := s.Fleet.Service(t.Name)
			c.addService(service)
		case fleet.KindCluster:
			cluster, _ := s.Fleet.Cluster(t.Name)
			c.addCluster(ctx, cluster)
		case fleet.KindHost:
			c.hosts[t.Name] = true
			c.named[t.Name] = t == parts[0]
		}
	}
	return s.SearchIn(ctx, q, found, s.listSources(c.choice, nil, found)[1:]...)
}
