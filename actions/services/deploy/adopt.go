package deploy

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/actions/services/gate"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// adoptionCheck looks for what Compose runs of the service already.
type adoptionCheck struct{ *look }

// adopt finds what "docker compose up" runs of the service, and returns by engine how that becomes
// part of the live colour.
func (l adoptionCheck) adopt(ctx context.Context) map[string]*record.Adoption {
	in, err := leadWish(l.s, l.engines[0], l.colour).read(ctx)
	if err != nil {
		return nil // reported with the rest of the file
	}
	l.readProjects(ctx, in.Project)
	l.judgeStranger(ctx, in.Project)

	since := l.env.Now().Add(-time.Second)
	for _, c := range slices.Concat(slices.Collect(maps.Values(l.projects))...) {
		if c.Created.Before(since) {
			since = c.Created
		}
	}
	run := actions.NewID(since)[:9] + "0000" // the same in every plan

	adoptions := map[string]*record.Adoption{}
	for _, engine := range l.s.Engines {
		a := &record.Adoption{Project: in.Project, Run: run, Colour: l.st.Live, Roles: map[string]record.Duty{}}
		if names := l.adoptOn(engine, a); names != nil {
			adoptions[engine] = a
			l.Add("compose/adopted", actions.Note, engine, "adopts %s from the Compose project %s as %s; a swap moves users from them to the new release", human.Few(names, 4), a.Project, a.Colour)
		}
	}
	return adoptions
}

// judgeStranger warns if a first deploy takes over a project that serves another site, and nobody has decided so.
func (l adoptionCheck) judgeStranger(ctx context.Context, project string) {
	isDecided := l.st.Compose.Project != "" || !l.st.Blue.Empty() || !l.st.Green.Empty()
	if isDecided || l.s.Headless() {
		return
	}

	var webs []*docker.Container
	for _, members := range l.projects {
		webs = append(webs, slices.DeleteFunc(slices.Clone(members), func(c *docker.Container) bool { return c.Service != l.s.Compose.Service })...)
	}
	if len(webs) > 0 && !slices.ContainsFunc(webs, func(c *docker.Container) bool { return l.servesThisSite(ctx, c) }) {
		JudgeAdoptedData(ctx, &l.Findings, l.World, l.s, project)
	}
}

// servesThisSite is like getsUsers, but a container on the host's network counts only if the live port answers.
func (l adoptionCheck) servesThisSite(ctx context.Context, c *docker.Container) bool {
	if !slices.Contains(c.Networks, "host") {
		return l.getsUsers(c.Engine, c)
	}

	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()
	e, _ := l.Engine(c.Engine)
	return gate.CheckPortFree(ctx, e, l.s, l.st.Live, 1) != nil || slices.ContainsFunc(l.World.Proxies(l.s.Name), func(x *traffic.Proxy) bool {
		a, err := x.Probe(ctx, l.s.Gate.Path)
		return err == nil && l.s.Gate.Accepts(a.Status)
	})
}

// JudgeAdoptedData warns that a service would take over a Compose project, if that has any data.
func JudgeAdoptedData(ctx context.Context, t *services.Findings, w services.World, s fleet.Service, project string) {
	if actions.HasFinding(*t, findingSandbox) {
		return
	}

	s.Compose.Project = project
	found, err := data.Read(ctx, w, s)
	var outside []data.Outside
	if err == nil {
		outside, err = found.ReadOutside(ctx)
	}
	if err != nil {
		t.Unseen("data/unread", actions.Block, s.Name, "cannot tell which data the Compose project %s has: %v", project, err)
		return
	}

	var names []string
	for _, source := range found.Sources {
		names = append(names, source.String())
	}
	for _, db := range outside {
		names = append(names, "the database in "+db.Variable)
	}
	if names != nil {
		t.Add("data/adopted", actions.Warn, s.Name, "takes over %s from the Compose project %s, which does not serve this site. "+
			"If that is intended, add \"project: %[2]s\" under compose:; for a copy, set a different name with that key", human.Few(names, 5), project)
	}
}

func (l adoptionCheck) readProjects(ctx context.Context, project string) {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()

	l.projects = map[string][]*docker.Container{}
	for _, engine := range l.s.Engines {
		e, ok := l.Engine(engine)
		hasParts := slices.ContainsFunc(l.tenants[engine].Containers, func(c *docker.Container) bool {
			role, _ := l.s.Role(c.Service)
			return record.OfProject(c, project) && role.Kind != fleet.LongLived
		})
		if !ok || l.st.EngineErr(engine) != nil || (!hasParts && l.tenants[engine].err == nil) || l.isAdoptedByAnother(engine, project) {
			continue
		}
		var err error
		if l.projects[engine], err = services.Project(ctx, e, project); err != nil {
			l.Unseen("compose/unread", actions.Block, engine, "cannot tell whether the Compose project %s runs there: %v", project, err)
		}
	}
}

// adoptOn fills in the adoption on one engine, and returns the names of the containers that are new to it.
func (l adoptionCheck) adoptOn(engine string, a *record.Adoption) (names []string) {
	live, assigned := l.st.Colour(l.st.Live).On(engine)
	if !assigned { // its workers still have to stop
		a.Colour = l.colour
	}

	hasWorkers := slices.ContainsFunc(live.Current(), func(r deployed.Role) bool { return r.Kind().Lasts() })
	lead, earlier := live.Lead(), live.History.Adoption
	switch {
	case earlier != nil && earlier.Project == a.Project && lead != nil:
		a.Run, a.Colour, a.Web = earlier.Run, earlier.Colour, earlier.Web
		maps.Copy(a.Roles, earlier.Roles)
	case lead != nil && !hasWorkers: // Ringside has deployed only the web role so far
		a.Run = lead.Labels[fleet.LabelRun]
	}

	known := maps.Clone(a.Roles)
	for _, c := range l.projects[engine] {
		role, _ := l.s.Role(c.Service)
		isWeb := c.Service == l.s.Compose.Service && !l.s.Headless()
		switch {
		case stopped(c) && !c.StartsAtBoot(), slices.Contains(a.Web, c.Name):
		case role.Kind.Lasts() && known[role.Name].Kind == "":
			a.Roles[role.Name], names = record.Duty{Kind: role.Kind, Restart: c.Policy}, append(names, c.Name)
		case isWeb && assigned && lead == nil && l.getsUsers(engine, c):
			a.Web, names = append(a.Web, c.Name), append(names, c.Name)
			l.Add("compose/other-routes", actions.Note, engine+"/"+c.Name, "a swap moves only the route under traffic:; other proxy rules for this container's port keep sending users to %s", l.st.Live)
		case isWeb:
			l.Add("compose/not-adopted", actions.Note, engine+"/"+c.Name, "keeps running, and a rollback cannot return to it: it does not have the port of live %s", l.st.Live)
		}
	}
	return names
}

// getsUsers reports whether a container is where the proxies send the live colour's users.
func (l adoptionCheck) getsUsers(engine string, c *docker.Container) bool {
	var addresses []string
	for n := range l.s.Ports.Replicas() {
		addresses = append(addresses, l.s.Ports.On(engine).Nth(n+1).Address(l.st.Live))
	}
	for i, x := range l.deployment.Proxies(l.s.Name) {
		if v := l.st.Proxies[i].View; v != nil {
			addresses = append(addresses, x.Addresses(v, l.st.Live)...)
		}
	}

	return slices.Contains(c.Networks, "host") || slices.ContainsFunc(c.Ports, func(p docker.Port) bool {
		return slices.ContainsFunc(addresses, func(a string) bool { return strings.HasSuffix(a, fmt.Sprint(":", p.Public)) })
	})
}

// isAdoptedByAnother reports whether the project's containers are a release of a service that shares it.
func (l adoptionCheck) isAdoptedByAnother(engine, project string) bool {
	on := l.tenants[engine]
	return slices.ContainsFunc(record.Owners(project, on.Containers, on.Records), func(other string) bool {
		return other != l.s.Name && slices.ContainsFunc(on.holdingsOf(other).Containers, func(c *docker.Container) bool {
			return record.Adopted(c) && c.Service == l.s.Compose.Service
		})
	})
}
