package inplace

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/deploy"
	"ringside/actions/services/gate"
	"ringside/actions/services/lock"
	"ringside/actions/services/swap"
	"ringside/backends/base/human"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// planner reads a service, and fills in the parameters and the findings of a plan.
type planner struct {
	services.Findings
	server
	Back    bool // the plan is a rollback
	env     *actions.Env
	args    actions.Args
	present services.Present
	now     state
	adopted *record.Layout // what "docker compose up" has started, or nil
	plan    params

	publishedDatabase string                   // see findPublishedDatabase
	awaitDiscarded    func() services.Findings // see checkDiscarded
}

func (strategy Strategy) newPlanner(ctx context.Context, env *actions.Env, s fleet.Service, kind string, args actions.Args) (p *planner, err error) {
	p = &planner{env: env, args: args, plan: params{Strategy: fleet.InPlace, Kind: kind, Run: actions.NewID(env.Now()), Service: s.Name}}
	p.Back = p.plan.isRollback()
	if p.server, err = strategy.findServer(s); err != nil {
		return nil, err
	}
	if err := p.refuseCanary(); err != nil {
		return nil, err
	}

	p.awaitTraefik(ctx, func() services.Present { return services.NowWithin(ctx, env, p.world, s, askLimit) })
	if err := p.present.EngineErr(s.Engines[0]); err != nil {
		return nil, fmt.Errorf("nothing was changed: %w", err)
	}
	if kind == deployID {
		p.plan.Run = services.AfterAllReleases(p.plan.Run, p.present)
		if p.plan.Setups, err = deploy.PresumeProxies(ctx, p.world, &p.present); err != nil {
			return nil, err
		}
		p.service.Compose.Project = deploy.PinProject(ctx, &p.Findings, env, p.world, p.present.Service)
	}
	if p.now, err = p.read(ctx); err != nil {
		return nil, err
	}
	return p, p.findLive()
}

func (p *planner) refuseCanary() error {
	const why = "a service deployed in place runs only one release at a time"

	asked := p.args[swap.CanaryArg.Name]
	if shares, _ := fleet.ParseShares(asked); shares != nil {
		return refuseArgument("no canary for %s, and nothing was changed: %s; leave out --canary", p.service.Name, why)
	}
	if p.service.Canary.Shares != nil && asked == "" && !p.Back {
		p.Add("canary/skipped", actions.Note, p.service.Name, "all users move at once, without the usual canary: %s", why)
	}
	return nil
}

// findLive sets the release and the colour that the plan leaves. A deploy or a swap starts from where it will
// have ended an unfinished change.
func (p *planner) findLive() error {
	change := p.now.Change
	p.plan.Serial = change.Serial
	endsChange := change.IsUnfinished() && !p.Back
	stays := change.Phase == record.Finished || (endsChange && p.now.hasOpened(p.service, p.present.Live))
	if endsChange && !stays {
		change = p.now.findUnfinished()
	}

	recorded := change.From
	colour := change.Colour.Other()
	if stays {
		recorded = change.To
		colour = change.Colour
	}

	p.plan.From = p.present.Live
	if endsChange {
		p.plan.From = colour
	}
	if p.Back {
		p.plan.From = cmp.Or(p.plan.From, colour)
		p.Include(services.CheckSilentProxies(p.present, actions.Warn, "requests through it will not reach the release; resume the run when it answers again"))
	} else {
		p.Include(services.CheckProxies(p.present, false))
		p.Include(services.CheckSilentProxies(p.present, actions.Block, "Ringside would be unable to bring the site back online"))
	}
	if p.plan.From == "" {
		return swap.Undecided(p.service.Name, p.present, p.Findings)
	}
	p.plan.To = p.plan.From.Other()

	p.plan.Was, _ = p.present.Colour(p.plan.From).Release()
	if r := p.now.Release(p.plan.Was.Run); r != nil && !r.At.IsZero() { // a rollback makes its containers again
		p.plan.Was.At = r.At
	}

	release := p.now.Release(recorded)
	hasLostContainers := p.plan.Was.Run == "" && release != nil && release.Kept
	if change.IsUnfinished() || hasLostContainers {
		p.plan.Was = describeRecord(release)
	}
	return nil
}

func describeRecord(r *record.Release) deployed.Release {
	if r == nil {
		return deployed.Release{}
	}
	return deployed.Recorded(*r)
}

// setTarget makes a stored release the one that users get.
func (p *planner) setTarget(r *record.Release) {
	p.plan.Will = describeRecord(r)
	p.plan.Project = r.Project
	p.plan.Directory = r.Layout.Directory
	p.plan.Layout = *r.Layout
	p.plan.Migration = r.Contract && !p.Back
}

func (p *planner) planSwap(context.Context) error {
	var newest *record.Release
	if p.now.Releases != nil {
		newest = &p.now.Releases[0]
	}
	isStored := newest != nil && newest.Layout != nil
	isLive := isStored && newest.Run == p.plan.Was.Run && !p.now.Change.IsUnfinished()
	if !isStored || isLive {
		return advice.Errorf("nothing to swap to; %w: no newer release is ready. Deploy first: %s", actions.ErrNoWay, advice.Command("deploy", p.service.Name))
	}

	p.setTarget(newest)
	if p.plan.Was.Run == "" && p.now.members != nil { // its deploy has adopted them
		p.plan.Was = describeRecord(p.now.Release(newest.Layout.Previous))
	}
	p.Include(services.CheckEarlierFailure(p.present.Service, nil, p.plan.Will))
	p.plan.Hooks = services.Hooks(p.service, fleet.BeforeSwap, fleet.AfterSwap, fleet.AfterRollback)
	return nil
}

func (p *planner) planRollback(ctx context.Context) error {
	if p.now.Change.IsUnfinished() {
		p.now.reviewCopy(p.service, p.routes())
	}
	change := p.now.Change
	withData := p.args[withDataArg.Name] == "true"
	wasRollback := p.now.Change.IsRollingBack()
	wasLive := p.now.hasOpened(p.service, p.present.Live) && change.Fault == ""
	if wasRollback && change.IsUnfinished() && !wasLive { // it may have been ending a deploy
		change = p.now.findUnfinished()
		wasRollback = change.To == p.now.Change.To
	}

	var target, saved string
	left := p.now.layoutOf(p.plan.Was.Run)
	switch {
	case change.IsUnfinished() && !wasRollback:
		target = change.From
		saved = change.Saved
		p.plan.Ends = true
		p.plan.WasNeverLive = !wasLive
		p.plan.move = move{From: change.Colour, To: change.Colour.Other(), Was: describeRecord(p.now.Release(change.To))}
	case change.Phase == record.Returned && !wasRollback && (withData || change.Fault != ""): // the release is back already, but not its data
		target = change.From
		saved = change.Saved
	case left != nil:
		target = left.Previous
		saved = left.Saved
	}

	saved = cmp.Or(change.LastGood, saved)

	r := p.now.Release(target)
	switch {
	case r == nil:
		return fmt.Errorf("nothing to roll back to; %w: the server has no earlier release of %s in place", actions.ErrNoWay, p.service.Name)
	case r.Layout == nil:
		return advice.Errorf("%w: the previous release was not deployed in place, or is no longer kept. Deploy it again, or run: %s", actions.ErrNoWay, advice.Command("runs rollback", change.Run))
	case withData && saved == "":
		return advice.Errorf("%w: the server has no copy of the data from before this release; see %s", actions.ErrNoWay, advice.Command("services restore"))
	default:
		p.setTarget(r)
	}

	switch {
	case withData:
		p.plan.Restore = saved
		p.Add("data/restored", actions.Warn, p.service.Name, "users lose what they have written since %s; a copy stays on the server. In a mount larger than 1 GiB, only SQLite files are restored", p.describeCopy())
		if change.Saved == saved && change.Unmigrated != "" {
			p.plan.KeepsJob = true
			p.Add("data/migrated", actions.Warn, p.service.Name, "this does not undo the job of an earlier run; the data from before that job is in %s", change.Unmigrated)
		}
	case p.plan.Ends && change.MayRestore():
		p.Lead("data/restored", p.service.Name, "its data is restored too, unless users could reach the site after the data was saved")
	case p.plan.WasNeverLive:
		p.Lead("job/stays", p.service.Name, "the data is not restored; if %s cannot start on it, the site stays down", p.plan.newName())
		swap.Migrations(&p.Findings, p.present.Service, false, false)
	default:
		p.Lead("job/stays", p.service.Name, "the data is not restored; if %s does not work on it, users get %s again", p.plan.newName(), p.plan.oldName())
		swap.Migrations(&p.Findings, p.present.Service, false, false)
	}

	if failure := p.now.Failure(r.Run, ""); failure != nil && failure.Trial == record.Watch && r.Run != p.plan.Was.Run {
		p.Include(services.CheckEarlierFailure(p.present.Service, nil, deployed.Release{Run: r.Run, Version: r.Version, Given: r.Name}))
	}
	if !p.plan.Ends && !withData {
		p.judgeRollbackData(p.now.layoutOf(p.plan.Was.Run))
	}
	p.plan.Rival = lock.FindRival(ctx, &p.Findings, p.env, p.service, services.Runs(ctx, p.env, p.service), lock.Read(ctx, p.world, p.service)).Run
	p.plan.Hooks = services.Hooks(p.service, fleet.BeforeRollback, fleet.AfterRollback)
	return nil
}

// describeCopy says when the data that the plan restores was saved.
func (p *planner) describeCopy() string {
	at, ok := actions.TimeOfID(p.plan.Restore)
	if !ok {
		return "the end of " + p.plan.newName()
	}
	return fmt.Sprintf("%s (%s ago)", at.Local().Format("2 Jan 15:04"), human.Rounded(p.env.Now().Sub(at)))
}

// describeUnsaved says what a copy lacks. The record knows that only of the last change's copy.
func describeUnsaved(last record.Change, saved string) string {
	if last.Saved != saved || len(last.Unsaved) == 0 {
		return ""
	}
	return " Not saved, and so not restored: " + human.Few(last.Unsaved, 4) + "."
}

func (m move) oldName() string { return cmp.Or(m.Was.NameBeside(m.Will), "nothing") }
func (m move) newName() string { return cmp.Or(m.Will.NameBeside(m.Was), "nothing") }

func (p *planner) finish(ctx context.Context) (*actions.Plan, error) {
	if p.plan.Kind == deployID {
		p.plan.Origin.Requested = lock.ReadRequestTime(ctx, p.world, p.service)
		if err := lock.CheckNewest(ctx, p.service, p.now.History, p.plan.Was.Run, p.plan.Origin.Requested); err != nil {
			return nil, err
		}
	}

	if p.plan.Kind != deployID && p.plan.movesUsers() {
		p.checkDiscardedByStored(ctx)
	}

	var ending string
	if p.now.Change.IsUnfinished() && (p.plan.Swap != nil || p.plan.Kind == swapID) {
		ending = p.planEnding(ctx)
	} else if p.plan.movesUsers() && !p.Back {
		p.judgeJobsOf(p.now)
	}
	if p.plan.movesUsers() {
		p.planDowntime()
		p.judgeWebPort()
		p.planGate(ctx)
		p.noteLiveAnswers(ctx)
		p.inheritFrontPage()
		p.planRouteTests(ctx)
		p.Include(services.CheckRestore(p.service, record.History{Restore: p.now.Restore})) // it completes that of a change itself
	}
	p.plan.Takeover = lock.Lock{World: p.world, Service: p.service, Back: p.Back, Deploys: p.plan.Kind == deployID, Rival: p.plan.Rival}.Check(ctx, &p.Findings, p.env)
	if p.awaitDiscarded != nil {
		p.Include(p.awaitDiscarded())
	}

	plan, err := newRun(p.server, p.plan).buildPlan(p.env)
	if err != nil {
		return nil, err
	}

	plan.Findings = p.LeadingFirst()
	plan.Outcome = strings.TrimSpace(ending + " " + plan.Outcome)
	if p.plan.Restore != "" {
		plan.Outcome = "The data goes back to " + p.describeCopy() + ": users lose what they have written since." + describeUnsaved(p.now.Change, p.plan.Restore)
	}
	for i := range plan.Moves {
		plan.Moves[i].WasDown = p.now.Change.IsUnfinished() && !p.now.hasOpened(p.service, p.present.Live)
	}
	return plan, nil
}

// planDowntime says what stops, and what a failure can bring back.
func (p *planner) planDowntime() {
	var stopped, open []string
	restartsFirst := p.plan.Unfinished != nil && !p.plan.Unfinished.Accepts && p.plan.Was.Run != ""
	for _, c := range findReplaced(p.now, &p.plan.Layout, p.now.layoutOf(p.plan.Was.Run), p.adopted) {
		if !services.IsActive(c) && !restartsFirst {
			continue
		}
		p.plan.Stops = append(p.plan.Stops, c.Name)

		name := cmp.Or(c.Service, fleet.Spoken(c.Name))
		m := p.plan.Layout.Member(c.Service)
		live := p.now.layoutOf(p.plan.Was.Run).Member(c.Service)
		isAsLive := m.Sum == live.Sum && m.Named == live.Named
		if isAsLive && m.Database && m.Image == "" {
			name += " (only if its image changes)"
		}
		stopped = append(stopped, name)
	}
	for _, m := range p.plan.Layout.Members {
		if p.now.keepsRunning(m) {
			p.plan.Databases = append(p.plan.Databases, p.now.containersOf(m.Name)[0].Name)
		}
		if m.Public && !m.Late {
			open = append(open, m.Name)
		}
	}

	p.plan.Colours = map[string]string{}
	for _, c := range p.present.LiveContainers("") {
		if c.Labels[labelPart] == "" && c.Labels[fleet.LabelService] != "" && !record.Adopted(c) {
			p.plan.Colours[c.ID] = c.Policy
		}
	}
	if stopped == nil {
		return
	}

	slices.Sort(stopped)
	p.Lead("in-place/downtime", p.service.Name, "is down while Ringside stops %s, saves the data, and starts and tests %s", human.Few(slices.Compact(stopped), 6), p.plan.newName())
	if !p.Back {
		p.noteRestore(open)
	}
	swap.Migrations(&p.Findings, p.present.Service, p.plan.Migration, true)
}

// judgeWebPort finds a container that has taken the idle colour's port. Nothing holds that between releases.
func (p *planner) judgeWebPort() {
	ports := p.service.Ports.On(p.service.Engines[0])
	web := compose.Object{}
	web.Publish(ports.IP, ports.Port(p.plan.To), p.service.Ports.Container)

	level := actions.Block
	if p.Back {
		level = actions.Warn
	}
	for _, c := range p.now.listNeighbours() {
		if taken := findClash(web, c); taken != "" {
			p.AddOnce("depends_on/taken", level, p.service.Engines[0], "cannot start %s: %s already uses its %s; give %s a free port under ports: in ringside.yaml", p.service.Compose.Service, c.Name, taken, p.plan.To)
		}
	}
}

func (p *planner) planGate(ctx context.Context) {
	if p.service.Ports.Blue == 0 {
		return
	}
	if _, err := traffic.GateHeaders(ctx, p.service.Gate); err == nil {
		p.plan.Ways = []gate.Way{{Engine: p.service.Engines[0]}}
	} else if !p.Back {
		p.Add("gate/headers", actions.Block, p.service.Name, "the release cannot be tested: %v", err)
	}

	if !p.Back {
		p.Include(services.CheckAddresses(p.present.Service, p.plan.To))
		p.plan.FrontAt = gate.VisitFrontPage(ctx, &p.Findings, p.env, p.world, p.present).WorksAt()
	}
}
