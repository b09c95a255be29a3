package swap

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/actions/services/lock"
	"ringside/actions/services/replicas"
	"ringside/actions/services/workers"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

// Actions returns the package's actions in menu order.
func Actions(w services.World) []actions.Action {
	return []actions.Action{
		(&way{World: w, id: "service.swap", verb: "swap", title: "Swap colours",
			help: "Send a service's users to its idle colour, watch for errors, and keep the old colour for rollback.", hold: true}).action(),
		(&way{World: w, id: "service.rollback", verb: "rollback", title: "Roll back",
			help: "Send a service's users back to the previous release."}).action(),
		retire(w),
		settle(w),
		steer(w, actions.Action{ID: Promote, Verb: "promote", Title: "Promote the canary", Help: "Skip the remaining stages of a running canary, and move all users."}),
		steer(w, actions.Action{ID: Abort, Verb: "abort", Title: "Abort the canary", Help: "Send the users of a canary back to the live colour."}),
	}
}

// way is a direction in which to move users: swap or rollback.
type way struct {
	services.World
	id, verb, title, help string
	hold                  bool // keep the old colour; false for a rollback
}

// Params holds everything needed to rebuild a swap plan.
type Params struct {
	Run      string           `json:"run"`
	Service  string           `json:"service"`
	From     fleet.Colour     `json:"from"`
	To       fleet.Colour     `json:"to"`
	Was      deployed.Release `json:"was"`
	Will     deployed.Release `json:"will"`
	Proxies  []string         `json:"proxies"`        // names, in switch order
	Times    int              `json:"times"`          // test requests required by the gate
	Ways     []gate.Way       `json:"ways,omitempty"` // routes for the test requests
	Verify   time.Duration    `json:"verify"`         // nanoseconds, like the other durations
	Drain    time.Duration    `json:"drain"`
	Hold     time.Duration    `json:"hold"`
	Keep     []fleet.Target   `json:"keep,omitempty"`    // replicas to keep for rollback
	Release  []actions.Hold   `json:"release,omitempty"` // holds to release
	By       string           `json:"by"`
	Takeover []string         `json:"takeover,omitempty"` // markers of dead runs
	Silent   []string         `json:"silent,omitempty"`   // proxies unreachable at planning time
	Deaf     []string         `json:"deaf,omitempty"`     // engines unreachable at planning time
	Partial  bool             `json:"partial,omitempty"`  // an engine is unreachable, so the new colour may lack some servers
	Back     bool             `json:"back,omitempty"`     // a rollback, which broken components must not block
	Blind    []string         `json:"blind,omitempty"`    // proxies that did not count users' errors at planning time

	Canary *Stages `json:"canary,omitempty"` // nil to move all users at once

	Roles    []fleet.RoleKind `json:"roles,omitempty"` // the kinds of roles that follow the users
	Hooks    []fleet.Hook     `json:"hooks,omitempty"`
	Contract bool             `json:"contract,omitempty"` // the old release cannot run any more, so nothing is undone automatically
	Headless bool             `json:"headless,omitempty"` // there are no users to move

	Rival      string                   `json:"rival,omitempty"`       // the run that a rollback takes over from
	KnowsRival bool                     `json:"knows_rival,omitempty"` // this machine can roll that run back
	Replaces   bool                     `json:"replaces,omitempty"`    // that run is about to replace the new colour
	LostWeb    lostWeb                  `json:"lost_web,omitempty"`
	Unrecorded map[string][]record.Part `json:"unrecorded,omitempty"` // see workers.FindUnrecorded
	Adopted    []fleet.Target           `json:"adopted,omitempty"`    // workers and singletons of "docker compose up" that stop
	Without    []string                 `json:"without,omitempty"`    // engines that the plan leaves alone
	TakenOut   []record.Server          `json:"taken_out,omitempty"`  // servers that lack the new colour's release

	PutBack [][]replicas.Server `json:"put_back,omitempty"` // what restarts have left out of the new colour, for each proxy

	Stop    []oldContainer `json:"stop,omitempty"`
	Web     []fleet.Target `json:"web,omitempty"`     // the new colour's containers, which may have to start, and stop if they fail
	Wakes   bool           `json:"wakes,omitempty"`   // the new colour has to start first
	Carries bool           `json:"carries,omitempty"` // see CarryStep

	// Planned holds what each engine had in the new colour at planning time.
	Planned map[string]plannedRelease `json:"planned,omitempty"`
	// Before holds each proxy's counters for the old colour at planning time. Later requests
	// come from users; earlier ones may be test requests or belong to other releases.
	Before map[string]counted `json:"before,omitempty"`
	// Asked is like Before, for all requests. It is empty if there is no old release to compare with.
	Asked map[string]gate.Requests `json:"asked,omitempty"`
	// Waiting is like Before, for the requests that were waiting.
	Waiting map[string]int64 `json:"waiting,omitempty"`
	// Open holds the old colour's open requests at planning time, if it was running.
	Open gate.Open `json:"open,omitempty"`
	// FrontPageAt is the proxy through which "/" was a page at planning time, or "".
	FrontPageAt string `json:"front_page_at,omitempty"`
	// FrontPageTest is the key of the step that tests the new colour's "/" before users move, or "".
	FrontPageTest string `json:"front_page_test,omitempty"`
	// ReportsFrontPage makes the verdict say if "/" fails after the watch.
	ReportsFrontPage bool `json:"reports_front_page,omitempty"`
	// HomeWorked holds the colours whose releases had a working "/" when they passed their watch.
	HomeWorked []fleet.Colour `json:"home_worked,omitempty"`
	// LastUsers holds, by colour, the record of a release whose users were getting errors when they left it.
	LastUsers map[fleet.Colour]sitecheck.Counts `json:"last_users,omitempty"`
	// SkipsHome keeps the ways back from requesting "/".
	SkipsHome bool `json:"skips_home,omitempty"`
	// Login is the 401 or 403 that the live site gave at planning time, or 0.
	Login int `json:"login,omitempty"`
	// Legs holds the responses that users were getting at planning time, by endpoint. See
	// Survey.
	Legs map[string]*endpoint.Report `json:"legs,omitempty"`

	deploys bool // see AfterDeploy
}

func (a *way) action() actions.Action {
	x := actions.Action{ID: a.id, Urgent: !a.hold, Verb: a.verb, Title: a.title, Help: a.help, Takes: fleet.KindService, Why: a.why, Build: a.build, Rebuild: actions.Rebuilding(a.rebuild)}
	x.Menu.Group = actions.GroupRelease
	if a.hold {
		x.Args = []actions.Arg{CanaryArg}
	} else {
		x.TakesOver = lock.GivesWay
	}
	return x
}

// why returns the reason the action does not apply, using only cached state.
func (a *way) why(env *actions.Env, targets []fleet.Target) string {
	st := watched(env, targets)
	if st.Live == "" || st.Share().Percent > 0 {
		return ""
	}
	if other := st.Colour(st.Live.Other()); other.Empty() && known(other) && other.Record().Run == "" && !st.Moving {
		return fmt.Sprintf("%s is empty; nothing to %s to: deploy first", st.Live.Other(), a.verb)
	}
	return ""
}

// watched returns a service from the cached state, or the zero value if it is unknown.
func watched(env *actions.Env, targets []fleet.Target) deployed.Service {
	for _, st := range deployed.Services(env.Fleet, env.State()) {
		if len(targets) == 1 && st.Name == targets[0].Name {
			return st
		}
	}
	return deployed.Service{}
}

func known(c *deployed.ColourState) bool {
	for _, p := range c.Engines {
		if !p.Known || p.Err != nil {
			return false
		}
	}
	return true
}

func (a *way) build(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
	s, err := services.Find(env, targets[0])
	if err != nil {
		return nil, err
	}
	st, locks := lock.NowWithLocks(ctx, env, a.World, s)
	var t services.Findings
	isRollback := !a.hold
	if isRollback && st.Share().Percent > 0 {
		return buildAbort(env, a.World, st)
	}

	runs := services.Runs(ctx, env, s)
	st.History = record.Merge(st.History, services.HistoryIn(runs, s))
	var rival lock.Rival
	if isRollback {
		rival = lock.FindRival(ctx, &t, env, s, runs, locks)
		presume(ctx, env, &t, &st)
	}
	seen := st.Live
	if undoes(rival, st) {
		st.Live = rival.To
	}

	t.Include(services.CheckProxies(st, isRollback))
	if st.Live == "" {
		return nil, Undecided(a.verb, st, t)
	}
	t.Include(services.CheckSilentProxies(st, actions.Warn, fmt.Sprintf("its users stay on %s until it is back; Ringside will then switch it", st.Live)))
	to := st.Live.Other()
	st.Colour(to).Recall()
	without := leaveOut(&st, isRollback)
	if st.Colour(to).Empty() && known(st.Colour(to)) {
		return nil, advice.Errorf("nothing to %s to; %w: users are on %s, and %s is empty. Deploy first: %s", map[string]string{"swap": "swap", "rollback": "roll back"}[a.verb], actions.ErrNoWay, st.Live, to, advice.Action("service.deploy", s.Target()).Needing("image"))
	}
	p := Prepare(env, st, actions.NewID(env.Now()))
	p.Will, _ = st.Colour(to).Release()
	p.Rival, p.Replaces = rival.Run, rival.To == to
	p.KnowsRival = services.IsAtHand(runs, rival.Run)
	p.Without, p.TakenOut = without, st.Colour(to).Record().TakenOut
	p.LostWeb, p.Unrecorded = findLostWeb(st.Colour(to)), workers.FindUnrecorded(runs, st.Service, to)
	p.Wakes = isAsleep(s, st.Colour(to))
	p.Carries = hasCopies(st.Service)
	p.Planned = deployedIn(st.Colour(to))
	if !a.hold {
		p.Hold, p.Keep, p.Back = 0, nil, true
		p.SkipsHome = false // a person has asked for this one request
	}
	awaitDiscarded := p.checkDiscarded(ctx, services.Without{World: a.World, Deaf: p.Deaf}, st, seen)
	defer awaitDiscarded()
	if p.Release, err = HoldsOn(ctx, env, st.Colour(to)); err != nil && !p.Back {
		return nil, err
	}
	if p.Contract = !p.Back && st.Colour(to).Migration(); p.Back {
		p.Hooks = services.Hooks(s, fleet.BeforeRollback, fleet.AfterRollback)
	}
	p.Partial = !known(st.Colour(to)) || p.TakenOut != nil

	judge(ctx, a.World, &t, st, p)
	p.PutBack = findLeftOut(&t, st, to)
	rivalMayStopIt := s.StopOld && !p.Headless && rival.To == p.From // at the end of its watch, while this plan awaits confirmation
	p.Wakes = p.Wakes || rivalMayStopIt
	if s.StopOld || p.Wakes || !p.Back {
		p.Web = listWeb(s, st.Colour(to))
	}
	t.Include(services.CheckSwitchCosts(st.Service, isRollback))
	if p.Back {
		contractOnRecord(ctx, env, &t, st, false)
	}
	if p.Back && rival.To != p.From {
		if next, ok := ahead(ctx, env, st); ok {
			forward(&t, st, runs, next)
		} else if st.Colour(to).Empty() {
			forwardOnRecord(ctx, env, &t, st)
		}
	}
	stays := seen == to
	if stays {
		sayUsersStay(&t, p)
	} else {
		t.Include(services.CheckEarlierFailure(st.Service, runs, p.Will))
	}

	if !p.Back {
		p.judgeDirection(&t, st)
		if group := st.Colour(to).Group(); group != nil {
			t.Include(services.CheckSlotSettings(ctx, services.Without{World: a.World, Silent: p.Silent}, s, to, group.Count))
		}
		if err := p.AddCanary(&t, st, args[CanaryArg.Name]); err != nil {
			return nil, err
		}
		p.Ways = gate.ChooseWays(ctx, &t, services.Without{World: a.World, Silent: p.Silent, Deaf: p.Deaf}, st.Service, actions.Warn)
		p.NoteOverlap(&t, st.Service)
		p.Survey(ctx, env, a.World, &t)
		p.NoteFrontPage(env, s, gate.VisitFrontPage(ctx, &t, env, a.World, st))
	}
	t.Include(services.CheckRestore(s, st.History))
	p.Takeover = p.readLocksAndVariables(ctx, env, services.Without{World: a.World, Deaf: p.Deaf}, &t, st)
	t.Include(awaitDiscarded())
	plan, err := a.plan(env, s, p)
	if err == nil {
		plan.Findings = t
		if p.Back {
			plan.Findings = unblocked(t)
		}
	}
	return plan, err
}

// unblocked downgrades blocks caused by broken or misconfigured components to warnings, so
// that they cannot prevent a rollback.
func unblocked(findings []actions.Finding) []actions.Finding {
	for i, f := range findings {
		if f.Level == actions.Block && (f.Guard == "proxy" || f.Guard == "digest") {
			findings[i].Level = actions.Warn
		}
	}
	return findings
}

// Undecided returns the error for a service whose live colour is unknown.
func Undecided(verb string, st services.Present, findings []actions.Finding) error {
	errs := []error{fmt.Errorf("%s: nothing was changed: the live colour is unknown: %s", verb, st.Why)}
	for _, f := range findings {
		if f.Level == actions.Block {
			errs = append(errs, fmt.Errorf("%s %s", f.Subject, f.Text))
		}
	}
	return errors.Join(errs...)
}

// Prepare returns the parameters for a swap from the live colour to the idle one.
func Prepare(env *actions.Env, st services.Present, run string) Params {
	p := Params{Run: run, Service: st.Name, From: st.Live, To: st.Live.Other(), Times: st.Gate.Times,
		Verify: st.Verify, Drain: st.Drain, Hold: st.Hold, By: env.Actor.User, Silent: st.Silent, Deaf: st.Deaf, Before: map[string]counted{}}
	p.Was, _ = st.Colour(p.From).Release()
	p.SkipsHome = env.Fleet.NoProbes
	p.HomeWorked = listWorkingHomes(st.Service)
	p.LastUsers = listLastUsers(st.Service)
	p.Waiting = map[string]int64{}
	p.Asked, p.Adopted = map[string]gate.Requests{}, adoptedRoles(st.Service)
	p.Roles, p.Hooks, p.Headless = lasting(st.Service), services.Hooks(st.Service.Service, fleet.BeforeSwap, fleet.AfterSwap, fleet.AfterRollback), st.Headless()
	if old := st.Colour(p.From); !old.Empty() && !stopped(old) {
		p.Open = gate.ListOpen(st.Proxies, p.From)
	}
	for _, x := range st.Proxies {
		p.Proxies = append(p.Proxies, x.Name)
		if x.View != nil {
			p.Before[x.Name] = countedBy(x.View.Side(p.From))
			if x.View.Uncounted() != "" {
				p.Blind = append(p.Blind, x.Name)
			} else if !st.Colour(p.From).Empty() {
				p.Asked[x.Name] = gate.RequestsOf(x.View.Side(p.From))
				p.Waiting[x.Name] = x.View.Side(p.From).Waiting
			}
		}
	}
	for _, place := range st.Colour(p.From).Engines {
		for _, r := range place.Replicas() {
			if r.Runs {
				p.Keep = append(p.Keep, r.TargetIn(st.Service.Service))
			}
		}
		for _, c := range place.Web() {
			returnsAtBoot := c.Policy == "always" // also if a person has stopped it
			mayRun := services.IsActive(c) || returnsAtBoot
			if st.StopOld && mayRun && place.Err == nil {
				p.Stop = append(p.Stop, oldContainer{services.ContainerTarget(st.Service.Service, place.Engine, c.ID, c.Name), c.Policy})
			}
		}
	}
	return p
}

// judge adds the findings for moving users to an idle colour that is already running. In
// a rollback, a partly healthy colour is acceptable.
func judge(ctx context.Context, w services.World, t *services.Findings, st services.Present, p Params) {
	back := p.Back
	from, to := st.Colour(st.Live), st.Colour(st.Live.Other())
	was, _ := from.Release()
	will, same := to.Release()
	who := "users move"
	if st.Headless() {
		who = "the work moves"
	}
	t.Add("digest/release", actions.Note, st.Name, "%s from %s to %s", who, holding(from, was), holding(to, will))
	if was.Digest != "" && was.Digest == will.Digest {
		t.Add("digest/same", actions.Note, st.Name, "both colours have the same digest")
	}
	if !known(from) && from.Empty() {
		t.Unseen("digest/unknown", actions.Warn, st.Name, "the release in %s is unknown, because its engines do not answer: %s may be newer or older", from.Colour, to.Colour)
	}
	if !same {
		t.Add("digest/mixed", actions.Block, st.Name, "%s runs different releases on different engines: deploy again", to.Colour)
	}
	if p.Wakes {
		judgeWaking(t, to, st.Name, back)
	} else if ok, why := to.Up(); !ok && p.LostWeb == "" {
		level, serves := actions.Block, ""
		up, dead := serving(st, to), stopped(to)
		if len(up) == 0 && !known(to) {
			up, dead = answering(ctx, w, st, to)
		}
		switch {
		case len(up) > 0:
			serves = fmt.Sprintf("; %s would serve all users", strings.Join(up, ", "))
		case dead && !known(to):
			serves = ", and its port does not serve requests either"
		case !known(to):
			serves = "; not checked whether it serves requests, because its port cannot be reached"
		}
		if back && (len(up) > 0 || !known(to) && !dead) {
			level = actions.Warn
		}
		if st.StopOld && len(up) == 0 && !known(to) {
			serves += ". If Ringside has stopped it, it can only start once its engine is back"
		}
		if back && to.Failed != "" {
			serves += fmt.Sprintf(". That release %s. To return to an older one, deploy its version with --swap; to list them: %s", to.Failed.Verdict(), advice.Command("services history", st.Name))
		}
		t.Add("health/not-ready", level, st.Name, "%s is not ready for users: %s%s", to.Colour, why, serves)
	}

	migrated := !back && newest(to) > newest(from) && has(to, fleet.Job)
	Migrations(t, st.Service, to.Migration(), migrated || will.Digest != "" && will.Digest == was.Digest)
	if !actions.HasFinding(*t, "migration/live") {
		t.Include(services.CheckContract(st.Service, will, actions.Block))
	}
	judgeRoles(t, st, p)
	t.Include(services.CheckAddresses(st.Service, to.Colour))
}

// judgeWaking adds a finding if a stopped colour cannot start on all its engines.
func judgeWaking(t *services.Findings, c *deployed.ColourState, service string, back bool) {
	var unread, others []string
	for _, place := range c.Engines {
		switch {
		case place.Behind:
		case place.Err != nil || !place.Known:
			unread = append(unread, place.Engine)
		case place.Container != nil:
			others = append(others, place.Engine)
		}
	}
	if unread == nil {
		return
	}

	level := actions.Block
	if back {
		level = actions.Warn
	}
	t.Add("health/not-ready", level, service, "%s is not ready for users: %s cannot be read; %s would serve all users", c.Colour, strings.Join(unread, ", "), strings.Join(others, ", "))
}

// holding is like services.Holds, but does not call a colour empty if it was not seen.
func holding(c *deployed.ColourState, r deployed.Release) string {
	if c.Empty() && !known(c) {
		return string(c.Colour) + " (release unknown)"
	}
	return services.DescribeColour(c.Colour, r)
}

// serving returns the engines on which a colour is healthy. If there are none, it returns
// the servers that a proxy reports as up, since containers keep running while their engine
// is unreachable.
func serving(st services.Present, c *deployed.ColourState) (out []string) {
	if out = c.Serving(); len(out) > 0 || stopped(c) { // a proxy's health checks lag behind
		return out
	}
	for _, p := range st.Proxies {
		if p.View == nil {
			continue
		}
		for _, s := range p.View.Side(c.Colour).Servers {
			if s.State == traffic.Up && !slices.Contains(out, s.Name) {
				out = append(out, s.Name)
			}
		}
	}
	return out
}

// Migrations adds findings for contract migrations. It is unsafe to switch away from a
// release that includes one, whether that is the new release or the live one. contract is
// set if the new release includes one, and migrated if its job has brought the data forward
// from the live release's, or it has the same image.
func Migrations(t *services.Findings, st deployed.Service, contract, migrated bool) {
	if contract {
		t.Add("migration/new", actions.Warn, st.Name, "rollback will not be safe: the new release includes a contract migration, so users stay on it even if it fails")
	}

	live := st.Colour(st.Live)
	if live.Migration() && !migrated && !st.History.HasUndoneJobs(live.Record()) {
		t.Add("migration/live", actions.Block, st.Name, "%s (live) included a contract migration: the older release may no longer work", st.Live)
	}
}

// HoldsOn returns the holds on a colour's replicas.
func HoldsOn(ctx context.Context, env *actions.Env, c *deployed.ColourState) (out []actions.Hold, err error) {
	if env.Ledger == nil {
		return nil, nil
	}
	all, err := env.Ledger.Holds(ctx)
	if err != nil {
		return nil, err
	}
	for _, h := range all {
		if c.Has(h.Target) {
			out = append(out, h)
		}
	}
	return out, nil
}

func (a *way) rebuild(_ context.Context, env *actions.Env, p Params) (*actions.Plan, error) {
	s, err := services.Find(env, fleet.Target{Name: p.Service})
	if err != nil {
		return nil, err
	}
	return a.plan(env, s, p)
}

// plan builds the plan from its parameters alone.
func (a *way) plan(env *actions.Env, s fleet.Service, p Params) (*actions.Plan, error) {
	raw, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	s = services.Narrowed(s, p.Without)
	first := p.beforeGate(a.World, s)
	more, err := Steps(env, a.World, s, p, len(first)+1)
	if err != nil {
		return nil, err
	}
	if !p.Headless {
		first = append(first, gateStep(a.World, s, p))
	}
	for i := range first {
		first[i].Stage = i
	}
	more = appendPutBack(append(first, more...), a.World, s, p.PutBack)

	again := []string{services.StepGate, services.StepUp, services.StepRoles} // a resume repeats these steps
	if i := slices.IndexFunc(more, func(st actions.Step) bool { return slices.Contains(again, st.Key) }); i >= 0 && len(p.Planned) > 0 {
		more[i].Requires = append(more[i].Requires, asPlanned(a.World, s, p))
	}
	DeclareWorkOn(env, s, more)
	declareStartOrStop(&more[0], p.Web)

	locked := a.World
	if p.Back {
		locked = services.Without{World: locked, Deaf: p.Deaf}
	}
	mutex := lock.Lock{World: locked, Service: s, Takeover: p.Takeover, Back: p.Back, Moves: true, Rival: p.Rival}
	if !p.Back {
		mutex.To = p.To
		mutex.Yield(p.Run, more)
	}

	plan := &actions.Plan{ID: p.Run, Kind: a.id, Urgent: p.Back, Sides: Sides(p), Restored: Restored(p), Params: raw, Targets: []fleet.Target{s.Target()}, Parallel: max(1, len(p.Silent)), Steps: more,
		Title: fmt.Sprintf("%s %s from %s to %s", a.verb, s.Name, labelled(p.From, p.Was), labelled(p.To, p.Will)),
		Mutex: mutex, Compare: &actions.Comparing{}}
	p.AddEnding(plan, env, a.World, s)
	services.Outline(plan, p.Move())
	return plan, nil
}

// Move describes the swap for a plan's summary.
func (p Params) Move() actions.Move {
	m := services.NewMove(p.Service, p.Was, p.Will)
	m.Back = p.Back
	m.OneWay = p.Contract
	m.Headless = p.Headless
	if p.Canary != nil {
		m.Shares = p.Canary.Shares
	}
	return m
}

// gateStep returns the check that the new colour must pass: the full gate for a swap, or a quick
// check for a rollback.
func gateStep(w services.World, s fleet.Service, p Params) actions.Step {
	if !p.Back {
		g := gate.Gate{World: services.Without{World: w, Silent: p.Silent}, Service: s, Colour: p.To, Digest: p.Will.Digest, Times: p.Times, Ways: p.Ways, Partial: p.Partial}
		g.Finally = p.AfterGate(w, s)
		return g.Step(0)
	}
	return (&moving{World: w, s: s, p: p}).upStep()
}

// Restored describes where users are after the switch is undone.
func Restored(p Params) string {
	if p.Headless {
		return "The workers are back on " + labelled(p.From, p.Was) + "."
	}
	return "Users are on " + labelled(p.From, p.Was) + "."
}

// Sides compares the live release with the one that will replace it.
func Sides(p Params) *actions.Sides {
	return services.Sides(services.Side{Title: "live now", Colour: p.From, Release: p.Was}, services.Side{Title: "live after", Colour: p.To, Release: p.Will})
}

// labelled returns a colour with its release's name, if that is known: "blue 1.9.2".
func labelled(c fleet.Colour, r deployed.Release) string {
	return strings.TrimSpace(string(c) + " " + r.Name())
}
