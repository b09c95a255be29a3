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

// adoptionSearch looks for what Compose runs of the service already.
type adoptionSearch struct {
	*facts
	*services.Findings
}

// adopt finds what "docker compose up" runs of the service, and returns by engine how that becomes
// part of the live colour.
func (ck adoptionSearch) adopt(ctx context.Context) map[string]*record.Adoption {
	in, err := queryLeadPart(ck.service, ck.engines[0], ck.colour).read(ctx)
	if err != nil {
		return nil // reported with the rest of the file
	}
	ck.readProjects(ctx, in.Project)
	ck.judgeOtherSite(ctx, in.Project)

	since := ck.env.Now().Add(-time.Second)
	for _, c := range slices.Concat(slices.Collect(maps.Values(ck.projects))...) {
		if c.Created.Before(since) {
			since = c.Created
		}
	}
	run := actions.NewID(since)[:9] + "0000" // the same in every plan

	adoptions := map[string]*record.Adoption{}
	for _, engine := range ck.service.Engines {
		a := &record.Adoption{Project: in.Project, Run: run, Colour: ck.state.Live, Roles: map[string]record.Duty{}}
		if names := ck.adoptOn(engine, a); names != nil {
			adoptions[engine] = a
			ck.Add("compose/adopted", actions.Note, engine, "adopts %s from the Compose project %s as %s; a swap moves users from them to the new release", human.Few(names, 4), a.Project, a.Colour)
		}
	}
	return adoptions
}

// judgeOtherSite warns if a first deploy takes over a project that serves another site, and nobody has decided so.
func (ck adoptionSearch) judgeOtherSite(ctx context.Context, project string) {
	isDecided := ck.state.Compose.Project != "" || !ck.state.Blue.Empty() || !ck.state.Green.Empty()
	if isDecided || ck.service.Headless() {
		return
	}

	var webs []*docker.Container
	for _, members := range ck.projects {
		webs = append(webs, slices.DeleteFunc(slices.Clone(members), func(c *docker.Container) bool { return c.Service != ck.service.Compose.Service })...)
	}
	if len(webs) > 0 && !slices.ContainsFunc(webs, func(c *docker.Container) bool { return ck.servesThisSite(ctx, c) }) {
		JudgeAdoptedData(ctx, ck.Findings, ck.World, ck.service, project)
	}
}

// servesThisSite is like getsUsers, but a container on the host's network counts only if the live port answers.
func (ck adoptionSearch) servesThisSite(ctx context.Context, c *docker.Container) bool {
	if !slices.Contains(c.Networks, "host") {
		return ck.getsUsers(c.Engine, c)
	}

	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()
	e, _ := ck.Engine(c.Engine)
	return gate.CheckPortFree(ctx, e, ck.service, ck.state.Live, 1) != nil || slices.ContainsFunc(ck.World.Proxies(ck.service.Name), func(x *traffic.Proxy) bool {
		a, err := x.Probe(ctx, ck.service.Gate.Path)
		return err == nil && ck.service.Gate.Accepts(a.Status)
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

func (ck adoptionSearch) readProjects(ctx context.Context, project string) {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()

	ck.projects = map[string][]*docker.Container{}
	for _, engine := range ck.service.Engines {
		e, ok := ck.Engine(engine)
		hasParts := slices.ContainsFunc(ck.tenants[engine].Containers, func(c *docker.Container) bool {
			role, _ := ck.service.Role(c.Service)
			return record.OfProject(c, project) && role.Kind != fleet.LongLived
		})
		answers := ok && ck.state.EngineErr(engine) == nil
		mayHaveParts := hasParts || ck.tenants[engine].err != nil
		if !answers || !mayHaveParts || ck.isAdoptedByAnother(engine, project) {
			continue
		}
		var err error
		if ck.projects[engine], err = services.Project(ctx, e, project); err != nil {
			ck.Unseen("compose/unread", actions.Block, engine, "cannot tell whether the Compose project %s runs there: %v", project, err)
		}
	}
}

// adoptOn fills in the adoption on one engine, and returns the names of the containers that are new to it.
func (ck adoptionSearch) adoptOn(engine string, a *record.Adoption) (names []string) {
	live, assigned := ck.liveColour().On(engine)
	if !assigned { // its workers still have to stop
		a.Colour = ck.colour
	}

	hasWorkers := slices.ContainsFunc(live.Current(), func(r deployed.Role) bool { return r.Kind().Lasts() })
	lead := live.Lead()
	earlier := live.History.Adoption
	switch {
	case earlier != nil && earlier.Project == a.Project && lead != nil:
		a.Run = earlier.Run
		a.Colour = earlier.Colour
		a.Web = earlier.Web
		maps.Copy(a.Roles, earlier.Roles)
	case lead != nil && !hasWorkers: // Ringside has deployed only the web role so far
		a.Run = lead.Labels[fleet.LabelRun]
	}

	lacksLiveWeb := assigned && lead == nil
	known := maps.Clone(a.Roles)
	for _, c := range ck.projects[engine] {
		role, _ := ck.service.Role(c.Service)
		isWeb := isWebRole(ck.service, c.Service)
		switch {
		case isStopped(c) && !c.StartsAtBoot(), slices.Contains(a.Web, c.Name):
			continue
		case role.Kind.Lasts() && known[role.Name].Kind == "":
			a.Roles[role.Name] = record.Duty{Kind: role.Kind, Restart: c.Policy}
			names = append(names, c.Name)
		case isWeb && lacksLiveWeb && ck.getsUsers(engine, c):
			a.Web = append(a.Web, c.Name)
			names = append(names, c.Name)
			ck.Add("compose/other-routes", actions.Note, engine+"/"+c.Name, "a swap moves only the route under traffic:; other proxy rules for this container's port keep sending users to %s", ck.state.Live)
		case isWeb:
			ck.Add("compose/not-adopted", actions.Note, engine+"/"+c.Name, "keeps running, and a rollback cannot return to it: it does not have the port of live %s", ck.state.Live)
		}
	}
	return names
}

// getsUsers reports whether a container is where the proxies send the live colour's users.
func (ck adoptionSearch) getsUsers(engine string, c *docker.Container) bool {
	var addresses []string
	for n := range ck.service.Ports.Replicas() {
		addresses = append(addresses, ck.service.Ports.On(engine).Nth(n+1).Address(ck.state.Live))
	}

	for i, x := range ck.Proxies(ck.service.Name) {
		if v := ck.state.Proxies[i].View; v != nil {
			addresses = append(addresses, x.Addresses(v, ck.state.Live)...)
		}
	}

	return slices.Contains(c.Networks, "host") || slices.ContainsFunc(c.Ports, func(p docker.Port) bool {
		return slices.ContainsFunc(addresses, func(a string) bool { return strings.HasSuffix(a, fmt.Sprint(":", p.Public)) })
	})
}

// isAdoptedByAnother reports whether the project's containers are a release of a service that shares it.
func (ck adoptionSearch) isAdoptedByAnother(engine, project string) bool {
	on := ck.tenants[engine]
	return slices.ContainsFunc(record.Owners(project, on.Containers, on.Records), func(other string) bool {
		return other != ck.service.Name && slices.ContainsFunc(on.holdingsOf(other).Containers, func(c *docker.Container) bool {
			return record.Adopted(c) && c.Service == ck.service.Compose.Service
		})
	})
}
