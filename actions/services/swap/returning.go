package swap

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/running/verdict"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

// returnLimit is how long a person's rollback waits for the first answer of the old colour.
const returnLimit = 2 * time.Second

// servingTest returns the test that a plan's ways back go by.
func (p Params) servingTest(s fleet.Service) gate.Serving {
	return gate.Serving{Gate: s.Gate, SkipsHome: p.SkipsHome}
}

// homeWorkedIn reports whether "/" is known to have worked in a colour's release.
func (p Params) homeWorkedIn(c fleet.Colour) bool {
	return p.FrontPageAt != "" || slices.Contains(p.HomeWorked, c)
}

// whyStay returns how a colour fails, if the other one, which has the users, passes.
func (p Params) whyStay(ctx context.Context, test gate.Serving, pages pageReader, old fleet.Colour) string {
	target := pages.release(old)
	target.HomeWorked = p.homeWorkedIn(old)
	target.LastUsers = p.LastUsers[old]
	if old == p.From && pages.proxy != nil && !gate.HadFailed(target.LastUsers) { // the watch may not have begun
		target.LastUsers = p.countBeforeSwitch(pages.proxy.Spec().Name, pages.view)
	}

	live := pages.release(old.Other())
	live.HomeWorked = p.homeWorkedIn(old.Other())
	live.Proxies = pages.world.Proxies(pages.service.Name)
	return test.Compare(ctx, target, live)
}

// servesAgain reports whether a colour serves the users who have returned to it. Until then, the other one must not stop.
func (p Params) servesAgain(ctx context.Context, w services.World, s fleet.Service, c fleet.Colour) bool {
	release := newPageReader(ctx, w, s).release(c)
	release.HomeWorked = p.homeWorkedIn(c)
	release.Proxies = w.Proxies(s.Name)
	return p.servingTest(s).Test(ctx, release).Serves()
}

// reachable returns the world without what did not answer at planning time.
func (p Params) reachable(w services.World) services.World {
	return services.Without{World: w, Silent: p.Silent, Deaf: p.Deaf}
}

// checkWorthReturning stops a person's rollback that would take users from a release that serves them to one that does not.
func (m *moving) checkWorthReturning(ctx context.Context, x *traffic.Proxy, v *traffic.View) error {
	if actions.IsOverridden(ctx) || v.Live == m.p.To {
		return nil
	}

	test := m.p.servingTest(m.s)
	test.Limit = returnLimit
	if why := m.p.whyStay(ctx, test, pageReader{m.p.reachable(m.World), m.s, x, v}, m.p.To); why != "" {
		return m.refuseReturn(why)
	}
	return nil
}

func (m *moving) refuseReturn(why string) error {
	anyway := advice.Action("service.rollback", m.s.Target())
	return actions.Stale(advice.Errorf("%w. To go back anyway, run: %s --override REASON", services.NotRolledBack(labelled(m.p.From, m.p.Was), labelled(m.p.To, m.p.Will), why), anyway))
}

// judgeReturn asks the same for the rollback of a run. Its plan does not wait for a starting release; its steps do.
func (m move) judgeReturn(ctx context.Context, t *services.Findings, st services.Present) {
	proxies := m.world.Proxies(m.Service)
	for i, p := range st.Proxies {
		if p.View == nil || p.View.Live != m.To {
			continue
		}

		pages := pageReader{m.world, m.service, proxies[i], p.View}
		if stopped(st.Colour(m.From)) || pages.isStarting(ctx, m.From) {
			return
		}
		known := *m.Params
		known.LastUsers = listLastUsers(st.Service)
		test := m.servingTest(m.service)
		test.Limit = returnLimit
		if why := known.whyStay(ctx, test, pages, m.From); why != "" {
			t.Add("back/failing", actions.Block, m.Service, "%s fails (%s), and %s does not", m.From, why, m.To)
		}
		return
	}
}

// testAsUser tests a colour that has users, through the proxies as far as they take requests.
func (p Params) testAsUser(ctx context.Context, w services.World, s fleet.Service, c fleet.Colour, counting []*traffic.Proxy) gate.Result {
	w = p.reachable(w)
	read := func(ctx context.Context, path string) []sitecheck.Response {
		if responses := gate.VisitAsUser(ctx, w.Proxies(s.Name), path); len(responses) > 0 {
			return responses
		}
		return newPageReader(ctx, w, s).read(ctx, c, path)
	}
	test := p.servingTest(s)
	test.AwaitsUsers = true
	return test.Test(ctx, gate.Release{Read: read, Proxies: counting, Colour: c, Usual: p.Open, HomeWorked: p.homeWorkedIn(c)})
}

// reportUsers tests the colour on which a run that has ended early leaves its users, and tells the verdict.
func (p Params) reportUsers(ctx context.Context, pr actions.Progress, w services.World, s fleet.Service) string {
	proxies := p.reachable(w).Proxies(s.Name)
	var live []fleet.Colour
	for _, v := range livestate.ReadRoutes(ctx, proxies) {
		if v != nil && !slices.Contains(live, v.Live) {
			live = append(live, v.Live)
		}
	}
	if len(live) != 1 || live[0] == "" { // the steps say where each proxy was left
		return ""
	}

	result := p.testAsUser(ctx, w, s, live[0], proxies)
	fault := result.Fault()
	switch {
	case fault != "":
		st := services.Look(ctx, services.WithoutProxies(p.reachable(w)), s)
		release, _ := st.Colour(live[0]).Release()
		pr.Note(verdict.NoteUsersFail(s.Name, release.Name(), fault))
		return fmt.Sprintf("The site does not work on %s: %s.", labelled(live[0], release), fault)
	case result.HomeFails():
		return describeHomeFailure(s, result.Home)
	}
	if hasGoneBack := live[0] == p.From && !p.Back; hasGoneBack && result.DescribeUnseen() != "" {
		pr.Note(actions.Notes{actions.NoteVerdict: {result.DescribeUnseen()}})
	}
	return result.DescribeUnreached(string(live[0]))
}

// addLastTest tests the new release once more, since stopping the old one or a hook may have broken it.
// A rollback has a step for that.
func (p Params) addLastTest(plan *actions.Plan, w services.World, s fleet.Service) {
	if p.Headless {
		return
	}
	plan.LastTests = append(plan.LastTests, func(ctx context.Context, pr actions.Progress) {
		if plan.Undo {
			p.reportUsers(ctx, pr, w, s)
			return
		}
		if p.Back || !slices.ContainsFunc(w.Proxies(s.Name), (*traffic.Proxy).Asks) {
			return
		}
		test := p
		test.SkipsHome = p.SkipsHome || actions.IsOverridden(ctx)
		if fault := test.testAsUser(ctx, w, s, p.To, nil).Fault(); fault != "" { // the watch has had the counts
			pr.Note(verdict.NoteUsersFail(s.Name, p.Will.Name(), fault))
		}
	})
}
