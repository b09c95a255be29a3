package inplace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/moby/moby/api/types/container"

	"ringside/actions"
	"ringside/actions/containers"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/backup"
	"ringside/actions/services/data"
	"ringside/actions/services/deploy"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/docker/dump"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
)

func (p *planner) planDeploy(ctx context.Context) error {
	if p.args["without"] != "" {
		return refuseArgument("--without leaves no engine")
	}
	earlier, err := p.findEarlier()
	if err != nil {
		return err
	}
	if earlier == nil {
		if p.plan.Image, err = deploy.ParseTag(p.service, p.args["image"]); err != nil {
			return err
		}
	}
	home, err := p.findHome(ctx)
	if errors.Is(err, errNoCompose) {
		p.Refuse("in-place/no-compose", p.service.Name, "%v", err)
	} else if err != nil {
		return err
	}

	live := cmp.Or(p.now.layoutOf(p.plan.Was.Run), p.now.layoutOf(p.now.Change.To), &record.Layout{})
	p.service.Compose.Directory = cmp.Or(p.service.Compose.Directory, live.Directory, p.findComposeDirectory())
	server := compose.Server{Home: home, Data: live.Data}
	if p.now.layoutOf(p.plan.Was.Run) != nil {
		server.Variables = p.now.Release(p.plan.Was.Run).Variables
	}
	var d *definition
	if earlier != nil {
		d, err = p.loadEarlier(ctx, earlier)
	} else {
		d, err = readDefinition(ctx, p.service, server, p.plan.Image)
	}
	if err != nil {
		return err
	}

	p.plan.CopyOf = d.copyOf
	p.plan.Rebuilds = p.args[services.ArgRebuild] == "true"
	p.plan.Repeats = p.args["image"] == deployed.LiveImage
	p.plan.Project = d.Document.Name
	p.plan.Directory = d.layout.Directory
	p.plan.Layout = d.layout
	p.publishedDatabase = d.findPublishedDatabase()
	p.planAdoption(ctx)
	if earlier != nil {
		p.describeEarlier(ctx, earlier)
	} else {
		p.describeRelease(ctx, d)
		if err := p.keepImages(ctx, d, live); err != nil {
			return err
		}
	}
	p.plan.Release = p.plan.Will
	p.plan.Colour = p.plan.To
	p.plan.Origin.Project = p.plan.Project
	p.plan.Origin.Environment = p.service.Environment
	p.plan.Origin.Engines = p.service.Engines

	for _, n := range d.Notes {
		if n.IsAboutShipping() { // a script's log must show it too
			p.Lead("compose/"+n.Key, p.service.Name, "%s", n.Text)
		}
	}
	p.ComposeNotes(p.service, d.Notes)
	movedTags := p.noteMovedTags(ctx, d, live)
	p.judgeChanges(ctx, d, live)
	p.followUpgrades(p.now.History, &d.Document)
	p.checkDiscardedByDeploy(ctx, d, movedTags)
	p.judgeData(ctx, d)
	p.judgeDatabases(ctx, d)
	p.judgeProxies(ctx, d, live)
	p.notePolicies(d, live)
	p.judgeNeighbours(ctx, d)
	p.judgeExposure(ctx, d)
	p.Include(p.checkImageRoom(ctx))
	p.plan.Setups.Judge(ctx, &p.Findings, p.world, p.service, p.plan.Run, p.args["start-missing"] == "true")
	p.plan.Setups = p.plan.Setups.PlanRouting(ctx, &p.Findings, p.world, p.service, live.Routes)
	p.judgeLabels(ctx)
	p.plan.Origin.Variables = d.Variables
	if err := p.planOptions(ctx); err != nil {
		return err
	}
	return p.checkAlreadyLive(ctx, d)
}

func (p *planner) judgeLabels(ctx context.Context) {
	check := deploy.LabelCheck{World: p.world, Service: p.service, Containers: p.now.picture.Containers, IsLive: p.plan.Was.Run != "" && p.adopted == nil}
	p.plan.Origin.KeepsGuards = check.Judge(ctx, &p.Findings)
}

func (p *planner) describeRelease(ctx context.Context, d *definition) {
	namesake := d.findNamesake(p.service)
	repository, tag := familiarName(namesake.Image)
	if namesake.Build != nil {
		repository = cmp.Or(repository, p.service.Image)
		tag = deployed.OwnTag(p.env.Now())
	}

	p.plan.Will = deployed.Release{Image: strings.TrimSuffix(repository+":"+tag, ":"), Version: tag, Run: p.plan.Run, By: p.env.Actor.User, At: p.env.Now()}
	if p.args["image"] == deployed.LiveImage {
		p.plan.Will.Image = p.plan.Was.Image
		p.plan.Will.Version = p.plan.Was.Version
		p.plan.Will = p.plan.Will.Repeating(p.plan.Was)
	} else if namesake.Build != nil {
		p.plan.Will = deploy.NameBuilt(ctx, p.env, p.present.Service, p.plan.Will)
	}

	if p.args["image"] == deployed.ComposeImage {
		p.plan.Origin = deploy.JudgeCheckout(ctx, &p.Findings, p.present.Service, p.plan.Was, p.args)
	} else if live := p.now.Release(p.plan.Was.Run); live != nil && p.plan.Repeats { // later plans compare their commits with it
		p.plan.Origin = record.Origin{Commit: live.Commit, Committed: live.Committed}
	}
	p.plan.Origin.Inputs = d.sumInputs(p.service)
}

func (p *planner) planOptions(ctx context.Context) (err error) {
	p.plan.Migration = p.plan.Migration || p.args["contract-migration"] == "true"
	p.plan.SkipJobs = p.args["skip-jobs"] == "true"
	p.plan.Hooks = services.Hooks(p.service, fleet.BeforeDeploy, fleet.AfterDeploy, fleet.BeforeSwap, fleet.AfterSwap, fleet.AfterRollback)
	if p.args["swap"] != "true" {
		if p.plan.SkipJobs {
			return refuseArgument("for a service deployed in place, jobs run only with --swap; leave out --skip-jobs")
		}
		return nil
	}

	p.plan.Swap = &p.plan.move
	p.judgeEarlierFailure()
	if p.plan.SkipJobs {
		p.Add("job/skipped", actions.Warn, p.service.Name, "the release starts without its jobs")
	}
	if p.service.Backups.BeforeMigration && p.plan.Was.Run != "" { // any start may migrate
		p.plan.Backup, err = backup.NewDir(p.service, p.plan.Run, p.env.Now())
		if found, unread := data.Read(ctx, p.world, p.service); unread == nil { // otherwise its step fails, and stalls nobody
			p.plan.Expired = backup.PlanBeforeMigration(ctx, &p.Findings, p.world, found, p.plan.Backup)
		}
	}
	return err
}

// keepImages fills in the images that need no pull: a database's own, as with "docker compose up", and all for @live.
func (p *planner) keepImages(ctx context.Context, d *definition, live *record.Layout) error {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()

	wantsLive := p.args["image"] == deployed.LiveImage
	if wantsLive && live.Members == nil {
		return refuseArgument("%s has no live release in place; deploy without %s", p.service.Name, deployed.LiveImage)
	}
	for i, m := range p.plan.Layout.Members {
		was := live.Member(m.Name)
		part := d.part(m.Name)
		wantsFresh := part.PullPolicy == "always"
		if m.Database && part.Build != nil && !wantsLive {
			wantsFresh = p.planDatabaseBuild(&p.plan.Layout.Members[i], was, *part.Build)
		}
		isSameDatabase := m.Database && m.Named == was.Named && !wantsFresh
		keepsImage := wantsLive || isSameDatabase
		if was.Image == "" || !keepsImage {
			continue
		}

		if _, err := p.engine.ImageOf(ctx, was.Image); err == nil {
			p.plan.Layout.Members[i].Image = was.Image
			p.plan.Layout.Members[i].Named = was.Named
			p.plan.Layout.Members[i].Sources = was.Sources
		} else if wantsLive {
			return err
		}
	}
	return nil
}

// judgeChanges says how the release differs from the live one.
func (p *planner) judgeChanges(ctx context.Context, d *definition, live *record.Layout) {
	var names []string
	for _, m := range p.plan.Layout.Members {
		names = append(names, m.Name)
	}
	if live.Members == nil || p.plan.Was.Run == "" {
		p.Lead("digest/release", p.service.Name, "Compose runs %s, from %s on %s", human.Few(names, 8), p.plan.Directory, p.service.Engines[0])
		if p.adopted != nil {
			p.judgeAdopted()
			p.judgeVariables(ctx, d, p.adopted)
		}
		return
	}

	p.ComposeNotes(p.service, d.findStaleAssets())
	for _, m := range p.plan.Layout.Members {
		was := live.Member(m.Name)
		switch {
		case was.Name == "":
			p.Lead("differs/parts", p.service.Name, "gains the part %s", m.Name)
		case was.Named != m.Named:
			p.judgeImage(was, m)
		case was.Sum != m.Sum && m.Database:
			p.Lead("differs/settings", p.service.Name, "the database %s restarts, since its settings, variables or files have changed", m.Name)
		case was.Sum != m.Sum:
			p.Lead("differs/settings", p.service.Name, "%s gets new settings, variables or files", m.Name)
		}
	}
	for _, was := range live.Members {
		if !slices.Contains(names, was.Name) {
			p.Lead("differs/parts", p.service.Name, "no longer has the part %s; its volumes stay", was.Name)
		}
	}
	p.judgeVariables(ctx, d, live)
	if d.copyOf == "" {
		p.judgeLostFiles(d, live)
	}
	p.noteOpenParts()
}

func (p *planner) judgeVariables(ctx context.Context, d *definition, live *record.Layout) {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()

	var variables record.Variables
	for _, m := range p.plan.Layout.Members {
		c := p.now.predecessorOf(p.service, m.Name, p.plan.Was.Run)
		if c == nil || live.Member(m.Name).Sum == m.Sum {
			continue
		}
		original, err := p.engine.Original(ctx, c.ID)
		image, unread := p.engine.ImageOf(ctx, c.ImageID)
		if err = cmp.Or(err, unread); err != nil {
			p.Unseen("differs/unread", actions.Warn, p.service.Name, "cannot tell whether %s keeps its variables: %v", m.Name, err)
			continue
		}

		today := d.specOf(m.Name)
		today.Config.Env = slices.Concat(image.Env, today.Config.Env)
		variables.Compare(original.Settings(), "", today)
	}
	p.ChangedVariables(p.service, variables)
}

// specOf returns a part's variables.
func (d *definition) specOf(part string) (spec docker.Spec) {
	variables := maps.Clone(d.Document.Services[part]).Child("environment")
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		spec.Config.Env = append(spec.Config.Env, name+"="+variables.Text(name))
	}
	spec.Host.NetworkMode = container.NetworkMode(d.Document.Services[part].Text("network_mode"))
	return spec
}

// judgeEarlierFailure warns of the same versions and settings as in a release that has failed. A build or a tag such as
// latest may have changed since.
func (p *planner) judgeEarlierFailure() {
	isSame := func(a, b record.Member) bool { return a.Name == b.Name && a.Named == b.Named && a.Sum == b.Sum }
	for _, r := range p.now.Releases {
		isVersion := r.Version == p.plan.Will.Version && strings.ContainsAny(r.Version, "0123456789")
		if isVersion && r.Layout != nil && slices.EqualFunc(r.Layout.Members, p.plan.Layout.Members, isSame) {
			p.Include(services.CheckEarlierFailure(p.present.Service, nil, deployed.Release{Run: r.Run, Version: r.Version, Given: r.Name}))
			return
		}
	}
}

// judgeData blocks a release that would start without the live data, or could not read it.
func (p *planner) judgeData(ctx context.Context, d *definition) {
	var storage []docker.Storage
	for _, m := range p.plan.Layout.Members {
		storage = append(storage, d.Document.Storage(m.Name)...)
	}
	deploy.JudgeWriters(&p.Findings, p.env, p.present.Service, p.now.picture, storage)
	if p.plan.Was.Run == "" && p.now.Change.Run != "" {
		return // no release has worked yet
	}

	members := p.plan.Layout.Members
	if live := p.now.layoutOf(p.plan.Was.Run); live != nil {
		members = slices.Concat(members, live.Members)
	}
	for _, m := range members {
		c := p.now.predecessorOf(p.service, m.Name, p.plan.Was.Run)
		if c == nil {
			continue
		}
		for _, had := range c.Storage {
			isMounted := slices.ContainsFunc(storage, func(m docker.Storage) bool { return m.Source() == had.Source() })
			inheritsMounts := d.Document.Services[m.Name]["volumes_from"] != nil
			stays := p.plan.Layout.Member(m.Name).Name != ""
			if stays && !inheritsMounts {
				isMounted = data.IsKept(had, d.Document.Storage(m.Name))
			}
			if data.IsIn(had) && !isMounted && !d.carriesOver(c, m, had) {
				p.AddOnce("data/left", actions.Block, p.service.Name, "the live files of %s at %s are in %s, and this release would not use them: mount the same storage again, or move the data first and then override this", m.Name, had.Path, had.Source())
			}
		}
	}
}

// judgeDatabases finds what a new container alone would get wrong, and the databases of other environments.
func (p *planner) judgeDatabases(ctx context.Context, d *definition) {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()

	var specs []docker.Spec
	for _, m := range p.plan.Layout.Members {
		specs = append(specs, d.specOf(m.Name))
		if !m.Database || p.now.keepsRunning(m) {
			continue
		}

		c := cmp.Or(p.now.containersOf(m.Name)...)
		base := d.part(m.Name).Base
		if err := deploy.CheckUpgraded(p.now.History, p.service.Engines[0], m.Name, base); err != nil {
			p.Refuse("replace/major", p.service.Name+"/"+m.Name, "%v", err)
		} else if c == nil {
			continue
		} else if err := deploy.CheckMajorVersion(ctx, p.engine, c, base); err != nil {
			p.Refuse("replace/major", p.service.Name+"/"+m.Name, "%v", err)
		} else if dump.Knows(sharing.ServerIn(c)) {
			deploy.JudgePassword(ctx, &p.Findings, p.engine, p.service, c, compose.Container{Spec: d.specOf(m.Name)})
		}
	}
	deploy.JudgeOutside(ctx, &p.Findings, p.env, p.world, p.service, p.now.picture, specs)
}

// judgeProxies asks the project's own proxies whether they could start again, unless the release changes them.
func (p *planner) judgeProxies(ctx context.Context, d *definition, live *record.Layout) {
	var restarted []*docker.Container
	for _, m := range p.plan.Layout.Members {
		if part := d.part(m.Name); compose.IsProxyImage(part.Base) && !part.Built && live.Member(m.Name).Sum == m.Sum {
			restarted = append(restarted, p.now.containersOf(m.Name)...)
		}
	}
	if restarted == nil || p.args["swap"] != "true" {
		return
	}

	found, err := containers.CheckProxies(ctx, p.env, p.world, restarted)
	p.Findings = append(p.Findings, found...)
	if err != nil {
		p.Unseen("proxy/unread", actions.Warn, p.service.Name, "cannot tell whether its proxy can start again: %v", err)
	}
}

// carriesOver reports whether nothing of an unnamed volume is lost: the new container inherits it, or it is
// blue-green's copy of a relative directory, and moves there.
func (d *definition) carriesOver(c *docker.Container, m record.Member, had docker.Storage) bool {
	if d.part(m.Name).Name == "" {
		return had.Unnamed && !m.Database
	}
	source := sourceAt(d.Document, m.Name, had.Path)
	movesToDirectory := isOfBlueGreen(c) && isWithin(source, d.layout.Directory)
	return had.Unnamed && (source == "" || movesToDirectory)
}

func sourceAt(doc compose.Document, part, target string) string {
	for _, m := range doc.Storage(part) {
		if m.Path == target {
			return m.Source()
		}
	}
	return ""
}

func isOfBlueGreen(c *docker.Container) bool {
	return c.Labels[labelPart] == "" && (c.Labels[fleet.LabelService] != "" || c.Labels["com.docker.compose.config-hash"] == "ringside")
}

// judgeNeighbours finds what Compose would only fail on once the site is down.
func (p *planner) judgeNeighbours(ctx context.Context, d *definition) {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()
	engine := p.service.Engines[0]

	requireExternal := func(kind string, defined map[string]compose.Object, lacks func(context.Context, ...string) ([]string, error)) {
		for _, key := range slices.Sorted(maps.Keys(defined)) {
			if defined[key]["external"] != true {
				continue
			}
			if missing, err := lacks(ctx, defined[key].Text("name")); err != nil {
				p.Unseen("engine/unread", actions.Block, engine, "does not answer: %v", err)
			} else if missing != nil {
				p.Add(kind+"/missing", actions.Block, engine, "has no %s %s, which the Compose file marks as external: run docker %[1]s create %[2]s there", kind, missing[0])
			}
		}
	}
	requireExternal("network", d.Document.Networks, p.engine.LacksNetworks)
	requireExternal("volume", d.Document.Volumes, p.engine.LacksVolumes)

	for _, c := range p.now.listNeighbours() {
		for _, m := range p.plan.Layout.Members {
			if taken := findClash(d.Document.Services[m.Name], c); taken != "" {
				p.AddOnce("depends_on/taken", actions.Block, engine, "cannot start %s: %s already uses its %s; change that in the Compose file", m.Name, c.Name, taken)
			}
		}
	}

	for _, other := range record.Owners(p.plan.Project, p.now.picture.Containers, nil) {
		if other != p.service.Name {
			p.Refuse("in-place/shared", p.service.Name, "would replace containers of %s, which has the Compose project %s too: give each its own project", other, p.plan.Project)
		}
	}
	for _, proxy := range p.world.Proxies(p.service.Name) {
		for _, route := range p.service.Routes {
			if !proxy.OwnsFile() {
				p.Lead("proxy/route", p.service.Name+"/"+proxy.Spec().Name, "must send %s to port %d; add that rule yourself, because Ringside does not write or check it", route, route.Publish)
			}
		}
	}
}

func findClash(service compose.Object, c *docker.Container) string {
	if service.Text("container_name") == c.Name {
		return "name"
	}
	for _, wanted := range service.List("ports") {
		for _, has := range c.Ports {
			sameAddress := has.IP.IsUnspecified() || slices.Contains([]string{"", "0.0.0.0", has.IP.String()}, wanted.Text("host_ip"))
			samePort := has.Public != 0 && wanted.Text("published") == fmt.Sprint(has.Public)
			if sameAddress && samePort && wanted.Text("protocol") == has.Protocol {
				return "port " + wanted.Text("published")
			}
		}
	}
	return ""
}
