package search

import (
	"context"
	"slices"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/logs"
)

// SearchParts is Search for things that are known to exist: some subjects, and the parts that they need. A host stands
// for its journal and its files, and not for its containers. Only a subject's BMC is read, and the timeline is left out.
func (s Searcher) SearchParts(ctx context.Context, q logs.Query, subjects, parts []fleet.Target, found *logs.Results) error {
	c := &chooser{Searcher: s, found: found}
	c.choice = choice{hosts: map[string]bool{}, named: map[string]bool{}, units: map[string][]fleet.Unit{}, containers: map[string][]containerTest{}}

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
		case fleet.KindUnit:
			c.units[t.Scope] = append(c.units[t.Scope], fleet.UnitNamed(s.Fleet.UnitsByHost()[t.Scope], t.Name))
		case fleet.KindHost:
			c.named[t.Name] = slices.Contains(subjects, t)
			c.hosts[t.Name] = c.named[t.Name] || c.units[t.Name] == nil // a unit comes before its host, which is then left out
		}
	}

	sources := slices.DeleteFunc(s.listSources(c.choice, nil, found), func(source logs.Source) bool {
		_, isTimeline := source.(timelineSource)
		return isTimeline
	})
	return s.SearchIn(ctx, q, found, sources...)
}
