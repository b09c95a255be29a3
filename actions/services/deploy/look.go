package deploy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	syncs "ringside/actions/registries"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/actions/services/lock"
	"ringside/actions/services/swap"
	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// askLimit is how long an engine may be silent during planning. Its registry may be far away.
const askLimit = 20 * time.Second

// look holds what has been read for a blue-green deploy, and the plan so far. Each kind of check has its own type.
type look struct {
	services.Findings
	*deployment
	env      *actions.Env
	s        fleet.Service
	st       deployed.Service
	want     wanted
	args     actions.Args
	colour   fleet.Colour
	engines  []string // the engines that the colour runs on
	p        params
	found    []found                        // indexed like engines
	labels   map[string]string              // the image's labels, if no engine has the image
	unpushed bool                           // no registry supplies the image, but an engine has it
	projects map[string][]*docker.Container // what "docker compose up" has made, by engine

	tenants   tenants
	longLived []need // all that the release depends on
}

// found holds the results of querying one engine.
type found struct {
	engine           *docker.Engine
	err              error // the engine is unreachable
	digest           string
	resolve          error        // registry error
	bring            *syncs.Bring // the sync that would update the tag in its registry
	asked            error        // error querying a sync
	has              bool         // the engine already has the image
	imageID          string       // only if the image is in no registry
	labels           map[string]string
	size             int64 // size of the live image on this engine; 0 if unknown
	free             int64
	freeOK           bool
	networks         []string    // missing networks
	volumes          []string    // missing external volumes
	roles            []part      // the other roles that run on this engine
	spec             docker.Spec // of the web role
	image            string      // as the file names it
	twins, addresses []string    // see compose.Container
	notes            []compose.Note
	relatives        []compose.Relative
	hostname         string // replaces that of spec
	compose          error
}

func (d *deployment) build(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
	s, err := services.Find(env, targets[0])
	if err != nil {
		return nil, err
	}
	image := args["image"]
	if image == ComposeImage {
		if image, err = imageInFile(ctx, s); err != nil {
			return nil, &actions.ArgumentError{Err: fmt.Errorf("deploy: %w", err)}
		}
	}
	want, err := parseImage(image)
	if err == nil {
		err = want.fits(s)
	}
	if err != nil {
		return nil, &actions.ArgumentError{Err: fmt.Errorf("deploy: image %q: %w", args["image"], err)}
	}
	return d.prepare(ctx, env, s, want, actions.NewID(env.Now()), args)
}

// prepare checks the service, its engines and the image, and returns the plan.
func (d *deployment) prepare(ctx context.Context, env *actions.Env, s fleet.Service, want wanted, run string, args actions.Args) (*actions.Plan, error) {
	if shares, _ := fleet.ParseShares(args[swap.CanaryArg.Name]); shares != nil && args["swap"] != "true" {
		return nil, &actions.ArgumentError{Err: advice.Errorf("deploy: a canary moves users; add %s", advice.Flag("swap"))}
	}
	if s.InPlace {
		return nil, advice.Errorf("%s is deployed in place, which builds its images itself: run %s", s.Name, advice.Command("deploy", s.Name))
	}
	without, err := parseWithout(s, args["without"])
	if err != nil {
		return nil, err
	}
	whole := s
	s = services.Narrowed(whole, without)

	var around tenants
	var wg safe.Group
	wg.Go("read the neighbours of "+s.Name, func() { around = readTenants(ctx, d.World, s) })
	now := services.NowWithin(ctx, env, d.World, s, askLimit)
	wg.Wait()
	setups, err := PresumeProxies(ctx, d.World, &now)
	if err != nil {
		return nil, fmt.Errorf("deploy: %w", err)
	}
	l := &look{deployment: d, env: env, s: s, st: now.Service, args: args, tenants: around}
	l.Include(services.CheckProxies(now, false))
	if now.Live == "" {
		return nil, swap.Undecided("deploy", now, l.Findings)
	}
	l.colour = now.Live.Other()
	if l.engines = s.EnginesOf(l.colour); len(l.engines) == 0 {
		return nil, &actions.ArgumentError{Err: fmt.Errorf("deploy: --without leaves no engine for %s", l.colour)}
	}

	l.pinProject(ctx)
	s.Compose, whole.Compose = l.s.Compose, l.s.Compose

	adoptions := adoptionCheck{l}.adopt(ctx)
	if len(adoptions) > 0 {
		again := services.NowWithin(ctx, env, services.Adopting{World: d.World, Planned: adoptions}, s, askLimit)
		now.Blue, now.Green = again.Blue, again.Green
	}
	runs := services.Runs(ctx, env, s)
	now.History = record.Merge(now.History, services.HistoryIn(runs, s))
	if want.live {
		if want, err = liveImage(now.Service); err != nil {
			return nil, err
		}
	}
	l.st, l.want = now.Service, want

	if now.Colour(l.colour).Empty() {
		l.Include(services.CheckSilentProxies(now, actions.Warn, "no test requests go through it, and its users stay where they are until it is back"))
	} else {
		l.Include(services.CheckSilentProxies(now, actions.Block, fmt.Sprintf("its users may still be on %s, which this deploy replaces", l.colour)))
	}
	l.p = params{Run: run, Service: s.Name, Colour: l.colour, Migration: args["contract-migration"] == "true",
		Release: deployed.Release{Image: want.asked(s.Image), Version: want.tag, By: env.Actor.User, At: env.Now()}}
	l.p.Release.Run, l.p.Silent, l.p.Behind = l.p.Run, now.Silent, now.Behind
	l.p.Origin = record.Origin{Environment: s.Environment, Project: s.Compose.Project, Engines: whole.Engines, Lasting: true}
	l.p.Count, l.p.Headless = s.Ports.Count, s.Headless()
	l.p.Hooks, l.p.Adoptions, l.p.Without = services.Hooks(s, fleet.BeforeDeploy, fleet.AfterDeploy), adoptions, without
	l.p.Was, _ = now.Colour(now.Live).Release()

	l.ask(ctx)
	if err := (imageCheck{l}).locate(ctx); err != nil {
		return nil, err
	}
	if err := l.planPlaces(); err != nil {
		return nil, err
	}
	roles := roleCheck{look: l}
	if err := cmp.Or(roles.judgeRoles(ctx, args), l.judgeNeeds(ctx, args["start-missing"] == "true")); err != nil {
		return nil, err
	}
	l.p.Setups = setups
	setups.Judge(ctx, &l.Findings, d.World, s, run, args["start-missing"] == "true")
	l.judgeSiblings()
	l.judgeUnapplied(ctx, whole)
	volumeCheck{l}.judgeVolumes(ctx)
	differenceCheck{l, dataCheck{l}}.judgeDifferences(ctx)
	repeatCheck{l}.judgeRepeat(ctx)
	engineCheck{l}.judgeEngines(ctx, whole)
	engineCheck{l}.judgeWithout(whole)
	SharedNames(ctx, &l.Findings, s)

	sameImage := want.live || l.p.Was.Digest != "" && l.p.Was.Digest == l.p.Release.Digest
	if !sameImage {
		l.Include(services.CheckEarlierFailure(l.st, runs, l.p.Release))
	}

	front := gate.VisitFrontPage(ctx, &l.Findings, env, d.World, now)
	noteUnsharedAssets(&l.Findings, s, front)
	if args["swap"] == "true" {
		sw := swap.Prepare(env, now, l.p.Run)
		sw.Will, sw.Contract = l.p.Release, l.p.Migration
		sw.Without, sw.Partial = without, l.p.TakeOut != nil
		if err := sw.AddCanary(&l.Findings, now, args[swap.CanaryArg.Name]); err != nil {
			return nil, err
		}
		sw.Carries = l.p.Carries
		sw.NoteOverlap(&l.Findings, l.st)
		sw.Survey(ctx, env, &l.Findings)
		sw.NoteFrontPage(front)
		l.p.Swap = &sw
		swap.Migrations(&l.Findings, l.st, l.p.Migration, s.Has(fleet.Job) && !roles.older || sameImage)
		if !actions.HasFinding(l.Findings, "migration/live") {
			l.Include(services.CheckContract(l.st, l.p.Release, actions.Block))
		}
		l.Include(services.CheckSwitchCosts(l.st, false))
	} else {
		l.Include(services.CheckContract(l.st, l.p.Release, actions.Warn))
	}
	l.p.Ways = gate.ChooseWays(ctx, &l.Findings, services.Without{World: d.World, Silent: now.Silent}, l.st, actions.Warn)
	l.Include(services.CheckRestore(s, l.st.History))
	l.p.Takeover = lock.Check(ctx, &l.Findings, env, d.World, s)
	if err := cmp.Or(l.replaced(ctx), l.planUpkeep(ctx)); err != nil {
		return nil, err
	}
	plan, err := d.plan(env, s, l.p)
	if err == nil {
		plan.Findings = l.LeadingFirst()
		plan.Moves[0].WasDown = !l.p.Headless && len(l.st.Colour(l.st.Live).Serving()) == 0
		if p := l.p; p.Swap == nil {
			was, _ := l.st.Colour(l.st.Live).Release()
			plan.Sides = services.Sides(services.Side{Title: "live now", Colour: l.st.Live, Release: was}, services.Side{Title: "to deploy", Colour: p.Colour, Release: p.Release})
		}
	}
	return plan, err
}

// ask queries all engines concurrently.
func (l *look) ask(ctx context.Context) {
	l.found = make([]found, len(l.engines))
	var wg safe.Group
	for i, name := range l.engines {
		wg.Go("ask "+name, func() {
			ctx, cancel := bound.Silence(ctx, askLimit)
			defer cancel()
			l.found[i] = l.askOne(ctx, name)
		})
	}
	wg.Wait()
}

func (l *look) askOne(ctx context.Context, name string) (f found) {
	e, ok := l.Engine(name)
	if !ok {
		return found{err: fmt.Errorf("engine %s is not in the fleet any more", name)}
	}
	f.engine = e
	if f.err = cmp.Or(l.st.EngineErr(name), l.tenants[name].err); f.err != nil { // cannot tell what the deploy would replace or keep there
		return f
	}
	w := wish{s: l.s, engine: name, remote: services.Remote(e), colour: l.colour, tag: l.want.tag}
	if !l.s.Headless() {
		web, err := w.read(ctx)
		f.spec, f.notes, f.image, f.compose = web.Spec, web.Notes, web.Image, err
		f.twins, f.addresses = web.Twins, web.Addresses
		f.relatives = web.Relatives
	}
	if f.compose == nil {
		f.roles, f.compose = w.roles(ctx)
	}
	if f.compose == nil {
		if f.spec.Config.Hostname != "" {
			w.colour = l.colour.Other()
			other, err := w.read(ctx)
			if f.hostname, f.compose = ownHostname(f.spec, other.Spec, l.colour), err; f.hostname != "" {
				f.notes = append(f.notes, compose.Note{Key: "hostname", Risk: compose.Noticeable,
					Text: fmt.Sprintf("other containers must reach it through the proxy: the hostname %q becomes %q, so that they do not reach the idle colour", f.spec.Config.Hostname, f.hostname)})
			}
		}
	}

	var needs docker.Spec
	if f.compose == nil {
		needs = f.all()
	}

	var networksErr, volumesErr, imageErr, spaceErr error
	var wg safe.Group
	wg.Go("read the networks of "+name, func() { f.networks, networksErr = e.LacksNetworks(ctx, needs.NetworkNames()...) })
	wg.Go("read the volumes of "+name, func() { f.volumes, volumesErr = e.LacksVolumes(ctx, needs.External...) })
	wg.Go("find the image on "+name, func() { imageErr = l.findImage(ctx, name, &f) })
	wg.Go("read the live image on "+name, func() { f.size = l.readLiveSize(ctx, name, e) })
	wg.Go("read the free space of "+name, func() { f.free, f.freeOK, spaceErr = e.Space(ctx) })
	wg.Wait()

	f.err = cmp.Or(networksErr, volumesErr, imageErr, spaceErr)
	return f
}

// findImage fills in what an engine and its registry know of the wanted image.
func (l *look) findImage(ctx context.Context, name string, f *found) error {
	e, repository := f.engine, l.repository(name)
	if id := l.want.local[name]; id != "" {
		img, err := e.ImageOf(ctx, id)
		f.has, f.labels = err == nil, img.Labels
	} else if l.copiesImage() {
		img, err := e.ImageOf(ctx, l.want.asked(repository))
		if f.has, f.labels, f.imageID = err == nil, img.Labels, img.ID; err != nil && !docker.IsNotFound(err) {
			return err
		}
	} else if l.want.live && l.want.local == nil {
		if _, err := e.ImageOf(ctx, l.want.ref(repository)); err == nil {
			f.digest = l.want.digest
		}
	}
	if l.usesRegistry() && f.digest == "" {
		f.digest, f.resolve = e.Resolve(ctx, l.want.ref(repository))
	}
	digest := f.digest
	if digest == "" {
		digest = l.want.digest
	}
	if digest != "" && !l.copiesImage() {
		switch img, err := e.ImageOf(ctx, repository+"@"+digest); {
		case err == nil:
			f.has, f.labels = true, img.Labels
		case !docker.IsNotFound(err):
			return err
		}
	}
	return nil
}

// readLiveSize returns the size of the live image on an engine, or 0 if that is unknown.
func (l *look) readLiveSize(ctx context.Context, name string, e *docker.Engine) int64 {
	live, _ := l.st.Colour(l.st.Live).On(name)
	if live.Lead() == nil {
		return 0
	}
	img, _ := e.ImageOf(ctx, live.Lead().ImageID) // it only refines the estimate of the space needed
	return img.Size
}

func (l *look) repository(engine string) string {
	e, _ := l.env.Fleet.Engine(engine)
	e.Name = engine
	return l.s.Repository(e)
}

// planPlaces turns the engines' answers into findings, and fills in the plan's places.
func (l *look) planPlaces() error {
	for i, f := range l.found {
		name := l.engines[i]
		p := place{Engine: name, Repository: l.repository(name)}
		if f.compose != nil {
			return fmt.Errorf("deploy: %w", f.compose)
		}
		l.p.Carries = listCopies(f.relatives) != nil && l.p.Was.Run != ""
		p.Sum, p.Restart = f.spec.Sum(l.p.Run), f.spec.Policy()
		p.Platform, p.Files, p.Hostname = f.spec.Platform, f.spec.Files != nil, f.hostname
		if l.s.Headless() && len(f.roles) > 0 {
			p.Platform = f.roles[0].Platform
		}
		l.ComposeNotes(l.s, f.notes)
		if f.err != nil {
			engineCheck{l}.judgeSilent(name, f.err)
		}
		for _, n := range f.networks {
			if _, own := f.all().Own[n]; own {
				l.Add("network/created", actions.Note, name, "has no network %s yet: it will be created, as with docker compose up", n)
			} else {
				l.Add("network/missing", actions.Block, name, "has no network %s: run docker network create %[1]s, or start its Compose project", n)
			}
		}
		for _, v := range f.volumes {
			l.Add("volume/missing", actions.Block, name, "has no volume %s, which the Compose file marks as external: create or restore it first", v)
		}
		l.judgeSpace(name, f)
		l.holders(&p, i)
		l.p.Places = append(l.p.Places, p)
	}
	for _, at := range l.st.Colour(l.st.Live).Engines {
		for _, c := range at.Rivals() {
			l.p.Rivals = append(l.p.Rivals, services.ContainerTarget(l.s, at.Engine, c.ID, c.Name))
		}
	}
	var open []string
	for i, f := range l.found {
		if f.spec.HostNetwork() {
			open = append(open, l.engines[i])
		}
	}
	l.Include(services.CheckAddresses(l.st, l.colour, open...))
	return nil
}

// leastFree is the minimum free disk space required for an image.
const leastFree = 256 << 20

func (l *look) judgeSpace(name string, f found) {
	switch need := max(f.size, leastFree); {
	case f.has || f.err != nil:
	case !f.freeOK:
		l.Add("disk/unknown", actions.Note, name, "free disk space is unknown")
	case f.free < need:
		l.Add("disk/full", actions.Block, name, "disk too full: %d MiB free, the image may need %d; free some space first (docker image prune)", f.free>>20, need>>20)
	case f.free < 2*need:
		l.Add("disk/nearly-full", actions.Warn, name, "disk nearly full: %d MiB free, the image may need %d", f.free>>20, need>>20)
	}
}

// holders records the colour's current containers. Running ones will be stopped; the others
// will be removed.
func (l *look) holders(p *place, i int) {
	at := l.st.Colour(l.colour).Engines[i]
	p.Policies = map[string]string{}
	for _, c := range slices.Concat(at.Web(), at.Others, l.spent(at)) {
		t := services.ContainerTarget(l.s, p.Engine, c.ID, c.Name)
		if c.State == docker.Running || c.State == docker.Paused || c.State == docker.Restarting {
			p.Stop, p.Policies[c.ID] = append(p.Stop, t), c.Policy
		} else {
			p.Leftovers = append(p.Leftovers, t)
		}
	}
}

// replaced reports what the deploy destroys: a colour kept for rollback, and any
// sessions still open on it.
func (l *look) replaced(ctx context.Context) error {
	old := l.st.Colour(l.colour)
	if old.Empty() {
		return nil
	}
	l.Include(services.CheckOpenSessions(l.st, old))
	l.Include(services.CheckUnproven(ctx, l.env, l.st, old))
	if l.env.Ledger == nil {
		return nil
	}
	all, err := l.env.Ledger.Holds(ctx)
	if err != nil {
		return err
	}
	for _, h := range all {
		for _, p := range l.p.Places {
			if h.KeepsColour() && slices.ContainsFunc(p.Stop, func(t fleet.Target) bool { return t.Key() == h.Target.Key() }) {
				l.Add("hold/replaced", actions.Note, h.Target.String(), "%s: %s until %s; this deploy replaces it", h.By, h.Why, until(h))
				return nil
			}
		}
	}
	return nil
}

func until(h actions.Hold) string {
	if h.Until.IsZero() {
		return "released"
	}
	return h.Until.Local().Format(time.TimeOnly)
}
