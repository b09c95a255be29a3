package deploy

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/actions/running/verdict"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/actions/services/swap"
	"ringside/backends/base/bound"
	"ringside/backends/base/network"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

// liveSite is how the live release did when the deploy was planned.
type liveSite struct {
	Proxy     string `json:"proxy"`                // the one through which it is watched
	FrontPage int    `json:"front_page,omitempty"` // the status of "/"; 0 if unknown
	Responses int64  `json:"responses"`            // the proxy's counters
	Errors    int64  `json:"errors"`
}

// findLiveSite returns nil if there is none, or no proxy shows it.
func findLiveSite(f *facts, front gate.FrontPage) (site *liveSite) {
	if f.service.Headless() || f.liveColour().Empty() {
		return nil
	}

	for _, x := range f.state.Proxies {
		hasFrontPage := front.Proxy != nil && front.Proxy.Spec().Name == x.Name
		if x.View == nil || (site != nil && !hasFrontPage) {
			continue
		}
		side := x.View.Side(f.state.Live)
		site = &liveSite{Proxy: x.Name, Responses: side.Requests, Errors: side.Errors}
		if hasFrontPage && !f.ending.MovesUsers() { // otherwise that page was another release's
			site.FrontPage = front.Status
		}
	}
	return site
}

// liveWatch follows the live site from a deploy's first step until users move. It only reports, and never
// stops or fails a step.
type liveWatch struct {
	env   *actions.Env
	proxy *traffic.Proxy // nil for a site with its own
	live  fleet.Colour
	site  liveSite
	swap  *swap.Params // nil unless a new release will be compared with the live one

	// Only the loop uses these, until it has ended.
	pages     pageRotation
	meter     outageMeter
	usage     *traffic.Usage // the last reading
	abandoned int64          // the proxy's count at that reading
	restartAt *traffic.Side  // the first reading of a resumed run

	start, handOver sync.Once
	loop            safe.Group

	mu      sync.Mutex
	cancel  context.CancelFunc
	running []*watchedStep
}

// watchedStep is a step during which the live site is watched, or one that ends the watch.
type watchedStep struct {
	watch    *liveWatch
	do       stepAction
	job      string // its name, if the step runs one
	progress actions.Progress
}

func newLiveWatch(env *actions.Env, s fleet.Service, proxy *traffic.Proxy, live fleet.Colour, site liveSite) *liveWatch {
	w := &liveWatch{env: env, proxy: proxy, live: live, site: site}
	w.meter.outage = verdict.Outage{Service: s.Name, Session: env.Actor.Session}
	if proxy.Asks() && !env.Fleet.NoProbes {
		w.pages = newPageRotation(proxy, s.Gate.Path, site.FrontPage)
	}
	return w
}

// WatchUntil has a deploy in place watch the live site, until the step with the given key closes it.
func WatchUntil(key string, env *actions.Env, world services.World, s fleet.Service, live fleet.Colour, plan *actions.Plan) {
	proxies := world.Proxies(s.Name)
	if len(proxies) == 0 {
		return
	}
	at := max(0, slices.IndexFunc(proxies, (*traffic.Proxy).Asks))
	newLiveWatch(env, s, proxies[at], live, liveSite{}).addUntil(key, plan)
}

// WatchPagesUntil is WatchUntil for a site with its own proxy, which has no counts to read.
func WatchPagesUntil(key string, env *actions.Env, s fleet.Service, get PageGetter, plan *actions.Plan) {
	if env.Fleet.NoProbes {
		return
	}
	w := &liveWatch{env: env, pages: pageRotation{get: get, pages: listLivePages(s.Gate.Path, 0)}}
	w.meter.outage = verdict.Outage{Service: s.Name, Session: env.Actor.Session}
	w.addUntil(key, plan)
}

func (w *liveWatch) addUntil(key string, plan *actions.Plan) {
	AddTidy(plan, w.stop)

	isClosed := false
	for i, step := range plan.Steps {
		isClosed = isClosed || step.Key == key
		if isClosed {
			plan.Steps[i].Do = w.newStep(step).doAfterWatch
		} else {
			plan.Steps[i].Do = w.newStep(step).doWatched
		}
	}
}

// AddTidy has one more function called as a plan's Tidy. next may be nil.
func AddTidy(plan *actions.Plan, next func()) {
	first := plan.Tidy
	switch {
	case first == nil:
		plan.Tidy = next
	case next != nil:
		plan.Tidy = func() {
			first()
			next()
		}
	}
}

// watchLiveSite adds the watch to a plan. earlier has the steps of the run that come before the plan's own.
func (d *deployment) watchLiveSite(env *actions.Env, s fleet.Service, p params, plan *actions.Plan, earlier []actions.Step) {
	proxies := d.Proxies(s.Name)
	at := slices.IndexFunc(proxies, func(x *traffic.Proxy) bool { return p.Live != nil && x.Spec().Name == p.Live.Proxy })
	if at < 0 {
		return
	}

	w := newLiveWatch(env, s, proxies[at], p.Colour.Other(), *p.Live)
	w.swap = p.Swap
	AddTidy(plan, w.stop)

	for i := range earlier {
		earlier[i].Do = w.newStep(earlier[i]).doWatched
	}

	hasPassedGate, movesUsers := false, false
	for i, step := range plan.Steps {
		hasPassedGate = hasPassedGate || step.Key == services.StepGate
		switches := step.Key == services.StepSwitch || services.IsShare(step.Key)
		movesUsers = movesUsers || (hasPassedGate && switches)

		switch endsOtherSwap := p.Ending != nil && i == 0; {
		case endsOtherSwap: // it has a watch of its own
		case movesUsers:
			plan.Steps[i].Do = w.newStep(step).doAfterWatch
		default:
			plan.Steps[i].Do = w.newStep(step).doWatched
		}
	}
}

func (w *liveWatch) newStep(step actions.Step) *watchedStep {
	watched := &watchedStep{watch: w, do: step.Do}
	if name, isJob := strings.CutPrefix(step.Key, services.StepJob+"/"); isJob {
		watched.job = name
	}
	return watched
}

func (s *watchedStep) doWatched(ctx context.Context, pr actions.Progress) error {
	s.watch.enter(ctx, s, pr)
	defer s.watch.leave(s)
	return s.do(ctx, pr)
}

func (s *watchedStep) doAfterWatch(ctx context.Context, pr actions.Progress) error {
	s.watch.handOver.Do(s.watch.correctBaseline)
	return s.do(ctx, pr)
}

// enter begins the watch, unless an earlier step has. It outlasts the step, since a request that hangs may take
// longer than several steps.
func (w *liveWatch) enter(ctx context.Context, s *watchedStep, pr actions.Progress) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s.progress = pr
	w.running = append(w.running, s)

	w.start.Do(func() {
		ctx, cancel := context.WithCancel(network.Untracked(context.WithoutCancel(ctx)))
		w.cancel = cancel
		w.loop.Go("watch the live site of "+w.meter.outage.Service, func() { w.run(ctx) })
	})
}

func (w *liveWatch) leave(s *watchedStep) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running = slices.DeleteFunc(w.running, func(other *watchedStep) bool { return other == s })
}

// stop returns once the watch has ended.
func (w *liveWatch) stop() {
	w.mu.Lock()
	if w.cancel != nil {
		w.cancel()
	}
	w.mu.Unlock()
	w.loop.Wait()
}

// correctBaseline ends the watch, and keeps two things out of what the new release is compared with: the
// watch's own requests, and the errors of an outage that is over.
func (w *liveWatch) correctBaseline() {
	w.stop()
	if w.swap == nil {
		return
	}

	proxy := w.proxy.Spec().Name
	if w.restartAt != nil {
		w.swap.RestartBaseline(proxy, *w.restartAt)
	}
	if w.proxy.CountsProbes() {
		w.swap.LeaveOutOfBaseline(proxy, w.pages.own, w.pages.refused)
	}
	w.swap.LeaveOutOfBaseline(proxy, sitecheck.Counts{Responses: w.meter.recovered, Errors: w.meter.recovered}, 0)
}

func (w *liveWatch) run(ctx context.Context) {
	facts := w.readProxy(ctx)
	w.countUsers(ctx, facts)
	w.pages.checkDomain(ctx)

	isUnreported := false
	for {
		pause := liveInterval
		if !w.haveUsersMoved(facts) {
			pause = w.pages.visit(ctx, &w.meter.page, facts != nil)
		}
		facts = w.readProxy(ctx)
		if ctx.Err() != nil {
			return
		}

		users := w.countUsers(ctx, facts)
		isUnreported = w.meter.update(time.Now(), users, w.findJob()) || isUnreported
		if isUnreported {
			isUnreported = !w.report()
		}
		if retry.Sleep(ctx, pause) != nil {
			return
		}
	}
}

// readProxy returns nil if the proxy cannot be read.
func (w *liveWatch) readProxy(ctx context.Context) *traffic.Facts {
	if w.proxy == nil {
		return nil
	}
	facts, _ := w.proxy.Read(ctx).Facts.(*traffic.Facts)
	return facts
}

// haveUsersMoved is true in a run that is resumed after its switch.
func (w *liveWatch) haveUsersMoved(facts *traffic.Facts) bool {
	return facts != nil && facts.Live == w.live.Other()
}

// countUsers returns what users have got from the live release since the last reading.
func (w *liveWatch) countUsers(ctx context.Context, facts *traffic.Facts) (added sitecheck.Counts) {
	if facts == nil || w.haveUsersMoved(facts) {
		return added
	}

	side := facts.Side(w.live)
	switch {
	case w.usage == nil:
		w.meter.users.usual = w.site.findUsualErrorRate(side)
		if w.swap != nil && w.pages.proxy != nil && w.isResumed(ctx) { // the number of requests of the earlier watch is unknown
			w.restartAt = &side
		}
	case w.usage.Since.Equal(facts.Users.Since):
		added = facts.Users.Minus(w.usage.Counts)
		w.meter.abandoned += max(0, side.Abandoned-w.abandoned)
	}
	w.usage = &facts.Users
	w.abandoned = side.Abandoned
	return added
}

// findUsualErrorRate returns the highest rate, in percent, that the site is known to have had before the deploy.
func (site liveSite) findUsualErrorRate(now traffic.Side) float64 {
	if sitecheck.Release.Fails(sitecheck.Response{Status: site.FrontPage}, nil) {
		return 100
	}
	total := sitecheck.Counts{Responses: now.Requests, Errors: now.Errors}
	sincePlan := total.Minus(sitecheck.Counts{Responses: site.Responses, Errors: site.Errors})
	total = total.Plus(sitecheck.Counts{Responses: now.Abandoned, Errors: now.Abandoned})
	return max(0, total.ErrorPercent(), sincePlan.ErrorPercent())
}

func (w *liveWatch) isResumed(ctx context.Context) bool {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()
	run, err := w.env.Ledger.Run(ctx, w.swap.Run)
	return err == nil && run.Earlier != nil
}

func (w *liveWatch) findJob() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.running {
		if s.job != "" {
			return s.job
		}
	}
	return ""
}

// report notes the outage in a running step. It returns false between two steps.
func (w *liveWatch) report() (isNoted bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.running) == 0 {
		return false
	}

	outage := w.meter.outage
	outage.Updated = w.env.Now()
	runner.AmendNotes(w.running[0].progress, outage.AddTo)
	return true
}
