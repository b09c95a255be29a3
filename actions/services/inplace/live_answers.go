package inplace

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"ringside/actions"
	"ringside/actions/services/gate"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

// logins says where the live release answers the gate's request with 401 or 403. The next one may do the same.
type logins struct {
	AtWeb      bool `json:"at_web,omitempty"`
	AtOwnProxy bool `json:"at_own_proxy,omitempty"`
}

// rollbackAskLimit is how long the plan of a rollback waits for the release that it leaves.
const rollbackAskLimit = 2 * time.Second

// noteLiveAnswers records what the live release answers, so that the next is blamed only for what gets worse.
func (p *planner) noteLiveAnswers(ctx context.Context) {
	p.plan.SkipsHome = p.env.Fleet.NoProbes
	if p.plan.Was.Run == "" || actions.WantsOnlyBlocks(ctx) {
		return
	}
	limit := frontPageLimit
	if p.Back {
		limit = rollbackAskLimit
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	test := p.plan.servingTest(p.service)
	live := p.atItsPort(p.plan.From)
	live.HomeWorked = p.plan.homeWorkedIn(p.now, p.plan.Was.Run) || p.plan.homeWorkedIn(p.now, p.plan.Will.Run)

	var asking safe.Group
	if p.service.OwnProxy.Part != "" {
		asking.Go("ask the live proxy", func() {
			seen, _ := p.visitOwnProxy(ctx, p.service.Gate.Path)
			p.plan.Logins.AtOwnProxy = wantsLogin(seen)
		})
	}
	if p.service.Ports.Blue != 0 {
		asking.Go("ask the live release", func() {
			seen, _ := p.visitWeb(ctx, p.plan.From, p.service.Gate.Path)
			p.plan.Logins.AtWeb = wantsLogin(seen)
		})
	}

	if !p.plan.WasNeverLive {
		p.plan.Live = test.Test(ctx, live)
	}
	if p.plan.Live.Serves() {
		p.plan.Open = gate.ListOpen(p.present.Proxies, p.plan.From)
		p.noteCounters()
	}
	asking.Wait()
	p.plan.AsksFront = p.canTestFrontPage() && !p.plan.Live.HomeFails()
}

// inheritFrontPage compares "/" with the last release that has passed its watch. A page that an unfinished
// change has broken or closed is no excuse for the next release.
func (p *planner) inheritFrontPage() {
	workedAt := p.now.Change.FrontPageAt
	if p.plan.Unfinished == nil || workedAt == "" || p.env.Fleet.NoProbes {
		return
	}
	p.plan.FrontAt = cmp.Or(p.plan.FrontAt, workedAt)
	p.plan.AsksFront = p.canTestFrontPage()
}

// canTestFrontPage reports whether a server error at "/" would be a new release's own, before the site is open.
func (p *planner) canTestFrontPage() bool {
	hasOwnHome := p.service.Ports.Blue != 0 && p.service.Gate.Path != "/"
	return hasOwnHome && !p.Back && !p.env.Fleet.NoProbes && !p.plan.hasLateApplication(p.service)
}

func wantsLogin(seen sitecheck.Response) bool {
	return fleet.WantsLogin(cmp.Or(seen.HTTPSStatus, seen.FirstStatus))
}

// describeFrontPage returns a line for the verdict if users get a server error at "/".
func (f *finisher) describeFrontPage(ctx context.Context) []string {
	if f.isStandIn || f.env.Fleet.NoProbes || f.service.Gate.Path == "/" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, frontPageLimit)
	defer cancel()

	var seen sitecheck.Response
	if f.service.OwnProxy.Part != "" {
		seen, _ = f.visitOwnProxy(ctx, "/")
	} else {
		seen, _ = f.visitWeb(ctx, f.plan.To, "/")
	}
	if !sitecheck.Release.Fails(seen, nil) {
		f.homeWorks = seen.Status != 0
		return nil
	}
	return []string{fmt.Sprintf("The home page fails: GET / returns %d.", seen.Status)}
}
