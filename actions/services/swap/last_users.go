package swap

import (
	"context"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

// An idle colour has no users whose errors a proxy could count. So a swap records if the old release was giving
// its users errors, and every way back reads that.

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

// HadFailedUsers reports whether an idle colour was failing its users when they left it.
func HadFailedUsers(c *deployed.ColourState) bool {
	r := c.Record()
	return gate.HadFailed(sitecheck.Counts{Responses: r.LastRequests, Errors: r.LastFailures})
}

// recordLastUsers follows the first reading of a watch. It writes only if there are errors to record, or to forget.
func (v *verifying) recordLastUsers(ctx context.Context, pr actions.Progress) {
	if v.hasRecordedUsers || v.s.InPlace || v.p.Back {
		return
	}
	v.hasRecordedUsers = true

	var users sitecheck.Counts
	for _, m := range v.meters {
		users = users.Plus(m.baseline.Lost())
	}
	hasSteadyErrors := users.Responses >= enough && users.ErrorPercent() > float64(v.s.Gate.Errors) && !gate.HadFailed(users)
	if !gate.MostFail(users) && !hasSteadyErrors {
		users = sitecheck.Counts{}
	}
	if users == v.p.LastUsers[v.p.From] {
		return
	}
	v.p.recordUsers(ctx, pr, v.World, v.s, v.p.Was.Run, users)
}

// recordFailedUsers is for a colour that users have gone back to, and left again since it has failed them.
func (m *moving) recordFailedUsers(ctx context.Context, pr actions.Progress, c fleet.Colour, users gate.Users) {
	release := m.p.Was
	if c == m.p.To {
		release = m.p.Will
	}
	m.p.recordUsers(ctx, pr, m.World, m.s, release.Run, users.Lost())
}

func (p Params) recordUsers(ctx context.Context, pr actions.Progress, w services.World, s fleet.Service, release string, users sitecheck.Counts) {
	p.amendRelease(ctx, pr, w, s, release, func(_ *record.History, r *record.Release) {
		r.LastRequests = users.Responses
		r.LastFailures = users.Errors
	})
}
