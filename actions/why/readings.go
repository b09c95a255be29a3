package why

import (
	"slices"

	"ringside/actions/reading/deployed"
	"ringside/actions/store/timeline"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/docker"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

// HasReadings reports whether all that the question is about has answered or failed, except for its sites. If it is
// false, the whole fleet has to be read.
func (q Question) HasReadings() bool {
	if q.Subjects[0].Kind == fleet.KindContainer && q.listUnheardEngines() != nil { // another engine may have that name too
		return false
	}
	return !slices.ContainsFunc(q.Parts, func(t fleet.Target) bool { return !q.hasReading(t) })
}

func (q Question) listUnheardEngines() (names []string) {
	for _, e := range q.Fleet.Engines {
		if !q.hasReading(e.Target()) {
			names = append(names, e.Name)
		}
	}
	return names
}

func (q Question) hasReading(t fleet.Target) bool {
	switch t.Kind {
	case fleet.KindEngine:
		_, entry := docker.Latest(q.State, t.Name)
		isOnlyListed := slices.ContainsFunc(q.listContainers(t.Name), func(c *docker.Container) bool { return !c.Known })
		return entry.Err != nil || (entry.Heard && !isOnlyListed)
	case fleet.KindHost:
		h, _ := q.Fleet.Host(t.Name)
		_, system := survey.Latest(q.State, t.Name)
		_, power := bmcstate.Latest(q.State, t.Name)
		isPolled := h.SSH != nil && (h.SSH.Watch || q.Fleet.UnitsByHost()[h.Name] != nil)
		return (system.Heard || !isPolled) && (power.Heard || h.BMC == nil)
	case fleet.KindService:
		return q.hasServiceReadings(t.Name)
	}
	return t.Kind == fleet.KindContainer || t.Kind == fleet.KindUnit || t.Kind == fleet.KindEndpoint
}

func (q Question) hasServiceReadings(name string) bool {
	isUnheard := func(p deployed.ProxyState) bool { return p.At.IsZero() && p.Err == nil }
	for _, s := range q.Services {
		if s.Name == name && slices.ContainsFunc(s.Proxies, isUnheard) {
			return false
		}
	}
	s, _ := q.Fleet.Service(name)
	return !slices.ContainsFunc(q.listUnheardEngines(), func(engine string) bool { return slices.Contains(s.Engines, engine) })
}

// ListSilentSites returns the names of its sites whose first probe has not ended.
func (q Question) ListSilentSites() (names []string) {
	subjects := append(q.listSites(), q.listSubjects()...)
	for _, site := range endpoint.Of(q.Fleet) {
		isAsked := slices.Contains(subjects, timeline.Subject(fleet.Target{Kind: fleet.KindEndpoint, Name: site.Name}))
		if _, entry := endpoint.Latest(q.State, site); isAsked && !entry.Heard {
			names = append(names, site.Name)
		}
	}
	return names
}
