package inplace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/running/verdict"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/actions/services/lock"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/docker"
	"ringside/backends/fleet/advice"
)

// closeSite stops the site. The proxy keeps sending users to the old port, where nothing listens.
func (r *run) closeSite(ctx context.Context, pr actions.Progress) error {
	if r.plan.Rival != "" {
		_ = retry.Sleep(ctx, lock.YieldTime) // the next call fails too
	}
	if r.plan.isRollback() {
		r.spendEngineReserve(ctx, pr)
	}
	now, to, err := r.store.loadRelease(ctx, r.plan.Will.Run)
	if err == nil && r.canInheritChange(now) {
		return r.inheritChange(ctx, pr, now)
	}
	if err == nil {
		err = r.checkReadyToClose(ctx, now, to)
	}
	if err == nil && now.Change.IsUnfinished() {
		err = r.readAndReviewCopy(ctx, &now)
	}
	if err != nil {
		return actions.NothingDone(fmt.Errorf("nothing was stopped: %w", err))
	}

	r.countLeavingUsers(ctx)
	r.takeBaseline(ctx)
	begun := r.beginChange(now)
	if begun.LastGood != "" && !r.plan.isRollback() && r.liveServes(ctx, now) { // somebody has fixed the site
		begun.LastGood = ""
	}
	if !actions.IsOverridden(ctx) {
		begun.FrontPageAt = r.plan.FrontAt
	}
	if begun.Unmigrated, err = r.data.keepUnmigratedCopy(ctx, pr, now.Change); err != nil {
		return actions.NothingDone(fmt.Errorf("nothing was stopped: %w", err))
	}
	err = services.Amend(ctx, r.engine, r.service.Name, func(h *record.History) {
		begun.Serial = h.Change.Serial + 1
		h.Change = begun
	})
	if err != nil {
		return r.adviseOnFullDisk(err, engineDirectory)
	}

	if err := r.stopFor(ctx, to.Layout, now.layoutOf(r.plan.Was.Run), now.layoutOf(now.Change.To)); err != nil {
		return err
	}
	pr.Detail("the site is closed")
	return r.journal.recordPhase(ctx, record.Closed)
}

// checkReadyToClose checks all that the release needs, while users still have the old one.
func (r *run) checkReadyToClose(ctx context.Context, now state, to *storedRelease) error {
	if err := r.plan.checkAsPlanned(r.service, now); err != nil && r.plan.Rival == "" {
		return err
	}
	if r.plan.Unfinished != nil && now.Change.Run == r.plan.Unfinished.Run {
		if err := r.checkJobs(ctx, now); err != nil {
			return err
		}
	}
	if err := r.requireImages(ctx, to); err != nil {
		return err
	}
	if err := r.awaitCommands(ctx, now); err != nil {
		return err
	}
	if err := r.checkNothingDiscarded(ctx, now, to); err != nil {
		return err
	}

	if r.plan.isRollback() {
		return r.checkReadyToReturn(ctx, now, to)
	}

	if err := r.validate(ctx, r.plan, to); err != nil {
		return err
	}
	if r.plan.Was.Run != "" {
		if err := r.store.reserveWayBack(ctx, to.Run, r.plan.Was.Run); err != nil {
			return err
		}
	}
	return r.data.takeInventory(ctx, now)
}

// checkReadyToReturn keeps a rollback from stopping a site that it then cannot start.
func (r *run) checkReadyToReturn(ctx context.Context, now state, to *storedRelease) error {
	needsCopy := r.plan.Restore != "" && !r.plan.Ends
	if err := r.data.takeInventory(ctx, now); err != nil && needsCopy {
		return err
	}

	isSiteDown := !slices.ContainsFunc(now.containersOf(r.service.Compose.Service), services.IsActive)
	if isSiteDown { // it has nothing to lose
		return nil
	}

	err := r.validate(ctx, r.plan, to)
	if err != nil { // the SSH user's home may share a full disk with the store
		_ = r.store.open(ctx, nil, func(tools toolContainer) error { return tools.spendReserve(ctx) })
		err = r.validate(ctx, r.plan, to)
	}
	if err != nil {
		return err
	}
	return r.store.checkRoomToReturn(ctx, to.Run)
}

// requireImages pulls those again that were pruned, if their tags have not moved since.
func (srv server) requireImages(ctx context.Context, release *storedRelease) error {
	for _, m := range release.Layout.Members {
		_, err := srv.engine.ImageOf(ctx, m.Image)
		if docker.IsNotFound(err) && m.Named != "" {
			_, _ = srv.engine.PullFor(ctx, m.Named, release.doc.Services[m.Name].Text("platform"), func(docker.PullProgress) {}) // the engine may have it by that name
			if image, unread := srv.engine.ImageOf(ctx, m.Named); unread == nil && strings.HasSuffix(m.Image, services.Short(image.ID)) {
				err = srv.engine.TagAs(ctx, image.ID, m.Image)
			}
		}
		if docker.IsNotFound(err) {
			return srv.describePruned(release, m)
		} else if err != nil {
			return fmt.Errorf("cannot find the image of %s: %w", m.Name, err)
		}
	}
	return nil
}

func (srv server) describePruned(release *storedRelease, m record.Member) error {
	const lost = "the server no longer has the image of %s in release %s; a prune may have removed it. "
	name := cmp.Or(release.Name, release.Version, release.Run)
	again := advice.Command("deploy", srv.service.Name).WithFlag("swap")
	if release.Commit != "" {
		return advice.Errorf(lost+"Check out commit %.7s, and run: %s", m.Name, name, release.Commit, again)
	}
	return advice.Errorf(lost+"Put that release back in the Compose file, and run: %s", m.Name, name, again)
}

// beginChange saves afresh. Only a rollback and a resume meet an unfinished change, and they need its copy.
func (r *run) beginChange(now state) record.Change {
	before := now.Change
	c := record.Change{
		Run:       r.plan.Run,
		Attempt:   before.Serial,
		From:      r.plan.Was.Run,
		To:        r.plan.Will.Run,
		Colour:    r.plan.To,
		Back:      r.plan.isRollback(),
		Phase:     record.Begun,
		Since:     cmp.Or(r.downSince, time.Now()),
		Job:       before.Job,
		Restoring: before.Restoring,
		LastGood:  before.LastGood,
		Withheld:  now.whyWithheld(r.service, ""), // a database that stops no longer shows its ports
	}
	isResumedByHand := now.isReopened(r.service) && before.Phase < record.Started // its users have written since that copy
	wasOpenWithFault := before.Fault != "" && !r.plan.Ends                        // so have these
	if !before.IsUnfinished() || isResumedByHand || wasOpenWithFault {
		return c
	}

	c.Saved = before.Saved
	c.Unsaved = before.Unsaved
	if !now.isReopened(r.service) && before.Phase != record.Opened {
		c.Private = before.Private
		c.Withheld = now.whyWithheld(r.service, before.Withheld)
		c.Since = before.Since
	}
	keepsNewData := r.plan.Ends && r.plan.Restore == "" && !c.MayRestore()
	if keepsNewData {
		c.Migrated, c.Halted, _ = now.listJobs()
	}
	return c
}

func (r *run) shipNew(ctx context.Context, pr actions.Progress) error {
	now, to, err := r.store.loadRelease(ctx, r.plan.Will.Run)
	if err != nil {
		return err
	}

	saved := cmp.Or(r.plan.Restore, now.Change.Restoring)
	if r.plan.Ends && r.plan.Restore == "" && now.Change.MayRestore() {
		saved = now.Change.Saved
	}
	if saved != "" {
		text, err := r.restoreData(ctx, pr, now, saved)
		if err != nil {
			return err
		}
		pr.Note(actions.Notes{actions.NoteVerdict: {text}})
	}

	if err := r.shipper.placeFiles(ctx, pr, now, to); err != nil {
		return err
	}
	return r.journal.recordPhase(ctx, record.Shipped)
}

// restoreData returns a line for the verdict. A restore that nobody has asked for gives way to a full disk.
func (r *run) restoreData(ctx context.Context, pr actions.Progress, now state, saved string) (string, error) {
	err := r.data.restore(ctx, pr, saved)
	left := now.Release(r.plan.Was.Run)
	isRequired := r.plan.Restore != "" || now.Change.Restoring != "" || (left != nil && left.Contract)

	switch {
	case errors.Is(err, errNoRoomToKeep) && !isRequired:
		err := r.journal.amend(ctx, func(c *record.Change) { c.Withheld = errNoRoomToKeep.Error() })
		return "The data is not restored, since " + errNoRoomToKeep.Error() + ".", err
	case r.plan.KeepsJob:
		return "The data is restored, but still has the changes of an earlier run's job.", err
	}
	return "The data is as " + r.plan.newName() + " left it.", err
}

func (r *run) launchOfNew() launch {
	return launch{launcher: r.launcher, release: r.plan.Will.Run, colour: r.plan.To, withJobs: !r.plan.isRollback() && !r.plan.SkipJobs}
}

func (r *run) startNew(ctx context.Context, pr actions.Progress) error {
	if err := r.launchOfNew().start(ctx, pr); err != nil {
		return actions.NothingDone(err) // the undo of the first step covers it
	}
	return r.journal.recordPhase(ctx, record.Started)
}

func (r *run) testNew(ctx context.Context, pr actions.Progress) error {
	if r.hasInherited { // a release that users have is judged by the watch
		if now, err := r.read(ctx); err == nil && now.Change.Phase == record.Opened {
			_ = r.launchOfNew().askWeb(ctx) // only to see whether it wants a login
			return nil
		}
	}

	err := r.launchOfNew().test(ctx, pr)
	if r.plan.isRollback() {
		err = r.launchOfNew().judgeReturn(ctx, pr, err)
	}
	if err != nil && r.plan.isUrgent() && ctx.Err() == nil {
		return actions.Stale(r.adviseWithData(err))
	}
	return err
}

func (r *run) openNew(ctx context.Context, pr actions.Progress) error {
	var older gate.Release
	if r.leavingUsers != nil {
		older = r.launchOfNew().beforeOpening(ctx)
	}
	if err := r.launchOfNew().open(ctx, pr); err != nil {
		return err
	}
	opened := time.Now()
	err := r.journal.amend(ctx, func(c *record.Change) {
		c.Phase = record.Opened
		if r.plan.Was.Run != "" {
			pr.Note(actions.Notes{actions.NoteVerdict: {describeDowntime(r.wayBack.earlierDowntime, opened.Sub(c.Since))}})
		}
	})
	if err != nil || r.leavingUsers == nil {
		return err
	}
	return r.tryWithUsers(ctx, pr, older)
}

// describeDowntime counts from the first closing. The time between two closings, when the site was up, is left out.
func describeDowntime(earlier, own time.Duration) string {
	if earlier <= 0 {
		return "Downtime: " + human.Span(own) + "."
	}
	return fmt.Sprintf("Downtime: %s, including %s after an unfinished run.", human.Span(earlier+own), human.Span(earlier))
}

func (r *run) watchNew(ctx context.Context, pr actions.Progress) error {
	if r.hasInherited && r.unproven.hasPassed {
		pr.Detail("not needed: it has just passed its watch")
		return nil
	}

	users, err := r.launchOfNew().watch(ctx, pr)
	r.wayBack.newUsers = users
	if returned := r.returnIfWorse(ctx, pr, users); returned != nil {
		return returned
	}
	if r.hasInherited {
		r.recordInheritedWatch(ctx, err)
	}
	if err == nil && users.Suspicion() != "" {
		pr.Note(verdict.NoteUsersMayFail(r.service.Name, r.plan.newName(), users.Suspicion()))
	}
	return err
}
