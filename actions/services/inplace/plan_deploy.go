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

func (l *planner) planDeploy(ctx context.Context) error {
	if l.args["without"] != "" {
		return refuseArgument("--without leaves no engine")
	}
	image, err := deploy.ParseTag(l.s, l.args["image"])
	if err != nil {
		return err
	}
	home, err := l.findHome(ctx)
	if errors.Is(err, errNoCompose) {
		l.Refuse("in-place/no-compose", l.s.Name, "%v", err)
	} else if err != nil {
		return err
	}

	live := cmp.Or(l.now.layoutOf(l.p.Was.Run), l.now.layoutOf(l.now.Change.To), &record.Layout{})
	l.s.Compose.Directory = cmp.Or(l.s.Compose.Directory, live.Directory, l.findComposeDirectory())
	server := compose.Server{Home: home, Data: live.Data}
	if working := l.now.layoutOf(l.p.Was.Run); working != nil {
		server.Unset = working.Unset
	}
	d, err := define(ctx, l.s, server, image)
	if err != nil {
		return err
	}

	l.p.Image = image
	l.p.Project = d.Document.Name
	l.p.Directory = d.layout.Directory
	l.p.Layout = d.layout
	l.planAdoption(ctx)
	l.describeRelease(ctx, d)
	if err := l.keepImages(ctx, d, live); err != nil {
		return err
	}

	for _, n := range d.Notes {
		if n.IsAboutShipping() { // a script's log must show it too
			l.Lead("compose/"+n.Key, l.s.Name, "%s", n.Text)
		}
	}
	l.ComposeNotes(l.s, d.Notes)
	l.noteMovedTags(ctx, d, live)
	l.judgeChanges(ctx, d, live)
	l.followUpgrades(l.now.History, &d.Document)
	l.judgeData(ctx, d)
	l.judgeDatabases(ctx, d)
	l.judgeProxies(ctx, d, live)
	l.judgeNeighbours(ctx, d)
	l.judgeExposure(ctx, d)
	l.p.Setups.Judge(ctx, &l.Findings, l.world, l.s, l.p.Run, l.args["start-missing"] == "true")
	return l.planOptions(ctx)
}

func (l *planner) describeRelease(ctx context.Context, d *definition) {
	web := d.part(l.s.Compose.Service)
	repository, tag := familiarName(web.Image)
	if web.Build != nil {
		repository = cmp.Or(repository, l.s.Image)
		tag = l.env.Now().UTC().Format("20060102-150405")
	}

	l.p.Will = deployed.Release{Image: strings.TrimSuffix(repository+":"+tag, ":"), Version: tag, Run: l.p.Run, By: l.env.Actor.User, At: l.env.Now()}
	if l.args["image"] == deployed.LiveImage {
		l.p.Will.Image = l.p.Was.Image
		l.p.Will.Version = l.p.Was.Version
	}
	l.p.Release = l.p.Will
	l.p.Colour = l.p.To

	if l.args["image"] == deploy.ComposeImage {
		l.p.Origin = deploy.JudgeCheckout(ctx, &l.Findings, l.present.Service, l.p.Was)
	}
	l.p.Origin.Project = l.p.Project
	l.p.Origin.Environment = l.s.Environment
	l.p.Origin.Engines = l.s.Engines
}

func (l *planner) planOptions(ctx context.Context) (err error) {
	l.p.Migration = l.args["contract-migration"] == "true"
	l.p.SkipJobs = l.args["skip-jobs"] == "true"
	l.p.Hooks = services.Hooks(l.s, fleet.BeforeDeploy, fleet.AfterDeploy, fleet.BeforeSwap, fleet.AfterSwap, fleet.AfterRollback)
	if l.args["swap"] != "true" {
		if l.p.SkipJobs {
			return refuseArgument("for a service deployed in place, jobs run only with --swap; leave out --skip-jobs")
		}
		return nil
	}

	l.p.Swap = &l.p.move
	l.judgeRepeat()
	if l.p.SkipJobs {
		l.Add("job/skipped", actions.Warn, l.s.Name, "the release starts without its jobs")
	}
	if l.s.Backups.BeforeMigration && l.p.Was.Run != "" { // any start may migrate
		l.p.Backup, err = backup.NewDir(l.s, l.p.Run, l.env.Now())
		if found, unread := data.Read(ctx, l.world, l.s); unread == nil { // otherwise its step fails, and stalls nobody
			l.p.Expired = backup.PlanBeforeMigration(ctx, &l.Findings, l.env, l.world, found, l.p.Backup)
		}
	}
	return err
}

// keepImages fills in the images that need no pull: a database's own, as with "docker compose up", and all for @live.
func (l *planner) keepImages(ctx context.Context, d *definition, live *record.Layout) error {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()

	wantsLive := l.args["image"] == deployed.LiveImage
	if wantsLive && live.Members == nil {
		return refuseArgument("%s has no live release in place; deploy without %s", l.s.Name, deployed.LiveImage)
	}
	for i, m := range l.p.Layout.Members {
		was, part := live.Member(m.Name), d.part(m.Name)
		isSettled := m.Database && m.Named == was.Named && part.Build == nil && part.PullPolicy != "always"
		if was.Image == "" || !wantsLive && !isSettled {
			continue
		}

		if _, err := l.engine.ImageOf(ctx, was.Image); err == nil {
			l.p.Layout.Members[i].Image = was.Image
			l.p.Layout.Members[i].Named = was.Named
		} else if wantsLive {
			return err
		}
	}
	return nil
}

// judgeChanges says how the release differs from the live one.
func (l *planner) judgeChanges(ctx context.Context, d *definition, live *record.Layout) {
	var names []string
	for _, m := range l.p.Layout.Members {
		names = append(names, m.Name)
	}
	if live.Members == nil || l.p.Was.Run == "" {
		l.Lead("digest/release", l.s.Name, "Compose runs %s, from %s on %s", human.Few(names, 8), l.p.Directory, l.s.Engines[0])
		if l.adopted != nil {
			l.judgeAdopted()
			l.judgeVariables(ctx, d, l.adopted)
		}
		return
	}

	l.ComposeNotes(l.s, d.findStaleAssets())
	for _, m := range l.p.Layout.Members {
		switch was := live.Member(m.Name); {
		case was.Name == "":
			l.Lead("differs/parts", l.s.Name, "gains the part %s", m.Name)
		case was.Named != m.Named:
			l.judgeImage(was, m)
		case was.Sum != m.Sum && m.Database:
			l.Lead("differs/settings", l.s.Name, "the database %s restarts, since its settings, variables or files have changed", m.Name)
		case was.Sum != m.Sum:
			l.Lead("differs/settings", l.s.Name, "%s gets new settings, variables or files", m.Name)
		}
	}
	for _, was := range live.Members {
		if !slices.Contains(names, was.Name) {
			l.Lead("differs/parts", l.s.Name, "no longer has the part %s; its volumes stay", was.Name)
		}
	}
	l.judgeVariables(ctx, d, live)
	l.judgeLostFiles(d, live)
	l.noteOpenParts()
}

func (l *planner) judgeVariables(ctx context.Context, d *definition, live *record.Layout) {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()

	var variables record.Variables
	for _, m := range l.p.Layout.Members {
		c := l.now.predecessorOf(l.s, m.Name, l.p.Was.Run)
		if c == nil || live.Member(m.Name).Sum == m.Sum {
			continue
		}
		original, err := l.engine.Original(ctx, c.ID)
		image, unread := l.engine.ImageOf(ctx, c.ImageID)
		if err = cmp.Or(err, unread); err != nil {
			l.Unseen("differs/unread", actions.Warn, l.s.Name, "cannot tell whether %s keeps its variables: %v", m.Name, err)
			continue
		}

		today := d.specOf(m.Name)
		today.Config.Env = slices.Concat(image.Env, today.Config.Env)
		variables.Compare(original.Settings(), "", today)
	}
	l.ChangedVariables(l.s, variables)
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

// judgeRepeat warns of the same versions and settings as in a release that has failed. A build or a tag such as
// latest may have changed since.
func (l *planner) judgeRepeat() {
	isSame := func(a, b record.Member) bool { return a.Name == b.Name && a.Named == b.Named && a.Sum == b.Sum }
	for _, r := range l.now.Releases {
		isVersion := r.Version == l.p.Will.Version && strings.ContainsAny(r.Version, "0123456789")
		if isVersion && r.Layout != nil && slices.EqualFunc(r.Layout.Members, l.p.Layout.Members, isSame) {
			l.Include(services.CheckEarlierFailure(l.present.Service, nil, deployed.Release{Run: r.Run, Version: r.Version}))
			return
		}
	}
}

// judgeData blocks a release that would start without the live data, or could not read it.
func (l *planner) judgeData(ctx context.Context, d *definition) {
	var storage []docker.Storage
	for _, m := range l.p.Layout.Members {
		storage = append(storage, d.Document.Storage(m.Name)...)
	}
	deploy.JudgeWriters(&l.Findings, l.env, l.present.Service, l.now.picture, storage)
	if l.p.Was.Run == "" && l.now.Change.Run != "" {
		return // no release has worked yet
	}

	members := l.p.Layout.Members
	if live := l.now.layoutOf(l.p.Was.Run); live != nil {
		members = slices.Concat(members, live.Members)
	}
	for _, m := range members {
		c := l.now.predecessorOf(l.s, m.Name, l.p.Was.Run)
		if c == nil {
			continue
		}
		for _, had := range c.Storage {
			isMounted := slices.ContainsFunc(storage, func(m docker.Storage) bool { return m.Source() == had.Source() })
			inheritsMounts := d.Document.Services[m.Name]["volumes_from"] != nil
			if stays := l.p.Layout.Member(m.Name).Name != ""; stays && !inheritsMounts {
				isMounted = data.IsKept(had, d.Document.Storage(m.Name))
			}
			if data.IsIn(had) && !isMounted && !d.carriesOver(c, m, had) {
				l.AddOnce("data/left", actions.Block, l.s.Name, "the live files of %s at %s are in %s, and this release would not use them: mount the same storage again, or move the data first and then override this", m.Name, had.Path, had.Source())
			}
		}
	}
}

// judgeDatabases finds what a new container alone would get wrong, and the databases of other environments.
func (l *planner) judgeDatabases(ctx context.Context, d *definition) {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()

	var specs []docker.Spec
	for _, m := range l.p.Layout.Members {
		specs = append(specs, d.specOf(m.Name))
		if !m.Database || l.now.keepsRunning(m) {
			continue
		}

		c, base := cmp.Or(l.now.containersOf(m.Name)...), d.part(m.Name).Base
		if err := deploy.CheckUpgraded(l.now.History, l.s.Engines[0], m.Name, base); err != nil {
			l.Refuse("replace/major", l.s.Name+"/"+m.Name, "%v", err)
		} else if c == nil {
			continue
		} else if err := deploy.CheckMajorVersion(ctx, l.engine, c, base); err != nil {
			l.Refuse("replace/major", l.s.Name+"/"+m.Name, "%v", err)
		} else if dump.Knows(sharing.ServerIn(c)) {
			deploy.JudgePassword(ctx, &l.Findings, l.engine, l.s, c, compose.Container{Spec: d.specOf(m.Name)})
		}
	}
	deploy.JudgeOutside(ctx, &l.Findings, l.env, l.world, l.s, l.now.picture, specs)
}

// judgeProxies asks the project's own proxies whether they could start again, unless the release changes them.
func (l *planner) judgeProxies(ctx context.Context, d *definition, live *record.Layout) {
	var restarted []*docker.Container
	for _, m := range l.p.Layout.Members {
		if part := d.part(m.Name); compose.IsProxyImage(part.Base) && !part.Built && live.Member(m.Name).Sum == m.Sum {
			restarted = append(restarted, l.now.containersOf(m.Name)...)
		}
	}
	if restarted == nil || l.args["swap"] != "true" {
		return
	}

	found, err := containers.CheckProxies(ctx, l.env, l.world, restarted)
	if l.Findings = append(l.Findings, found...); err != nil {
		l.Unseen("proxy/unread", actions.Warn, l.s.Name, "cannot tell whether its proxy can start again: %v", err)
	}
}

// carriesOver reports whether nothing of an unnamed volume is lost: the new container inherits it, or it is
// blue-green's copy of a relative directory, and moves there.
func (d *definition) carriesOver(c *docker.Container, m record.Member, had docker.Storage) bool {
	if d.part(m.Name).Name == "" {
		return had.Unnamed && !m.Database
	}
	source := sourceAt(d.Document, m.Name, had.Path)
	return had.Unnamed && (source == "" || isOfBlueGreen(c) && isWithin(source, d.layout.Directory))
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
func (l *planner) judgeNeighbours(ctx context.Context, d *definition) {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()
	engine := l.s.Engines[0]

	requireExternal := func(kind string, defined map[string]compose.Object, lacks func(context.Context, ...string) ([]string, error)) {
		for _, key := range slices.Sorted(maps.Keys(defined)) {
			if defined[key]["external"] != true {
				continue
			}
			if missing, err := lacks(ctx, defined[key].Text("name")); err != nil {
				l.Unseen("engine/unread", actions.Block, engine, "does not answer: %v", err)
			} else if missing != nil {
				l.Add(kind+"/missing", actions.Block, engine, "has no %s %s, which the Compose file marks as external: run docker %[1]s create %[2]s there", kind, missing[0])
			}
		}
	}
	requireExternal("network", d.Document.Networks, l.engine.LacksNetworks)
	requireExternal("volume", d.Document.Volumes, l.engine.LacksVolumes)

	for _, c := range l.now.listNeighbours() {
		for _, m := range l.p.Layout.Members {
			if taken := findClash(d.Document.Services[m.Name], c); taken != "" {
				l.AddOnce("depends_on/taken", actions.Block, engine, "cannot start %s: %s already uses its %s; change that in the Compose file", m.Name, c.Name, taken)
			}
		}
	}

	for _, other := range record.Owners(l.p.Project, l.now.picture.Containers, nil) {
		if other != l.s.Name {
			l.Refuse("in-place/shared", l.s.Name, "would replace containers of %s, which has the Compose project %s too: give each its own project", other, l.p.Project)
		}
	}
	for _, x := range l.world.Proxies(l.s.Name) {
		for _, route := range l.s.Routes {
			if !x.OwnsFile() {
				l.Lead("proxy/route", l.s.Name+"/"+x.Spec().Name, "must send %s to port %d; add that rule yourself, because Ringside does not write or check it", route, route.Publish)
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
			if sameAddress && has.Public != 0 && wanted.Text("published") == fmt.Sprint(has.Public) && wanted.Text("protocol") == has.Protocol {
				return "port " + wanted.Text("published")
			}
		}
	}
	return ""
}
