package swap

import (
	"context"
	"errors"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/running/verdict"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// Only users show whether a release fails the pages that they need, and an idle colour has none. So every way
// back ends by counting their responses.

// tryWithUsers follows a switch back to a colour. If that fails most users, and the other colour then does
// better with them, they stay there, and it returns the fault. Otherwise they are back, and it returns "".
func (m *moving) tryWithUsers(ctx context.Context, pr actions.Progress, back fleet.Colour) (fault string) {
	if !m.p.hasTwoReleases() {
		return ""
	}
	var proxies []*traffic.Proxy
	all := m.p.reachable(m.World).Proxies(m.s.Name)
	for i, v := range livestate.ReadRoutes(ctx, all) {
		if v != nil && v.Live != back { // the step of that proxy is still to come
			return ""
		}
		if v != nil {
			proxies = append(proxies, all[i])
		}
	}

	users := gate.CountUsers(ctx, proxies, back)
	if users.Fault() == "" {
		return ""
	}
	left := newPageReader(ctx, m.p.reachable(m.World), m.s).release(back.Other())
	left.HomeWorked = m.p.homeWorkedIn(back.Other())
	if !m.p.servingTest(m.s).Test(ctx, left).Serves() {
		return ""
	}

	pr.Log("on %s, %s; trying %s with them", back, users.Fault(), back.Other())
	err := switchAll(ctx, proxies, back.Other())
	if err == nil && gate.CountUsers(ctx, proxies, back.Other()).FareBetterThan(users) {
		return users.Fault()
	}
	if err := errors.Join(err, switchAll(ctx, proxies, back)); err != nil {
		pr.Log("warning: %v", err) // the step then finds where its proxy is
	}
	return ""
}

// switchAll ends its work even if the run is cancelled, so that the proxies agree.
func switchAll(ctx context.Context, proxies []*traffic.Proxy, to fleet.Colour) (err error) {
	ctx = context.WithoutCancel(ctx)
	for i, v := range livestate.ReadRoutes(ctx, proxies) {
		if v == nil || !v.Only(to) {
			limited, cancel := context.WithTimeout(ctx, proxies[i].Allow(switchLimit))
			err = errors.Join(err, proxies[i].Switch(limited, to.Other(), to))
			cancel()
		}
	}
	return err
}

// switchBack is the switch of a person's rollback.
func (m *moving) switchBack(move stepFunc) stepFunc {
	return func(ctx context.Context, pr actions.Progress) error {
		if err := move(ctx, pr); err != nil || actions.IsOverridden(ctx) {
			return err
		}
		if why := m.tryWithUsers(ctx, pr, m.p.To); why != "" {
			return actions.NothingDone(m.refuseReturn(why))
		}
		return nil
	}
}

// undoSwitch takes a proxy's users back, unless they are better off where they are.
func (m *moving) undoSwitch(ctx context.Context, pr actions.Progress, x *traffic.Proxy, move stepFunc) error {
	stay := m.worseOff(ctx, x)
	if stay == nil {
		if err := move(ctx, pr); err != nil || m.isForcedBack(ctx) {
			return err
		}
		why := m.tryWithUsers(ctx, pr, m.p.From)
		if why == "" {
			return nil
		}
		stay = services.NotRolledBack(labelled(m.p.To, m.p.Will), labelled(m.p.From, m.p.Was), why)
	}
	pr.Note(verdict.NoteUsersStay(m.s.Name, m.p.Will.Name()))
	return actions.NothingDone(stay)
}

// isForcedBack is false for the override of a deploy, which is none for its way back.
func (m *moving) isForcedBack(ctx context.Context) bool {
	return actions.IsOverridden(ctx) && !m.hasGoneForward.Load()
}

type stepFunc = func(context.Context, actions.Progress) error
