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

// findOtherWriter says how another program can reach the service's data, or returns "".
func (now state) findOtherWriter() string {
	var networks []string
	for _, c := range now.members {
		isDatabase := now.isDatabase(c)
		isPublished := slices.ContainsFunc(c.Ports, func(p docker.Port) bool { return p.Public != 0 })
		if isDatabase && (isPublished || slices.Contains(c.Networks, "host")) {
			return describePublished(c.Service)
		}
		for _, name := range c.Networks {
			isOfAllContainers := name == "none" || name == "host" || (name == "bridge" && !isDatabase)
			if !isOfAllContainers {
				networks = append(networks, name)
			}
		}
	}

	for _, c := range now.listNeighbours() {
		hasRunMeanwhile := now.Change.IsUnfinished() && c.Created.After(now.Change.Since)
		shared := slices.IndexFunc(c.Networks, func(name string) bool { return slices.Contains(networks, name) })
		if shared >= 0 && (services.IsActive(c) || hasRunMeanwhile) && !compose.IsProxyImage(c.Image) {
			return c.Name + " runs on its network " + c.Networks[shared]
		}
	}
	return ""
}

func describePublished(database string) string {
	return "the database " + database + " has a published port"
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
	return now.findOtherWriter()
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
		if m.Database && len(d.Document.Services[m.Name].List("ports")) > 0 {
			return describePublished(m.Name)
		}
	}
	return ""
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
