package swap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/running/verdict"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/actions/services/workers"
	"ringside/backends/base/evidence"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

// Polling interval and thresholds for watching a swap.
const (
	verifyPace    = 500 * time.Millisecond
	logLimit      = 15 * time.Second // time for an access log to catch up at the end
	logLimitBack  = 2 * time.Second  // the same in a rollback, which does not move users again
	loginPatience = 20 * time.Second // for a proxy behind an sshd that restarts
	watchSlack    = 2 * time.Minute  // beyond its own length, for those waits and the tests at its end
	patience      = 3                // consecutive failed checks or probes needed to fail the watch
)

const unchecked = "user errors not checked"

var errUnchecked = errors.New(unchecked)

// step watches the new colour under live traffic. It is grouped with the switches, so they
// are undone if it fails.
func (v *verifying) step(watch stepFunc) actions.Step {
	st := services.Check(actions.Step{Target: v.s.Target(), Key: services.StepWatch, Name: fmt.Sprintf("watch %s for %s", v.p.To, human.Span(v.p.Verify)), Timeout: v.p.Verify + watchSlack + v.restartLimit()}, watch)
	if st.Together = together; len(v.p.Blind) > 0 {
		st.Name += " (" + unchecked + ")"
		st.Unchecked = "users' errors at " + strings.Join(v.p.Blind, " and ")
	} else if !v.p.Back && slices.ContainsFunc(v.s.Traffic, func(x fleet.Traffic) bool { return x.HAProxy == nil }) {
		st.Unchecked = "requests that still hang when the watch ends, which this kind of proxy does not show"
	}
	return st
}

// verdict fails a rollback if the restored colour is also unhealthy, or its health is
// unknown. Users are not moved again.
func (v *verifying) verdict() actions.Step {
	return services.Check(actions.Step{Target: v.s.Target(), Key: services.StepVerdict, Name: fmt.Sprintf("check the error rate of %s", v.p.To)},
		func(ctx context.Context, pr actions.Progress) error {
			if errors.Is(v.ill, errUnchecked) { // the proxy may be back
				v.ill = nil
				v.summary(ctx)
			}
			if v.ill == nil {
				v.ill = v.testReturn(ctx, pr)
			}
			return v.ill
		})
}

// testReturn tests the release that a rollback has given to users.
func (v *verifying) testReturn(ctx context.Context, pr actions.Progress) error {
	result := v.p.testAsUser(ctx, v.World, v.s, v.p.To, nil) // the watch has had the counts
	if fault := result.Fault(); fault != "" {
		return fmt.Errorf("users are back on %s, but it fails too: %s", labelled(v.p.To, v.p.Will), fault)
	}
	if result.HomeFails() {
		pr.Note(actions.Notes{actions.NoteVerdict: {describeHomeFailure(v.s, result.Home)}})
	} else if line := result.DescribeUnreached(string(v.p.To)); line != "" {
		pr.Note(actions.Notes{actions.NoteVerdict: {line}})
	}
	return nil
}

// requireNoFault leaves the colour that users have left running, if a rollback has found the other one unwell.
func (v *verifying) requireNoFault() actions.Precondition {
	return actions.Precondition{Text: string(v.p.To) + " works", Holds: func(ctx context.Context) error {
		users, _ := v.countUsers()
		isInDoubt := v.ill != nil || users.Suspicion() != ""
		if v.p.Back && (isInDoubt || v.p.testAsUser(ctx, v.World, v.s, v.p.To, nil).Fault() != "") {
			return actions.LeftOut(fmt.Errorf("%s may be failing", v.p.To))
		}
		return nil
	}}
}

type verifying struct {
	services.World
	s       fleet.Service
	p       Params
	there   func() []*traffic.Proxy
	proxies []*traffic.Proxy // the proxies that were switched

	meters   map[string]*meter            // the new colour's responses since it went live, by proxy
	restarts map[string]int               // by container ID; the only sign of a crash between two checks
	roles    map[string]*docker.Container // by ID, as first seen
	base     float64                      // the old colour's error rate, in percent
	blind    int                          // consecutive failed checks
	seen     time.Time                    // when a check last worked
	bad      int                          // consecutive failed probes
	down     int                          // consecutive checks that found some servers down
	ill      error                        // problem found at the end; users are not moved back

	unreached map[string]error // why this machine's probes get no answer, by proxy; see excuseOwnTrouble

	beforeClosing map[string]gate.Baseline // in place, by proxy

	hasRecordedUsers bool // see recordLastUsers

	// Of a watch that has passed.
	verdictLines []string
	homeWorks    bool
}

func (v *verifying) watch(ctx context.Context, pr actions.Progress) error {
	if hasReconnected := v.meters != nil; hasReconnected {
		if err := v.awaitRelease(ctx, pr); err != nil {
			return v.blame(ctx, err)
		}
	}

	limit := v.p.Verify + watchSlack
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err := v.watchUsers(limited, pr)
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		return v.blame(ctx, services.Inconclusive(fmt.Errorf("cannot watch the release: its checks have not ended within %s", human.Span(limit))))
	}
	return err
}

func (v *verifying) watchUsers(ctx context.Context, pr actions.Progress) error {
	v.meters, v.restarts = map[string]*meter{}, map[string]int{}
	v.unreached = map[string]error{}
	v.roles = map[string]*docker.Container{}
	if v.proxies = v.there(); len(v.proxies) == 0 && !v.p.Headless {
		return services.Inconclusive(advice.Errorf("no proxy could be switched. Once a proxy is back, a running console will send its users to %s, or run: %s", v.p.To, advice.Action("service.settle", v.s.Target())))
	}
	for _, x := range v.proxies {
		v.meters[x.Spec().Name] = &meter{}
		x.Locate(ctx) // a rollback has had no gate
	}
	began := time.Now() // monotonic, so clock changes have no effect
	v.seen = began
	v.blind, v.bad, v.down = 0, 0, 0 // of an attempt that has lost its connection
	var unseen time.Duration
	hadSight := true
	for lastLook := began; ; {
		past := time.Since(began) - unseen
		over := past >= v.p.Verify
		if over {
			v.catchUp(ctx, began)
		}
		err := v.look(ctx, over)
		v.recordLastUsers(ctx, pr)
		if err != nil {
			return v.blame(ctx, err)
		}
		hasSight := v.blind == 0 || v.blind < len(v.proxies)
		if !hasSight && !v.p.Back { // that time does not count
			unseen += time.Since(lastLook)
			past = time.Since(began) - unseen
			over = over && past >= v.p.Verify
		}
		if hadSight && !hasSight && !v.p.Back {
			pr.Log("lost the connection to the proxy; the watch is paused until it returns")
		}
		hadSight = hasSight
		lastLook = time.Now()

		pr.Amount(int64(min(past, v.p.Verify).Seconds()), int64(v.p.Verify.Seconds()), "seconds")
		pause := min(verifyPace, v.p.Verify-past)
		if isReconnecting := v.blind > 0 && !v.p.Back && v.proxies[len(v.proxies)-1].Spec().SSH != ""; isReconnecting && past < v.p.Verify+2*loginPatience {
			pause = verifyPace
		} else if over {
			summary := v.summary(ctx)
			if err := v.judgeFrontPage(ctx); err != nil {
				return v.blame(ctx, err)
			}
			pr.Detail("%s", summary)
			v.verdictLines = append(v.describeFailingFrontPage(ctx), "Watch: "+summary+".")
			v.verdictLines = append(v.verdictLines, v.describeUnreached()...)
			notes := actions.Notes{}
			if users, _ := v.countUsers(); users.Suspicion() != "" && !v.s.InPlace { // there, further checks follow
				notes = verdict.NoteUsersMayFail(v.s.Name, v.p.Will.Name(), users.Suspicion())
			}
			pr.Note(notes.With(actions.NoteVerdict, v.verdictLines...))
			v.recordPass(ctx, pr)
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pause):
		}
	}
}

// keepLog saves the end of the failing release's log. Users wait for their way back meanwhile, so a slow engine goes without.
func (v *verifying) keepLog(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, verifyPace)
	defer cancel()

	if v.s.Machines != nil {
		if list, _, _ := services.ReadReplicas(ctx, v.World, v.s, v.s.Machines.Cloud, v.p.To); len(list) > 0 {
			services.KeepConsole(ctx, v.World, list[0], "the machine")
		}
		return
	}

	e, isConfigured := v.Engine(cmp.Or(v.s.EnginesOf(v.p.To)...))
	if !isConfigured {
		return
	}
	webs, _ := e.Brief(ctx, fleet.LabelService+"="+v.s.Name, fleet.LabelColour+"="+string(v.p.To), fleet.LabelRun+"="+v.p.Will.Run)
	if len(webs) == 0 {
		return
	}
	log, _ := e.FailureLog(ctx, webs[0].ID) // a log that is late says so itself
	log.Source = "the container"
	evidence.Keep(ctx, log)
}

func (v *verifying) blame(ctx context.Context, err error) error {
	v.keepLog(ctx)
	if v.p.Contract {
		return actions.Stale(fmt.Errorf("NOT ROLLED BACK: %s is failing and stays live, because %s cannot run after the contract migration; deploy a fix: %w", v.p.To, labelled(v.p.From, v.p.Was), err))
	}
	if errors.As(err, new(services.InconclusiveError)) {
		return err
	}
	return fmt.Errorf("%s failed after the switch: %w", v.nameRelease(), err)
}

// nameRelease returns the colour, unless that is only a port.
func (v *verifying) nameRelease() string {
	if v.s.InPlace {
		return "release " + v.p.Will.Name()
	}
	return string(v.p.To)
}

// nameBaseline names what base was measured on.
func (v *verifying) nameBaseline() string {
	if v.s.InPlace || v.p.Back {
		return "the site"
	}
	return "the old colour"
}

// catchUp waits for the proxies' logs, so that the last check judges every response.
func (v *verifying) catchUp(ctx context.Context, began time.Time) {
	limit := logLimit
	if v.p.Back {
		limit = logLimitBack
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var wg safe.Group
	for _, x := range v.proxies {
		if m := v.meters[x.Spec().Name]; m.blind == "" || !slices.Contains(v.p.Blind, x.Spec().Name) {
			wg.Go("wait for an access log", func() { m.partial = x.CatchUp(ctx, began) })
		}
	}
	wg.Wait()
}

// look runs every check once.
func (v *verifying) look(ctx context.Context, last bool) error {
	for _, x := range v.proxies {
		view, err := x.Look(ctx)
		if err != nil {
			mayReconnect := x.Spec().SSH != "" && time.Since(v.seen) < loginPatience
			if v.blind++; v.blind >= patience && !v.p.Back && !mayReconnect {
				return services.Inconclusive(fmt.Errorf("cannot watch the release: %w", err))
			}
			continue
		}
		v.blind, v.seen = 0, time.Now()
		if view.Live != v.p.To && !view.Unknown() {
			return services.Inconclusive(fmt.Errorf("someone switched %s by hand: %s is live there", x.Spec().Name, view.LiveName))
		}
		if err := v.servers(view.Side(v.p.To)); err != nil {
			return err
		}
		if err := v.failures(x.Spec().Name, view, time.Now(), last); err != nil && !v.p.Back {
			return err
		}
		if err := v.probe(ctx, x); err != nil {
			return err
		}
	}
	if v.p.Back {
		return nil // as long as users are being served, do not send them back to the release they left
	}
	if len(v.p.Roles) > 0 {
		if err := workers.Of(v.World, v.s, v.p.To, v.p.Will.Run).Failing(ctx, v.roles, len(v.p.Deaf) > 0); err != nil || v.p.Headless {
			return err
		}
	}
	return v.health(ctx)
}

// servers checks a proxy's view of the new colour's servers. A server that is briefly down
// does not trigger a rollback while another one is serving.
func (v *verifying) servers(side traffic.Side) error {
	ok, why := side.Ready()
	if ok {
		v.down = 0
		return nil
	}
	if side.Serves() && (v.p.Back || v.p.Partial) {
		return nil
	}
	if side.Serves() || v.p.Back {
		if v.down++; v.down < patience {
			return nil
		}
	}
	return errors.New(why)
}

// failures compares the new colour's error rate with the old colour's.
func (v *verifying) failures(proxy string, view *traffic.View, at time.Time, last bool) error {
	m := v.meters[proxy]
	if m.last == nil {
		v.takeBaseline(proxy, view)
	}

	m.success.Read(view.Side(v.p.To), at)
	m.success.MayBeLongPolls = !last || !m.success.IsPilingUp()
	m.read(countedBy(view.Side(v.p.To)))
	m.blind = view.Uncounted()
	gone := m.users()
	if gone.exceeds(v.allowed(), last && !v.mayErrByChance(gone)) {
		if v.s.InPlace && v.base == 0 {
			return fmt.Errorf("%.1f %% errors (%d of %d requests through %s), and gate.errors allows %d %%", gone.percent(), gone.Errors, gone.Requests, proxy, v.s.Gate.Errors)
		}
		return fmt.Errorf("%.1f %% errors (%d of %d requests through %s); %s had %.1f %%, and the limit is %s above that",
			gone.percent(), gone.Errors, gone.Requests, proxy, v.nameBaseline(), v.base, human.Count(v.s.Gate.Errors, "percentage point"))
	}

	now := v.requests(proxy)
	_, isCompared := v.p.Asked[proxy]
	_, isShort := fallsShort(now, m.baseline, max(watchMargin, v.s.Gate.Errors))
	servesFewer := isShort && isCompared
	hangs := last && hangsForUsers(now, m.baseline, v.allowed())
	if servesFewer || hangs {
		return fmt.Errorf("through %s, only %s", proxy, describeRequests(now, m.baseline))
	}
	return nil
}

// requests returns users' requests to the new colour through one proxy.
func (v *verifying) requests(proxy string) gate.Requests {
	m := v.meters[proxy]
	all := m.success.Total(v.p.Open.At(proxy))
	if v.s.Gate.Accepts(http.StatusOK) || all.Refused < m.probes {
		all.Good = max(0, all.Good-max(0, m.probes-m.logins))
		all.Refused = max(0, all.Refused-m.logins)
	} else { // a gate may expect 401
		all.Refused -= m.probes
	}
	return all.Decide()
}

// allowed returns the highest acceptable error rate, in percent.
func (v *verifying) allowed() float64 { return v.base + float64(v.s.Gate.Errors) }

// mayErrByChance reports whether the site had a steady share of errors before, which varies, and has at most twice that now.
func (v *verifying) mayErrByChance(now counted) bool {
	return v.base > float64(v.s.Gate.Errors) && now.percent() <= 2*v.base
}

// probe sends a request as a user would.
func (v *verifying) probe(ctx context.Context, x *traffic.Proxy) error {
	if !x.Asks() || v.p.Back && !x.HasHeaders(ctx) { // a missing secret says nothing about the old colour
		return nil
	}
	a, err := x.Probe(ctx, v.s.Gate.Path)
	if v.excuseOwnTrouble(x, err) {
		return nil
	}
	if err == nil && v.excuseLogin(ctx, x, a) {
		v.bad = 0
		return nil
	}
	if m := v.meters[x.Spec().Name]; err == nil && !a.IsServerError() && m.last != nil && x.CountsProbes() {
		m.probes++
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err == nil && v.s.Gate.Accepts(a.Status):
		v.bad = 0
		return nil
	}
	if v.bad++; v.bad < patience {
		return nil
	}
	if sitecheck.MayBeOwnTrouble(err) && !v.p.hasReached(x) {
		return services.Inconclusive(err)
	} else if err != nil {
		return err
	}
	hint := ""
	if a.Status/100 == 3 {
		hint = `; if the proxy itself redirects, set its "url" to the address that users end up at`
	}
	return fmt.Errorf("GET %s through %s returned %d, expected %s%s", v.s.Gate.Path, x.Spec().Name, a.Status, v.s.Gate.Expected(), hint)
}

// excuseLogin reports whether a probe has got a 401 or 403 that is no failure of the release.
func (v *verifying) excuseLogin(ctx context.Context, x *traffic.Proxy, a sitecheck.Response) bool {
	if !fleet.WantsLogin(a.Status) || v.s.Gate.Accepts(a.Status) {
		return false
	}

	source := gate.TraceLogin(ctx, v.World, v.s, v.p.To)
	if source == gate.LoginOfRelease || (source == gate.LoginUnknown && a.Status != v.p.Login) {
		return false
	}

	// HAProxy and access logs may count a refusal of the proxy for the colour too.
	if m := v.meters[x.Spec().Name]; m.last != nil && x.CountsProbes() {
		m.logins++
		if source == gate.LoginOfSite {
			m.probes++
		}
	}
	return true
}

// health checks the replicas in each location. An unreachable one does not trigger a
// rollback, since the proxies know whether users are being served.
func (v *verifying) health(ctx context.Context) error {
	hasSeveral := v.s.Ports.Count > 1 || v.s.Machines != nil
	for _, name := range v.s.LocationsOf(v.p.To) {
		limited, cancel := context.WithTimeout(ctx, 3*time.Second)
		list, shortage, err := services.ReadReplicas(limited, v.World, v.s, name, v.p.To)
		cancel()
		if err != nil {
			continue
		}
		if shortage != "" {
			return errors.New(shortage)
		}

		running := 0
		for _, r := range list {
			if before, seen := v.restarts[r.Target.ID]; seen && r.Restarts > before {
				return fmt.Errorf("%s exited, and the engine restarted it", r)
			}
			v.restarts[r.Target.ID] = r.Restarts
			if !r.Runs && hasSeveral && r.Release.Run == v.p.Will.Run {
				return fmt.Errorf("%s is %s", r, r.Status)
			}
			if !r.Runs {
				continue
			}
			if running++; r.IsUnhealthy {
				return fmt.Errorf("%s is unhealthy", r)
			}
		}
		if running == 0 {
			return fmt.Errorf("%s is no longer running on %s", v.p.To, name)
		}
	}
	return nil
}

// summary describes the whole watch period, and calls a colour healthy only as far as its
// users' responses were seen. During a rollback, errors do not move users; verdict reports
// them instead.
func (v *verifying) summary(ctx context.Context) string {
	var sum counted
	var now, old gate.Requests
	var blind, partial []string
	for _, x := range v.proxies {
		name := x.Spec().Name
		view, err := x.Look(ctx)
		if err != nil {
			text := name + " does not answer: " + unchecked
			if !slices.Contains(v.p.Silent, name) { // otherwise the plan already warned about it
				v.ill = fmt.Errorf("%s does not answer: %w", name, errUnchecked)
			}
			return text
		}
		m := v.meters[name]
		if m.read(countedBy(view.Side(v.p.To))); m.blind != "" {
			blind = append(blind, name+": "+m.blind)
		} else if m.partial != nil {
			partial = append(partial, name+": "+m.partial.String())
		}
		now, old = now.Plus(v.requests(name)), old.Plus(m.baseline)
		sum = counted{sum.Requests + m.users().Requests, sum.Errors + m.users().Errors}
	}
	name := v.nameRelease()
	span, seen := human.Span(v.p.Verify), human.Count(sum.Requests, "request")+", "+human.Count(sum.Errors, "error")
	switch {
	case v.p.Back && (sum.exceeds(v.allowed(), !v.mayErrByChance(sum)) || gate.MostFail(sum.asCounts())):
		v.ill = fmt.Errorf("users are back on %s, but it is unhealthy too: %.0f %% errors (%d of %d requests)", name, sum.percent(), sum.Errors, sum.Requests)
		return v.ill.Error()
	case v.p.Back && gate.Users{Requests: now}.Fault() != "":
		v.ill = fmt.Errorf("users are back on %s, but it fails too: %s", name, gate.Users{Requests: now}.Fault())
		return v.ill.Error()
	case v.p.Headless:
		return fmt.Sprintf("%s stayed up for %s", name, span)
	case len(blind) > 0:
		return fmt.Sprintf("%s stayed up for %s; %s", name, span, strings.Join(append(blind, partial...), "; "))
	case len(partial) > 0:
		return fmt.Sprintf("%s stayed up for %s: %s; %s", name, span, seen, strings.Join(partial, "; "))
	case now.Refused+now.Unanswered > max(stray, now.All()*canaryMargin/100):
		return fmt.Sprintf("%s stayed up for %s: %s", name, span, describeRequests(now, old))
	case now.Undecided > max(stray, now.All()*canaryMargin/100):
		return fmt.Sprintf("%s stayed up for %s: %s; not checked: %d further requests, which are streams or hang", name, span, seen, now.Undecided)
	case sum.Requests == 0:
		return fmt.Sprintf("%s stayed up for %s; %s: no user requests were seen", name, span, unchecked)
	case sum.percent() > float64(v.s.Gate.Errors) && sum.Errors > stray:
		return fmt.Sprintf("%s stayed up for %s: %s; %s had %.1f %% errors", name, span, seen, v.nameBaseline(), v.base)
	case sum.Requests < enough:
		return fmt.Sprintf("%s stayed up for %s: %s, too few for an error rate", name, span, seen)
	}
	return fmt.Sprintf("%s healthy for %s: %s", name, span, seen)
}

// Watch is the watch of a swap, for a release in place. before is what each proxy has counted until
// the site was closed, and may be nil. It also returns what users have got.
func Watch(ctx context.Context, pr actions.Progress, w services.World, s fleet.Service, p Params, before map[string]gate.Baseline) (gate.Users, error) {
	v := &verifying{World: w, s: s, p: p, beforeClosing: before, there: func() []*traffic.Proxy { return w.Proxies(s.Name) }}
	err := v.watch(ctx, pr)
	users, _ := v.countUsers()
	if err == nil && p.Back {
		err = v.ill
	}
	return users, err
}
