package inplace

import (
	"context"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/running/verdict"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

func (p params) servingTest(s fleet.Service) gate.Serving {
	return gate.Serving{Gate: s.Gate, SkipsHome: p.SkipsHome}
}

// homeWorkedIn reports whether "/" has worked in a release, or just before the change.
func (p params) homeWorkedIn(now state, release string) bool {
	recorded := now.Release(release)
	return p.Live.HomeWorks() || now.Change.FrontPageAt != "" || (recorded != nil && recorded.HomeWorked)
}

// atItsPort returns a release for the test of serving, whether or not it is open. One without a port needs its own proxy.
func (srv server) atItsPort(colour fleet.Colour) gate.Release {
	read := func(ctx context.Context, path string) []sitecheck.Response {
		var seen sitecheck.Response // no answer is a result too
		if srv.service.Ports.Blue != 0 {
			seen, _ = srv.visitWeb(ctx, colour, path)
		} else {
			seen, _ = srv.visitOwnProxy(ctx, path)
		}
		return []sitecheck.Response{seen}
	}
	return gate.Release{Read: read, Colour: colour}
}

// asUsersGetIt is atItsPort for an open release, which is asked through its proxies as far as they answer.
func (srv server) asUsersGetIt(colour fleet.Colour) gate.Release {
	atPort := srv.atItsPort(colour)
	proxies := srv.world.Proxies(srv.service.Name)

	read := func(ctx context.Context, path string) []sitecheck.Response {
		if responses := gate.VisitAsUser(ctx, proxies, path); len(responses) > 0 {
			return responses
		}
		if srv.service.OwnProxy.Part != "" {
			if seen, _ := srv.visitOwnProxy(ctx, path); seen.Status != 0 {
				return []sitecheck.Response{seen}
			}
		}
		return atPort.Read(ctx, path)
	}
	return gate.Release{Read: read, Proxies: proxies, Colour: colour}
}

func hasJustStarted(context.Context) bool { return true }

// forCounting is asUsersGetIt for a count in which requests that hang are failures.
func (l launch) forCounting() gate.Release {
	release := l.asUsersGetIt(l.colour)
	release.Usual = l.plan.Open
	release.Before = l.plan.sumBaselines()
	return release
}

// beforeOpening is forCounting for a release that is about to be opened.
func (l launch) beforeOpening(ctx context.Context) gate.Release {
	release := l.forCounting()
	release.BeforeUsers = gate.ReadBeforeUsers(ctx, release)
	return release
}

// testOpened tests a release that has just been opened to users.
func (l launch) testOpened(ctx context.Context, now state, release gate.Release) gate.Result {
	release.HomeWorked = l.plan.homeWorkedIn(now, l.release)
	release.IsStarting = l.answers
	test := l.plan.servingTest(l.service)
	test.AwaitsUsers = true
	return test.Await(ctx, release)
}

// countLeavingUsers is for a person's rollback, just before it closes a release to which it could return.
func (r *run) countLeavingUsers(ctx context.Context) {
	keepsData := r.plan.Restore == "" && !r.plan.Ends
	if r.plan.isRollback() && keepsData && r.plan.Live.Serves() && !actions.IsOverridden(ctx) {
		r.leavingUsers = new(gate.CountUsers(ctx, r.wayBack.launchOfOld().forCounting()))
	}
}

// tryWithUsers follows the opening of an older release.
func (r *run) tryWithUsers(ctx context.Context, pr actions.Progress, older gate.Release) error {
	older.IsStarting = hasJustStarted
	return r.returnIfWorse(ctx, pr, gate.CountUsers(ctx, older))
}

// returnIfWorse gives users the release that they have left again, if the older one fails most of them, and that did not.
func (r *run) returnIfWorse(ctx context.Context, pr actions.Progress, users gate.Users) error {
	if r.leavingUsers == nil || ctx.Err() != nil || users.Fault() == "" || !r.leavingUsers.FareBetterThan(users) {
		return nil
	}

	r.wayBack.hasFailed = true
	if err := r.wayBack.goBack(ctx, pr); err != nil {
		return err
	}
	pr.Note(verdict.NoteUsersStay(r.service.Name, r.plan.oldName()))
	err := services.NotRolledBack(r.plan.oldName(), r.plan.newName(), users.Fault())
	return actions.NothingDone(actions.Stale(fmt.Errorf("%w; to go back anyway, add --override", err)))
}

// testLast tells the verdict if users get errors at the end of a run, as after a hook that has broken the site.
func (r *run) testLast(ctx context.Context, pr actions.Progress) {
	release := r.asUsersGetIt(r.plan.To)
	release.HomeWorked = r.plan.Live.HomeWorks() && !actions.IsOverridden(ctx)
	release.Proxies = nil // the watch has had their counts
	if fault := r.plan.servingTest(r.service).Test(ctx, release).Fault(); fault != "" {
		pr.Note(verdict.NoteUsersFail(r.service.Name, r.plan.newName(), fault))
	}
}

// liveServes tests the release that a run is about to close.
func (r *run) liveServes(ctx context.Context, now state) bool {
	live := r.atItsPort(r.plan.From)
	live.HomeWorked = r.plan.homeWorkedIn(now, r.plan.Was.Run)
	return r.plan.servingTest(r.service).Test(ctx, live).Serves()
}

// checkHomeStillWorks is for a new release behind its own proxy, whose watch has no counts of users.
func (l launch) checkHomeStillWorks(ctx context.Context) error {
	if l.plan.isRollback() || actions.IsOverridden(ctx) {
		return nil
	}
	now, err := l.read(ctx)
	if err != nil {
		return services.Inconclusive(err)
	}

	// A page that a failed release has broken is no excuse, since success would end the copy from before that.
	wasBrokenByRelease := now.Change.LastGood != "" && l.plan.homeWorkedIn(now, l.plan.Was.Run)
	if !l.plan.Live.HomeWorks() && !wasBrokenByRelease {
		return nil
	}

	release := l.asUsersGetIt(l.colour)
	release.HomeWorked = true
	release.IsStarting = l.answers
	if fault := l.plan.servingTest(l.service).Await(ctx, release).Fault(); fault != "" {
		return fmt.Errorf("%s, but worked before; if that is intended, add --override", fault)
	}
	return nil
}

// answers is false if no request arrives, which more time will not change: the release has passed its gate.
func (l launch) answers(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, gate.PageLimit)
	defer cancel()
	return l.atItsPort(l.colour).Read(ctx, l.service.Gate.Path)[0].Status != 0
}

// judgeReturn decides whether a person's rollback opens the older release. failure is that of its gate, or nil.
func (l launch) judgeReturn(ctx context.Context, pr actions.Progress, failure error) error {
	live := l.plan.Live
	if failure != nil {
		if live.Fault() == "" || provesNothing(ctx, failure) || !l.answers(ctx) {
			return failure
		}
		pr.Log("warning: %v; users go back anyway, since %s fails too: %s", failure, l.plan.oldName(), live.Fault())
		return nil
	}
	if !live.Serves() || actions.IsOverridden(ctx) {
		return nil
	}

	why, err := l.whyStay(ctx, pr)
	if err != nil || why == "" {
		return err
	}
	return fmt.Errorf("%s cannot serve users: %s; to go back anyway, add --override", l.plan.newName(), why)
}

// whyStay compares the older release with what the plan has seen of the live one. Its pages may need the parts that let
// users in. Those start early only if the data stays as it is, since a failed restore must be undone.
func (l launch) whyStay(ctx context.Context, pr actions.Progress) (string, error) {
	test := l.plan.servingTest(l.service)
	older := l.atItsPort(l.colour)
	older.HomeWorked = l.plan.Live.HomeWorks()
	hasPort := l.service.Ports.Blue != 0
	if hasPort && test.Test(ctx, older).Serves() {
		return "", nil
	}

	if mayNeedLateParts := !hasPort || l.plan.hasLateApplication(l.service); mayNeedLateParts {
		if l.plan.Restore != "" {
			return "", nil
		}
		if err := l.journal.admitUsers(ctx, ""); err != nil {
			return "", err
		}
		if err := l.composeUp(ctx, pr, func(m record.Member) bool { return m.Late }); err != nil {
			return "", err
		}
	}
	older.IsStarting = hasJustStarted
	return gate.WhyStay(test.Await(ctx, older), l.plan.Live), ctx.Err()
}

// hasLateApplication reports whether a part other than the proxy starts only after the test.
func (p params) hasLateApplication(s fleet.Service) bool {
	return slices.ContainsFunc(p.Layout.Members, func(m record.Member) bool { return m.Late && m.Name != s.OwnProxy.Part })
}

// mayStay reports whether users can have the new release again, should the old one fail. It is asked before that
// release stops. One that users have not had must have got past its jobs, and have no gate that says no.
func (b *wayBack) mayStay(ctx context.Context, now state) bool {
	isForcedBack := !b.hasFailed && actions.IsOverridden(ctx)
	isReady := b.hasFailed && !b.plan.isRollback() && now.Change.Phase == record.Started && now.haveJobsSucceeded() && b.service.Gate.Command == nil
	hasFailedUsers := b.newUsers.Fault() != "" // in its watch; on a quiet site, the test below sees no request
	if isForcedBack || hasFailedUsers || b.plan.Was.Run == "" || (!b.hadUsers && !isReady) {
		return false
	}

	release := b.atItsPort(b.plan.To)
	release.HomeWorked = b.plan.homeWorkedIn(now, b.plan.Will.Run) || b.plan.homeWorkedIn(now, b.plan.Was.Run) // both take the same test
	release.Proxies = b.world.Proxies(b.service.Name)
	found := b.plan.servingTest(b.service).Test(ctx, release)
	if found.Serves() && b.hadUsers && !b.hasFailed { // otherwise the watch has counted them
		b.newUsers = gate.CountUsers(ctx, b.launchOfNew().forCounting())
	}
	return found.Serves() && b.newUsers.Fault() == "" && (b.hadUsers || b.service.Gate.Accepts(found.Gate))
}

// observeOldRelease repeats its test with the users who are back on it. They leave it only for a release that did better.
func (b *wayBack) observeOldRelease(ctx context.Context) {
	users := gate.ObserveUsers(ctx, b.reopened, b.service.Verify)
	b.lastTest = new(b.lastTest.WithUsers(users))
	b.fault = users.Fault()
	b.newServes = b.newUsers.FareBetterThan(users)
}

func (now state) haveJobsSucceeded() bool {
	isUnfinished := func(c *docker.Container) bool {
		return c.State != docker.Exited || c.ExitCode != 0
	}
	return !slices.ContainsFunc(now.membersOf(now.Change.To), func(m record.Member) bool {
		return m.Job && !m.Late && slices.ContainsFunc(now.containersOf(m.Name), isUnfinished)
	})
}
