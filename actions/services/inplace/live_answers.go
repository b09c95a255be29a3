package inplace

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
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
	if p.plan.Was.Run == "" || actions.WantsOnlyBlocks(ctx) {
		return
	}
	limit := frontPageLimit
	if p.Back {
		limit = rollbackAskLimit
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	var asking safe.Group
	defer asking.Wait()
	if p.service.OwnProxy.Part != "" {
		asking.Go("ask the live proxy", func() {
			seen, _ := p.visitOwnProxy(ctx, p.service.Gate.Path)
			p.plan.Logins.AtOwnProxy = wantsLogin(seen)
		})
	}
	if p.service.Ports.Blue == 0 {
		return
	}

	asking.Go("ask the live release", func() {
		seen, _ := p.visitWeb(ctx, p.plan.From, p.service.Gate.Path)
		p.plan.Logins.AtWeb = wantsLogin(seen)
	})
	if p.canTestFrontPage() {
		seen, _ := p.visitWeb(ctx, p.plan.From, "/")
		p.plan.AsksFront = mustFrontPageWork(seen.Status, p.Back)
	}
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

// canTestFrontPage reports whether a server error at "/" would be the release's own, before the site is open.
func (p *planner) canTestFrontPage() bool {
	if p.service.Gate.Path == "/" || p.env.Fleet.NoProbes || p.plan.Ends {
		return false
	}
	mayBeNeeded := func(m record.Member) bool { return m.Late && m.Name != p.service.OwnProxy.Part }
	return !slices.ContainsFunc(p.plan.Layout.Members, mayBeNeeded)
}

// mustFrontPageWork takes the live status of "/", or 0 for none. Only a page that works can hold up a rollback.
func mustFrontPageWork(live int, isRollback bool) bool {
	if live == 0 {
		return !isRollback
	}
	return !sitecheck.Release.Fails(sitecheck.Response{Status: live}, nil)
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
		return nil
	}
	return []string{fmt.Sprintf("The home page fails: GET / returns %d.", seen.Status)}
}
