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
	p       params
}

func (x Strategy) newPlanner(ctx context.Context, env *actions.Env, s fleet.Service, kind string, args actions.Args) (l *planner, err error) {
	l = &planner{env: env, args: args, p: params{Strategy: fleet.InPlace, Kind: kind, Run: actions.NewID(env.Now()), Service: s.Name}}
	l.Back = l.p.isRollback()
	if l.server, err = x.findServer(s); err != nil {
		return nil, err
	}
	if err := l.refuseCanary(); err != nil {
		return nil, err
	}

	l.awaitTraefik(ctx, func() services.Present { return services.NowWithin(ctx, env, l.world, s, askLimit) })
	if err := l.present.EngineErr(s.Engines[0]); err != nil {
		return nil, fmt.Errorf("nothing was changed: %w", err)
	}
	if kind == deployID {
		if l.p.Setups, err = deploy.PresumeProxies(ctx, l.world, &l.present); err != nil {
			return nil, err
		}
		l.s.Compose.Project = deploy.PinProject(ctx, &l.Findings, env, l.world, l.present.Service)
	}
	if l.now, err = l.read(ctx); err != nil {
		return nil, err
	}
	return l, l.findLive()
}

func (l *planner) refuseCanary() error {
	const why = "a service deployed in place runs only one release at a time"

	asked := l.args[swap.CanaryArg.Name]
	if shares, _ := fleet.ParseShares(asked); shares != nil {
		return refuseArgument("no canary for %s, and nothing was changed: %s; leave out --canary", l.s.Name, why)
	}
	if l.s.Canary.Shares != nil && asked == "" && !l.Back {
		l.Add("canary/skipped", actions.Note, l.s.Name, "all users move at once, without the usual canary: %s", why)
	}
	return nil
}

// findLive sets the release and the colour that the plan leaves. A deploy or a swap starts from where it will
// have ended an unfinished change.
func (l *planner) findLive() error {
	change := l.now.Change
	l.p.Serial = change.Serial
	endsChange := change.IsUnfinished() && !l.Back
	stays := change.Phase == record.Finished || (endsChange && l.now.hasOpened(l.s, l.present.Live))
	if endsChange && !stays {
		change = l.now.findUnfinished()
	}

	recorded, colour := change.From, change.Colour.Other()
	if stays {
		recorded, colour = change.To, change.Colour
	}

	l.p.From = l.present.Live
	if endsChange {
		l.p.From = colour
	}
	if l.Back {
		l.p.From = cmp.Or(l.p.From, colour)
		l.Include(services.CheckSilentProxies(l.present, actions.Warn, "its users reach the release only when this proxy is back; then resume the run"))
	} else {
		l.Include(services.CheckProxies(l.present, false))
		l.Include(services.CheckSilentProxies(l.present, actions.Block, "Ringside would be unable to reopen the site"))
	}
	if l.p.From == "" {
		return swap.Undecided(l.s.Name, l.present, l.Findings)
	}
	l.p.To = l.p.From.Other()

	l.p.Was, _ = l.present.Colour(l.p.From).Release()
	if r := l.now.Release(l.p.Was.Run); r != nil && !r.At.IsZero() { // a rollback makes its containers again
		l.p.Was.At = r.At
	}
	if r := l.now.Release(recorded); change.IsUnfinished() || l.p.Was.Run == "" && r != nil && r.Kept {
		l.p.Was = describe(r)
	}
	return nil
}

func describe(r *record.Release) deployed.Release {
	if r == nil {
		return deployed.Release{}
	}
	return deployed.Release{Image: r.Image, Version: r.Version, Digest: r.Digest, Run: r.Run, By: r.By, At: r.At}
}

// aimAt makes a stored release the one that users get.
func (l *planner) aimAt(r *record.Release) {
	l.p.Will = describe(r)
	l.p.Project = r.Project
	l.p.Directory = r.Layout.Directory
	l.p.Layout = *r.Layout
	l.p.Migration = r.Contract && !l.Back
}

func (l *planner) planSwap(context.Context) error {
	var newest *record.Release
	if l.now.Releases != nil {
		newest = &l.now.Releases[0]
	}
	if newest == nil || newest.Layout == nil || (newest.Run == l.p.Was.Run && !l.now.Change.IsUnfinished()) {
		return advice.Errorf("nothing to swap to; %w: no newer release is ready. Deploy first: %s", actions.ErrNoWay, advice.Command("deploy", l.s.Name))
	}

	l.aimAt(newest)
	if l.p.Was.Run == "" && l.now.members != nil { // its deploy has adopted them
		l.p.Was = describe(l.now.Release(newest.Layout.Previous))
	}
	l.Include(services.CheckEarlierFailure(l.present.Service, nil, l.p.Will))
	l.p.Hooks = services.Hooks(l.s, fleet.BeforeSwap, fleet.AfterSwap, fleet.AfterRollback)
	return nil
}

func (l *planner) planRollback(ctx context.Context) error {
	change, withData := l.now.Change, l.args[withDataArg.Name] == "true"
	wasRollback := l.now.IsRollingBack()

	var target, saved string
	switch left := l.now.layoutOf(l.p.Was.Run); {
	case change.IsUnfinished() && !wasRollback:
		target, saved = change.From, change.Saved
		l.p.Ends = true
		l.p.move = move{From: change.Colour, To: change.Colour.Other(), Was: describe(l.now.Release(change.To))}
	case change.Phase == record.Returned && !wasRollback && withData: // the release is back already, but not its data
		target, saved = change.From, change.Saved
	case left != nil:
		target, saved = left.Previous, left.Saved
	}

	switch r := l.now.Release(target); {
	case r == nil:
		return fmt.Errorf("nothing to roll back to; %w: the server has no earlier release of %s in place", actions.ErrNoWay, l.s.Name)
	case r.Layout == nil:
		return advice.Errorf("%w: the previous release was not deployed in place, or is no longer kept. Deploy it again, or run: %s", actions.ErrNoWay, advice.Command("runs rollback", change.Run))
	case withData && saved == "":
		return advice.Errorf("%w: the server has no copy of the data from before this release; see %s", actions.ErrNoWay, advice.Command("services restore"))
	default:
		l.aimAt(r)
	}

	switch {
	case withData:
		l.p.Restore = saved
		l.Add("data/restored", actions.Warn, l.s.Name, "users lose what they have written since %s; a copy stays on the server. In a mount larger than 1 GiB, only SQLite files are restored", l.describeCopy())
		if change.Saved == saved && change.Unmigrated != "" {
			l.p.KeepsJob = true
			l.Add("data/migrated", actions.Warn, l.s.Name, "this does not undo the job of an earlier run; the data from before that job is in %s", change.Unmigrated)
		}
	case l.p.Ends && change.MayRestore():
		l.Lead("data/restored", l.s.Name, "its data is restored too, unless users could reach the site after the data was saved")
	default:
		l.Lead("job/stays", l.s.Name, "the data is not restored; if %s cannot start on it, users get %s again", l.p.newName(), l.p.oldName())
		swap.Migrations(&l.Findings, l.present.Service, false, false)
	}

	if !l.p.Ends && !withData {
		l.judgeReturn(l.now.layoutOf(l.p.Was.Run))
	}
	l.p.Rival = lock.FindRival(ctx, &l.Findings, l.env, l.s, services.Runs(ctx, l.env, l.s), lock.Read(ctx, l.world, l.s)).Run
	l.p.Hooks = services.Hooks(l.s, fleet.BeforeRollback, fleet.AfterRollback)
	return nil
}

// describeCopy says when the data that the plan restores was saved.
func (l *planner) describeCopy() string {
	at, ok := actions.TimeOfID(l.p.Restore)
	if !ok {
		return "the end of " + l.p.newName()
	}
	return fmt.Sprintf("%s (%s ago)", at.Local().Format("2 Jan 15:04"), human.Rounded(l.env.Now().Sub(at)))
}

// describeUnsaved says what a copy lacks. The record knows that only of the last change's copy.
func describeUnsaved(last record.Change, saved string) string {
	if last.Saved != saved || len(last.Unsaved) == 0 {
		return ""
	}
	return " Not saved, and so not restored: " + human.Few(last.Unsaved, 4) + "."
}

func (m move) oldName() string { return cmp.Or(services.NameBeside(m.Was, m.Will), "nothing") }
func (m move) newName() string { return cmp.Or(services.NameBeside(m.Will, m.Was), "nothing") }

func (l *planner) finish(ctx context.Context) (*actions.Plan, error) {
	var ending string
	if l.now.Change.IsUnfinished() && (l.p.Swap != nil || l.p.Kind == swapID) {
		ending = l.planEnding()
	} else if l.p.movesUsers() && !l.Back {
		l.judgeJobsOf(l.now)
	}
	if l.p.movesUsers() {
		l.planDowntime()
		l.judgeWebPort()
		l.planGate(ctx)
		l.Include(services.CheckRestore(l.s, record.History{Restore: l.now.Restore})) // it completes that of a change itself
	}
	l.p.Takeover = lock.Lock{World: l.world, Service: l.s, Back: l.Back, Rival: l.p.Rival}.Check(ctx, &l.Findings, l.env)

	plan, err := newRun(l.server, l.p).plan(l.env)
	if err != nil {
		return nil, err
	}
	plan.Findings = l.LeadingFirst()
	plan.Outcome = strings.TrimSpace(ending + " " + plan.Outcome)
	if l.p.Restore != "" {
		plan.Outcome = "The data goes back to " + l.describeCopy() + ": users lose what they have written since." + describeUnsaved(l.now.Change, l.p.Restore)
	}
	for i := range plan.Moves {
		plan.Moves[i].WasDown = l.now.Change.IsUnfinished() && !l.now.hasOpened(l.s, l.present.Live)
	}
	return plan, nil
}

// planDowntime says what stops, and what a failure can bring back.
func (l *planner) planDowntime() {
	var stopped, open []string
	restartsFirst := l.p.Unfinished != nil && !l.p.Unfinished.Accepts && l.p.Was.Run != ""
	for _, c := range findReplaced(l.now, &l.p.Layout, l.now.layoutOf(l.p.Was.Run), l.adopted) {
		if !services.IsActive(c) && !restartsFirst {
			continue
		}
		l.p.Stops = append(l.p.Stops, c.Name)

		name, m := cmp.Or(c.Service, fleet.Spoken(c.Name)), l.p.Layout.Member(c.Service)
		live := l.now.layoutOf(l.p.Was.Run).Member(c.Service)
		if isAsLive := m.Sum == live.Sum && m.Named == live.Named; isAsLive && m.Database && m.Image == "" {
			name += " (only if its image changes)"
		}
		stopped = append(stopped, name)
	}
	for _, m := range l.p.Layout.Members {
		if l.now.keepsRunning(m) {
			l.p.Databases = append(l.p.Databases, l.now.containersOf(m.Name)[0].Name)
		}
		if m.Public && !m.Late {
			open = append(open, m.Name)
		}
	}

	l.p.Colours = map[string]string{}
	for _, c := range l.present.LiveContainers("") {
		if c.Labels[labelPart] == "" && c.Labels[fleet.LabelService] != "" && !record.Adopted(c) {
			l.p.Colours[c.ID] = c.Policy
		}
	}
	if stopped == nil {
		return
	}

	slices.Sort(stopped)
	l.Lead("in-place/downtime", l.s.Name, "is down while Ringside stops %s, saves the data, and starts and tests %s", human.Few(slices.Compact(stopped), 6), l.p.newName())
	if open != nil && !l.Back {
		l.Add("in-place/open", actions.Note, l.s.Name, "users can reach %s before the test, so a failed release is rolled back without restoring the data", human.Few(open, 4))
	}
	swap.Migrations(&l.Findings, l.present.Service, l.p.Migration, true)
}

// judgeWebPort finds a container that has taken the idle colour's port. Nothing holds that between releases.
func (l *planner) judgeWebPort() {
	at, web := l.s.Ports.On(l.s.Engines[0]), compose.Object{}
	web.Publish(at.IP, at.Port(l.p.To), l.s.Ports.Container)

	level := actions.Block
	if l.Back {
		level = actions.Warn
	}
	for _, c := range l.now.listNeighbours() {
		if taken := findClash(web, c); taken != "" {
			l.AddOnce("depends_on/taken", level, l.s.Engines[0], "cannot start %s: %s already uses its %s; give %s a free port under ports: in ringside.yaml", l.s.Compose.Service, c.Name, taken, l.p.To)
		}
	}
}

func (l *planner) planGate(ctx context.Context) {
	if l.s.Ports.Blue == 0 {
		return
	}
	if _, err := traffic.GateHeaders(ctx, l.s.Gate); err == nil {
		l.p.Ways = []gate.Way{{Engine: l.s.Engines[0]}}
	} else if !l.Back {
		l.Add("gate/headers", actions.Block, l.s.Name, "the release cannot be tested: %v", err)
	}

	if !l.Back {
		l.Include(services.CheckAddresses(l.present.Service, l.p.To))
		l.p.FrontAt = gate.VisitFrontPage(ctx, &l.Findings, l.env, l.world, l.present).WorksAt()
		l.p.AsksFront = l.mayAskFrontPage(ctx)
	}
}

// mayAskFrontPage reports whether a server error at "/" would be the new release's own, before the site is open.
func (l *planner) mayAskFrontPage(ctx context.Context) bool {
	mayBeNeeded := func(m record.Member) bool { return m.Late && m.Name != l.s.OwnProxy.Part }
	switch {
	case l.p.Was.Run == "", l.s.Gate.Path == "/", l.env.Fleet.NoProbes, actions.WantsOnlyBlocks(ctx):
		return false
	case slices.ContainsFunc(l.p.Layout.Members, mayBeNeeded):
		return false
	}
	return l.askFrontPage(ctx, l.p.From) == nil
}
