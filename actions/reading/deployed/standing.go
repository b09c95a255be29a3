package deployed

import (
	"slices"
	"strings"

	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
)

// Standing is the place of a container's release in its service.
type Standing string

// The standings. A container that belongs to no release has none.
const (
	StandsLive     Standing = "live"
	StandsCanary   Standing = "canary"   // a web container that has a share of the users
	StandsIdle     Standing = "idle"     // of the release in the colour that is not live
	StandsReplaced Standing = "replaced" // of any other release: an older one, or one whose deploy has failed
	StandsUnknown  Standing = "unknown"  // of a colour's release, while the live colour is unknown
)

// IsOutOfService reports whether the release is known to have neither users nor work.
func (s Standing) IsOutOfService() bool { return s == StandsIdle || s == StandsReplaced }

// Standings has the standing of each container of a release, by its ID.
type Standings map[string]Standing

// StandingsOf returns the standings of the services' containers.
func StandingsOf(services ...Service) Standings {
	all := Standings{}
	for i := range services {
		s := &services[i]
		all.addColour(s, &s.Blue)
		all.addColour(s, &s.Green)
	}
	return all
}

func (all Standings) addColour(s *Service, c *ColourState) {
	standing := StandsIdle
	switch s.LiveWhereRead() {
	case "":
		standing = StandsUnknown
	case c.Colour:
		standing = StandsLive
	}
	ofWeb := standing
	if standing == StandsIdle && s.Share().To == c.Colour {
		ofWeb = StandsCanary
	}

	for _, on := range c.Engines {
		for _, x := range slices.Concat(on.Others, on.Web()) {
			all[x.ID] = StandsReplaced
		}
		for _, r := range on.Roles {
			all[r.ID] = StandsReplaced
		}
		if on.Behind {
			continue
		}

		for _, x := range on.Web() {
			all[x.ID] = ofWeb
		}
		current := on.Current()
		for _, r := range on.Roles {
			if slices.Contains(current, r) || on.Record.Has(r.Name) { // the record outlasts the web container
				all[r.ID] = standing
			}
		}
	}
}

// IsKept reports whether a container has stopped and is not meant to run, so that no count takes it for down.
func (all Standings) IsKept(c *docker.Container) bool {
	if c.State != docker.Exited && c.State != docker.Created {
		return false
	}

	_, isKeptByUpdate := c.Replaced()
	isEndedJob := sharing.IsDeclaredJob(c) || sharing.HasCompleted(c)
	return isKeptByUpdate || isEndedJob || c.IsLease() || all[c.ID].IsOutOfService()
}

// NameContainers returns, by ID, what lists call the containers whose names a deploy has generated. That is
// their name in plans, with their standing: "shop web (blue, live)". Of several that would look alike even
// beside their releases, only a single running one is named. All others go by their real names.
func (all Standings) NameContainers(f *fleet.Fleet, containers []*docker.Container) map[string]string {
	type looks struct{ engine, name, release string }
	alike := map[looks][]*docker.Container{}
	for _, c := range containers {
		if name := f.NameParts(c.Name); name != c.Name {
			key := looks{c.Engine, all[c.ID].addTo(name), ReleaseOf(c).Name()}
			alike[key] = append(alike[key], c)
		}
	}

	names := map[string]string{}
	for key, same := range alike {
		if len(same) > 1 {
			same = slices.DeleteFunc(same, func(c *docker.Container) bool { return c.State != docker.Running })
		}
		if len(same) == 1 {
			names[same[0].ID] = key.name
		}
	}
	return names
}

// addTo turns "shop web (blue)" into "shop web (blue, live)".
func (s Standing) addTo(name string) string {
	if s == "" || s == StandsUnknown || s == StandsReplaced {
		return name
	}
	return strings.Replace(name, ")", ", "+string(s)+")", 1)
}

// IsCalled reports whether a text is a container's name in plans, with or without its colour.
func IsCalled(f *fleet.Fleet, c *docker.Container, text string) bool {
	name := f.NameParts(c.Name)
	part, _, _ := strings.Cut(name, " (")
	return text == name || text == part
}
