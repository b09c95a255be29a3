package swap

import (
	"context"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services/gate"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

// An idle colour has no users whose errors a proxy could count. So a swap records if the old release was failing
// its users, and every way back reads that.

// countBeforeSwitch returns what the old colour's users got between the plan and the switch, as far as a proxy
// shows it. A request that its user has given up counts as an error.
func (p Params) countBeforeSwitch(proxy string, now *traffic.View) sitecheck.Counts {
	before, isKnown := p.Asked[proxy]
	gone, isWhole := gate.RequestsOf(now.Side(p.From)).Since(before)
	if !isKnown || !isWhole {
		return sitecheck.Counts{}
	}
	return gone.Lost()
}

func listLastUsers(st deployed.Service) (byColour map[fleet.Colour]sitecheck.Counts) {
	byColour = map[fleet.Colour]sitecheck.Counts{}
	for _, c := range []fleet.Colour{fleet.Blue, fleet.Green} {
		if r := st.Colour(c).Record(); r.LastFailures > 0 {
			byColour[c] = sitecheck.Counts{Responses: r.LastRequests, Errors: r.LastFailures}
		}
	}
	return byColour
}

// recordLastUsers follows the first reading of a watch. It writes only if there is a failure to record, or to forget.
func (v *verifying) recordLastUsers(ctx context.Context, pr actions.Progress) {
	if v.hasRecordedUsers || v.s.InPlace || v.p.Back {
		return
	}
	v.hasRecordedUsers = true

	var users sitecheck.Counts
	for _, m := range v.meters {
		users = users.Plus(m.baseline.Lost())
	}
	if !gate.MostFail(users) {
		users = sitecheck.Counts{}
	}
	if users == v.p.LastUsers[v.p.From] {
		return
	}
	v.p.amendRelease(ctx, pr, v.World, v.s, v.p.Was.Run, func(_ *record.History, r *record.Release) {
		r.LastRequests = users.Responses
		r.LastFailures = users.Errors
	})
}
