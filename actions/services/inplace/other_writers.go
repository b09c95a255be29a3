package inplace

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/network"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

func (now state) isDatabase(c *docker.Container) bool {
	isSo := func(r record.Release) bool { return r.Layout.Member(c.Service).Database }
	return sharing.ServerIn(c) != "" || slices.ContainsFunc(now.Releases, isSo)
}

// cacheImage matches the servers whose data nobody expects to last, unless it was given a volume.
var cacheImage = lazyregexp.New(`(^|/)(redis|valkey|keydb|dragonfly|memcached)([:@]|$)`)

// holdsData reports whether a container mounts data that a change saves.
func (now state) holdsData(c *docker.Container) bool {
	isCache := sharing.ServerIn(c) == "Redis" || cacheImage.MatchString(now.layoutOf(now.Change.To).Member(c.Service).Named)
	return slices.ContainsFunc(c.Storage, func(m docker.Storage) bool { return data.IsIn(m) && (!m.Unnamed || !isCache) })
}

// hasOpenPort reports whether a container can be reached while the site is closed. The colours' own ports do not count.
func (now state) hasOpenPort(s fleet.Service, c *docker.Container) bool {
	isLate := func(r record.Release) bool { return r.Layout.Member(c.Service).Late }
	runsBeforeTest := c.Labels[labelPart] != "" && !slices.ContainsFunc(now.Releases, isLate)
	if !now.isDatabase(c) && !runsBeforeTest {
		return false
	}

	isOpen := func(p docker.Port) bool {
		isOfColour := c.Service == s.Compose.Service && slices.ContainsFunc(s.Engines, func(engine string) bool {
			ports := s.Ports.On(engine)
			return int(p.Public) == ports.Port(fleet.Blue) || int(p.Public) == ports.Port(fleet.Green)
		})
		return p.Public != 0 && !isOfColour
	}
	return slices.ContainsFunc(c.Ports, isOpen) || slices.Contains(c.Networks, "host")
}

// findOtherWriter says how another program can reach the saved data, or returns "".
func (now state) findOtherWriter(s fleet.Service) string {
	var networks []string // of databases
	for _, c := range now.members {
		if !now.holdsData(c) {
			continue
		}
		if now.hasOpenPort(s, c) {
			return describePublished(c.Service, now.isDatabase(c))
		}
		if now.isDatabase(c) {
			networks = append(networks, c.Networks...)
		}
	}
	networks = slices.DeleteFunc(networks, func(name string) bool { return name == "none" })

	for _, c := range now.listNeighbours() {
		hasRunMeanwhile := now.Change.IsUnfinished() && c.Created.After(now.Change.Since)
		shared := slices.IndexFunc(c.Networks, func(name string) bool { return slices.Contains(networks, name) })
		if shared >= 0 && (services.IsActive(c) || hasRunMeanwhile) && !compose.IsProxyImage(c.Image) {
			return c.Name + " runs on its network " + c.Networks[shared]
		}
	}
	return ""
}

func describePublished(part string, isDatabase bool) string {
	if isDatabase {
		return "the database " + part + " has a published port"
	}
	return part + " has data and a published port"
}

// whyWithheld returns why the data is not restored unasked, even if no user has reached the release, or "".
// known is what an earlier reading has found.
func (now state) whyWithheld(s fleet.Service, known string) string {
	switch s.RestoreData {
	case fleet.RestoreNever:
		return "restore_data is set to never"
	case fleet.RestoreAlways:
		return ""
	}
	if known != "" {
		return known
	}
	return now.findOtherWriter(s)
}

// reviewCopy corrects the record of an unfinished change by what the server and its proxies show. Somebody may
// have opened the site by hand, or started another container.
func (now *state) reviewCopy(s fleet.Service, routes []*traffic.View) {
	c := &now.Change
	if !c.Private {
		return
	}
	c.Withheld = now.whyWithheld(s, c.Withheld)

	unfinished := now.findUnfinished()
	mayLeadThere := func(v *traffic.View) bool { return v == nil || !v.Only(unfinished.Colour.Other()) }
	letsUsersIn := func(m record.Member) bool {
		return m.Late && !m.Job && slices.ContainsFunc(now.containersOf(m.Name), services.IsActive)
	}
	hasStarted := unfinished.Phase >= record.Shipped
	if hasStarted && (slices.ContainsFunc(routes, mayLeadThere) || slices.ContainsFunc(now.membersOf(unfinished.To), letsUsersIn)) {
		c.Private = false
		c.Opener = ""
	}
}

// readAndReviewCopy is reviewCopy within a step.
func (srv server) readAndReviewCopy(ctx context.Context, now *state) error {
	if !now.Change.Private {
		return nil
	}
	routes := livestate.ReadRoutes(ctx, srv.world.Proxies(srv.service.Name))
	if slices.Contains(routes, nil) && network.WasLost(ctx) {
		return errors.New("cannot read where the proxy sends users")
	}
	now.reviewCopy(srv.service, routes)
	return nil
}

// routes returns what the plan has read of the proxies.
func (p *planner) routes() (views []*traffic.View) {
	for _, proxy := range p.present.Proxies {
		views = append(views, proxy.View)
	}
	return views
}

// findPublishedDatabase is findOtherWriter for a release that has yet to start.
func (d *definition) findPublishedDatabase() string {
	for _, m := range d.layout.Members {
		if m.Database && !d.isBareCache(m) && len(d.Document.Services[m.Name].List("ports")) > 0 {
			return describePublished(m.Name, true)
		}
	}
	return ""
}

// isBareCache reports whether a member is a cache without a volume, through which nobody reaches the saved data.
func (d *definition) isBareCache(m record.Member) bool {
	return cacheImage.MatchString(m.Named) && !slices.ContainsFunc(d.Document.Storage(m.Name), data.IsIn)
}

// noteRestore says what becomes of the data if the release fails its test. open names the parts that users reach before.
func (p *planner) noteRestore(open []string) {
	hasData := slices.ContainsFunc(slices.Concat(p.now.members, p.now.colours), func(c *docker.Container) bool {
		return slices.ContainsFunc(c.Storage, data.IsIn)
	})
	if open != nil {
		p.Add("in-place/open", actions.Note, p.service.Name, "users can reach %s before the test, so a failed release is rolled back without restoring the data", human.Few(open, 4))
		return
	}
	if !hasData || p.plan.SkipSave {
		return
	}

	if why := p.now.whyWithheld(p.service, p.publishedDatabase); why != "" {
		withData := advice.Action(rollbackID, p.service.Target()).WithFlag(withDataArg.Name)
		p.Add("in-place/keeps-data", actions.Note, p.service.Name, "a failed release is rolled back without restoring the data, since %s; to restore it then, run: %s", why, withData)
		return
	}
	p.Add("in-place/restores-data", actions.Note, p.service.Name, "if %s fails before users reach it, the data is restored too, provided that all of it was saved; that also undoes what `docker exec` writes meanwhile", p.plan.newName())
}

// describeWhyKept says why the copy of a change does not go back unasked.
func describeWhyKept(c record.Change) string {
	if c.Unsaved != nil {
		return "the saved copy lacks " + human.Few(c.Unsaved, 3)
	}
	return cmp.Or(c.Withheld, "users may have changed the data since it was saved")
}
