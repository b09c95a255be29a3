package deployed

import (
	"cmp"
	"slices"

	"ringside/actions/reading/record"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
	"ringside/backends/watch"
)

// Part is something that belongs to a service, and so shares its holds, acknowledgements and history.
type Part struct {
	fleet.Target
	IsShared bool // others use it too, so a hold protects it, but must not silence it
}

// ListParts returns a service's containers of every role and release, on the engines that have been read.
// A proxy that others share belongs to no service.
func ListParts(f *fleet.Fleet, state *watch.State, s fleet.Service) (parts []Part) {
	for _, engine := range s.Engines {
		facts, _ := docker.Latest(state, engine)
		if facts == nil {
			continue
		}

		on := newTenancy(f, s, facts)
		for _, c := range facts.Containers {
			if !on.owns(c) {
				continue
			}
			isOfRelease := c.Labels[fleet.LabelService] != ""
			switch {
			case isOfRelease:
				parts = append(parts, Part{Target: c.Target()})
			case !on.isSharedProxy(c):
				parts = append(parts, Part{Target: c.Target(), IsShared: on.isUsedByOthers(c)})
			}
		}
	}
	return parts
}

// tenancy is one service's place among the containers of an engine.
type tenancy struct {
	sharing.Picture
	fleet   *fleet.Fleet
	service fleet.Service
	project string // "" without Compose
}

func newTenancy(f *fleet.Fleet, s fleet.Service, facts *docker.Facts) tenancy {
	project := record.Gather(s.Name, facts.Containers, facts.Records).History.ComposeProject()
	if s.Compose.File != "" { // it may not have been deployed yet
		project = cmp.Or(project, s.Compose.Project, s.Name)
	}
	return tenancy{Picture: sharing.Of(facts), fleet: f, service: s, project: project}
}

func (t tenancy) owns(c *docker.Container) bool {
	if owner := c.Labels[fleet.LabelService]; owner != "" {
		return owner == t.service.Name && !c.IsScratch()
	}
	return t.project != "" && c.Project == t.project
}

// isUsedByOthers reports whether another service has the same project, or an outsider refers to c.
func (t tenancy) isUsedByOthers(c *docker.Container) bool {
	refersToIt := func(o *docker.Container) bool {
		return !t.owns(o) && (sharing.IsTiedTo(o, c) || t.CallerOf(o).NameFor(c) != "")
	}
	return slices.ContainsFunc(t.Containers, refersToIt) || len(record.Owners(t.project, t.Containers, t.Records)) > 1
}

// isSharedProxy cannot read a proxy's configuration, so it asks whom else the proxy can reach.
func (t tenancy) isSharedProxy(c *docker.Container) bool {
	isProxy := sharing.RunsWebServer(c) || c.Labels[traffic.LabelRoutes] != "" || c.Service == t.service.OwnProxy.Part
	if !isProxy || c.Service == t.service.Compose.Service {
		return false
	}

	isOnItsNetwork := func(o *docker.Container) bool { return !t.owns(o) && sharing.NamesOn(o, c.Networks) != nil }
	mayUseIt := func(s fleet.Service) bool {
		return s.Name != t.service.Name && s.Traffic != nil && slices.Contains(s.Engines, c.Engine)
	}
	isEntrance := len(c.Ports) > 0 || len(c.HostPorts) > 0 || slices.Contains(c.Networks, "host")
	return isEntrance && (slices.ContainsFunc(t.Containers, isOnItsNetwork) || slices.ContainsFunc(t.fleet.Services, mayUseIt))
}
