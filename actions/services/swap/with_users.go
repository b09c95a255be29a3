package swap

import (
	"cmp"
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

// tryWithUsers follows a switch back to a colour. If that fails most users, or seems to, and the other colour then does
// better with them, they stay there, and it returns the fault. Otherwise they are back, and it returns "".
func (m *moving) tryWithUsers(ctx context.Context, pr actions.Progress, back fleet.Colour, beforeUsers map[string]traffic.Side) (fault string) {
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

	if !m.hasWorkingPages(ctx, back.Other()) { // so there is nothing to choose
		return ""
	}
	old := pageReader{world: m.p.reachable(m.World), service: m.s}.release(back)
	old.Proxies = proxies
	old.Usual = m.p.Open
	old.BeforeUsers = beforeUsers
	hasOwnWatch := back == m.p.To // as a person's rollback has
	watch := m.p.Verify
	if hasOwnWatch {
		watch = 0
	} else if m.watch != nil {
		watched, _ := m.watch.countUsers()
		old.Before = watched.Before
	}
	pr.Detail("users are back on %s; counting their responses", back)
	users := gate.ObserveUsers(ctx, old, watch)

	fault = users.Fault()
	countOther := gate.AwaitUsers
	isSuspect := !hasOwnWatch && users.Suspicion() != ""
	if isSuspect && users.IfHanging().Fault() != "" {
		fault = users.Suspicion()
		countOther = func(ctx context.Context, r gate.Release) gate.Users { // as long, so that its streams show too
			return gate.ObserveUsers(ctx, r, watch).IfHanging()
		}
	}

	if fault != "" {
		pr.Log("on %s, %s; trying %s with them", back, fault, back.Other())
		if isSuspect {
			users = users.IfHanging()
		}
		if m.leaveIfWorse(ctx, pr, old, users, countOther) {
			m.recordFailedUsers(ctx, pr, back, users)
			return fault
		}
	}
	if isSuspect {
		pr.Note(verdict.NoteUsersMayFail(m.s.Name, m.p.Was.Name(), cmp.Or(fault, users.Suspicion())))
	}
	return ""
}

// leaveIfWorse moves the users of a release to the other colour, and reports whether they fare better there.
// If not, they are back.
func (m *moving) leaveIfWorse(ctx context.Context, pr actions.Progress, old gate.Release, users gate.Users, count func(context.Context, gate.Release) gate.Users) bool {
	newer := gate.Release{Proxies: old.Proxies, Colour: old.Colour.Other(), Usual: m.p.Open}
	newer.BeforeUsers = gate.ReadBeforeUsers(ctx, newer)
	err := switchAll(ctx, old.Proxies, newer.Colour)
	if err == nil {
		other := count(ctx, newer)
		m.hasCompared.Store(other.All() > 0)
		if other.All() > 0 && other.FareBetterThan(users) {
			return true
		}
	}
	if err := errors.Join(err, switchAll(ctx, old.Proxies, old.Colour)); err != nil {
		pr.Log("warning: %v", err) // the step then finds where its proxy is
	}
	return false
}

func (m *moving) hasWorkingPages(ctx context.Context, c fleet.Colour) bool {
	release := newPageReader(ctx, m.p.reachable(m.World), m.s).release(c)
	release.HomeWorked = m.p.homeWorkedIn(c)
	return m.p.servingTest(m.s).Test(ctx, release).Serves()
}

// watchReturn is the watch of a person's rollback. On a quiet site, or if pages hang, only that shows how users
// fare. It fails, and so is undone, if most of their requests fail, and did not in the release that they have left.
func (m *moving) watchReturn(v *verifying) stepFunc {
	return func(ctx context.Context, pr actions.Progress) error {
		if err := v.watch(ctx, pr); err != nil || actions.IsOverridden(ctx) || m.hasCompared.Load() {
			return err
		}
		now, before := v.countUsers()
		if now.Fault() == "" || !before.FareBetterThan(now) || !m.hasWorkingPages(ctx, m.p.From) {
			return nil
		}
		m.recordFailedUsers(ctx, pr, m.p.To, now)
		return m.stayAfterAll(pr, now.Fault())
	}
}

// countUsers returns what they have got during the watch, and from the other colour just before.
func (v *verifying) countUsers() (now, before gate.Users) {
	for name, m := range v.meters {
		now.Requests = now.Plus(v.requests(name))
		now.Before = now.Before.Plus(m.before)
		before.Requests = before.Plus(m.baseline)
	}
	return now, before
}

func (m *moving) stayAfterAll(pr actions.Progress, why string) error {
	pr.Note(verdict.NoteUsersStay(m.s.Name, m.p.Was.Name()))
	return m.refuseReturn(why)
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
		if why := m.tryWithUsers(ctx, pr, m.p.To, nil); why != "" {
			return actions.NothingDone(m.stayAfterAll(pr, why))
		}
		return nil
	}
}

// undoSwitch takes a proxy's users back, unless they are better off where they are.
func (m *moving) undoSwitch(ctx context.Context, pr actions.Progress, x *traffic.Proxy, move stepFunc) error {
	stay := m.worseOff(ctx, x)
	if stay == nil {
		beforeUsers := gate.ReadBeforeUsers(ctx, gate.Release{Proxies: []*traffic.Proxy{x}, Colour: m.p.From})
		if err := move(ctx, pr); err != nil || m.isForcedBack(ctx) {
			return err
		}
		why := m.tryWithUsers(ctx, pr, m.p.From, beforeUsers)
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
