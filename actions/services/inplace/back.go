package inplace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/running/verdict"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/backends/base/human"
	"ringside/backends/base/network"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// wayBack undoes a change: it stops the new release, may restore the data, and starts the previous one.
type wayBack struct {
	*server
	plan     *params
	store    *store
	journal  journal
	data     *dataKeeper
	shipper  shipper
	launcher launcher
	finisher *finisher

	earlierDowntime time.Duration // from an unfinished change, after which the site was opened again
	reopenedAt      time.Time     // when the old release was last opened to users
	reopened        gate.Release  // that release, to count its users

	hasFailed   bool         // a step has failed, and not because the run was stopped
	hasGoneBack bool         // or has tried to
	restored    string       // where users are after that
	fault       string       // how the old release fails them
	lastTest    *gate.Result // of the old release, or nil

	// What an attempt has found or done before it lost its connection.
	hadUsers, hasRestored bool
	newServes             bool       // see mayStay
	newUsers              gate.Users // what they have got from the new release
	lacksRoom             bool       // so the data has stayed as it is
}

// hasReturned is also true if the run never closed the site, or another has ended what it left unfinished.
func (b *wayBack) hasReturned(now state) bool {
	c := now.Change
	switch c.Run {
	case b.plan.Run:
		return c.Phase == record.Returned || (c.Phase == record.Returning && c.Fault != "")
	case "":
		return !b.plan.isLive(now)
	default:
		return b.plan.checkAsPlanned(b.service, now) == nil || (c.To == b.plan.Was.Run && c.Phase != record.Returned)
	}
}

func (p params) isLive(now state) bool {
	return slices.ContainsFunc(now.members, func(c *docker.Container) bool { return c.Labels[fleet.LabelRun] == p.Will.Run })
}

func (b *wayBack) checkReturned(ctx context.Context) error {
	now, err := b.read(ctx)
	if err == nil && !b.hasReturned(now) {
		err = errors.New("the previous release was not restored")
	}
	return err
}

func (srv server) adviseWithData(err error) error {
	return advice.Errorf("%w; if it cannot run on the newer data, run: %s", err, advice.Action(rollbackID, srv.service.Target()).WithFlag(withDataArg.Name))
}

// goBack undoes a change from any phase. The data goes back only if no user can have written to it.
func (b *wayBack) goBack(ctx context.Context, pr actions.Progress) error {
	b.spendEngineReserve(ctx, pr)
	b.hasGoneBack = true
	b.launcher.visitor.isWayBack = true
	now, err := b.read(ctx)
	if err == nil {
		err = b.readAndReviewCopy(ctx, &now)
	}
	if err != nil {
		return err
	}

	change := now.Change
	hasStarted := change.Phase >= record.Shipped || b.plan.Restore != ""
	restores := hasStarted && change.MayRestore() && !now.isReopened(b.service)
	isOneWay := b.plan.Migration && !now.isSameRelease(change.From, change.To)
	wasOpen := change.Phase == record.Opened || change.Phase == record.Finished
	b.hadUsers = b.hadUsers || wasOpen

	switch {
	case change.Run != b.plan.Run:
		return actions.NothingDone(advice.Errorf("the service has changed since this run; use %s", advice.Action(rollbackID, b.service.Target())))
	case b.plan.WasNeverLive:
		return actions.NothingDone(actions.Stale(b.describeDeadEnd()))
	case isOneWay && hasStarted && !restores && !b.hasRestored:
		return actions.NothingDone(actions.Stale(b.adviseWithData(fmt.Errorf("%s cannot run after the contract migration", b.plan.oldName()))))
	}

	if wasOpen {
		change.Since = time.Now()
	}
	saved := change.Restoring
	if restores {
		saved = change.Saved
	}
	if err := b.requireOldImages(ctx, now); err != nil {
		return actions.NothingDone(err)
	}
	if saved == "" && !b.hasRestored && !b.newServes {
		b.newServes = b.mayStay(ctx, now)
	}
	if err := b.stopNewRelease(ctx, pr, now, saved); err != nil {
		return err
	}
	if b.lacksRoom && isOneWay {
		return actions.Stale(b.adviseWithData(fmt.Errorf("%s cannot run after the contract migration, and %w", b.plan.oldName(), errNoRoomToKeep)))
	}
	if b.lacksRoom {
		restores = false
		saved = ""
		change.Withheld = errNoRoomToKeep.Error()
	}

	b.hasRestored = b.hasRestored || restores
	restores = b.hasRestored

	err = b.reopenAndTest(ctx, pr, now)
	if err != nil && network.WasLost(ctx) { // which says nothing about that release
		return err
	}
	if b.isUnreached() && b.newServes { // the same requests have reached the new release
		b.fault = "GET " + b.service.Gate.Path + " gets no answer"
	}
	if err == nil && b.fault == "" && b.newServes && b.hadUsers {
		b.observeOldRelease(ctx)
	}
	if oldFails := err != nil || b.fault != ""; oldFails && b.newServes {
		if b.returnToNew(ctx, pr, now) {
			return b.stay(ctx, pr, cmp.Or(err, errors.New(b.fault)), change)
		}
		if err == nil { // the old one has at least started
			err = b.reopenAndTest(ctx, pr, now)
		}
	}
	if err != nil {
		err = fmt.Errorf("the site is down: %s does not work either: %w", b.plan.oldName(), err)
		if change.Saved != "" && !restores {
			return b.adviseWithData(err)
		}
		return err
	}

	b.restored = b.describeReturn(change, hasStarted, restores)
	if _, running, _ := now.listJobs(); running != nil && saved == "" {
		b.restored = "Ringside stopped " + human.Few(running, 3) + " before it finished, so the data may be partly changed. " + b.restored
	}
	if b.fault == "" && b.isUnreached() {
		b.restored += " " + b.lastTest.DescribeUnreached(b.plan.oldName())
		b.finisher.keepsLastGood = true
	}
	if b.fault == "" && b.hadUsers {
		b.noteDoubts(pr)
	}
	pr.Detail("%s", b.restored)
	if b.fault != "" {
		return b.recordFault(ctx)
	}
	return b.finisher.conclude(ctx, pr, b.plan.Was.Run, record.Returned)
}

// noteDoubts tells the verdict what the last test has left open.
func (b *wayBack) noteDoubts(pr actions.Progress) {
	switch test := b.lastTest; {
	case test == nil:
	case test.Suspicion() != "":
		pr.Note(verdict.NoteUsersMayFail(b.service.Name, b.plan.oldName(), test.Suspicion()))
	case test.DescribeUnseen() != "":
		b.restored += " " + test.DescribeUnseen() // the verdict has no lines of a step that was undone
	}
}

// reopenAndTest sets fault if the old release starts, but does not serve users.
func (b *wayBack) reopenAndTest(ctx context.Context, pr actions.Progress, now state) error {
	b.fault = ""
	b.lastTest = nil
	b.reopened = b.launchOfOld().beforeOpening(ctx)
	if err := b.reopenOldRelease(ctx, pr, now.layoutOf(b.plan.Was.Run)); err != nil || b.plan.Was.Run == "" {
		return err
	}
	b.reopenedAt = time.Now()
	b.lastTest = new(b.launchOfOld().testOpened(ctx, now, b.reopened))
	b.fault = b.lastTest.Fault()
	return nil
}

// isUnreached reports whether the last test of the old release has got no answer.
func (b *wayBack) isUnreached() bool { return b.lastTest != nil && b.lastTest.IsUnreached() }

func (b *wayBack) launchOfOld() launch {
	return launch{launcher: b.launcher, release: b.plan.Was.Run, colour: b.plan.From}
}

func (b *wayBack) launchOfNew() launch {
	return launch{launcher: b.launcher, release: b.plan.Will.Run, colour: b.plan.To}
}

// recordFault tells every machine that the site does not work, and which copy of the data may cure that.
func (b *wayBack) recordFault(ctx context.Context) error {
	return b.journal.amendHistory(ctx, func(h *record.History) {
		c := &h.Change
		c.Fault = b.fault

		hasRestoredLastGood := b.plan.Restore != "" && !b.hasGoneBack
		c.HasOldData = hasRestoredLastGood || (b.hasRestored && c.LastGood == "")
		if left := h.Release(c.From); c.Back && left != nil && left.Layout != nil {
			c.LastGood = cmp.Or(c.LastGood, left.Layout.Saved)
		}
		c.LastGood = cmp.Or(c.LastGood, c.Saved)
	})
}

// returnToNew gives users the new release again, and reports whether it still serves them.
func (b *wayBack) returnToNew(ctx context.Context, pr actions.Progress, now state) bool {
	newer := b.launchOfNew()
	if b.bringUp(ctx, pr, newer) != nil {
		return false
	}
	return newer.testOpened(ctx, now, newer.forCounting()).Fault() == ""
}

// stay ends a way back that has given users the new release again. why is how the old one has failed.
func (b *wayBack) stay(ctx context.Context, pr actions.Progress, why error, change record.Change) error {
	b.fault = ""
	pr.Note(verdict.NoteUsersStay(b.service.Name, b.plan.newName()))

	err := services.NotRolledBack(b.plan.newName(), b.plan.oldName(), why.Error())
	if change.Saved != "" {
		err = b.adviseWithData(err)
	}
	finisher := *b.finisher
	finisher.isStandIn = true // no watch has passed, so a part that has exited is no job
	return errors.Join(err, finisher.conclude(ctx, pr, b.plan.Will.Run, record.Finished))
}

func (b *wayBack) requireOldImages(ctx context.Context, now state) error {
	if now.layoutOf(b.plan.Was.Run) == nil {
		return nil
	}
	_, old, err := b.store.loadRelease(ctx, b.plan.Was.Run)
	if err != nil {
		return err
	}
	return b.requireImages(ctx, old)
}

// stopNewRelease stops the new release, and puts saved data back, unless that is "". If there is no room to keep the
// current data, that stays, and lacksRoom is set.
func (b *wayBack) stopNewRelease(ctx context.Context, pr actions.Progress, now state, saved string) error {
	kept := cmp.Or(now.layoutOf(b.plan.Was.Run), now.layoutOf(b.plan.Will.Run)) // its databases keep running

	jobs, running, _ := now.listJobs()
	beginReturn := func(c *record.Change) {
		if jobs != nil && saved == "" {
			c.Migrated = jobs
			c.Halted = running
			c.WasCut = !b.hasFailed
		}
		c.Phase = record.Returning
		c.Attempt = c.Serial
		c.Fault = ""
		c.Private = saved != "" && now.Change.Private
		c.Withheld = now.Change.Withheld
	}

	err := b.journal.amend(ctx, beginReturn)
	if err == nil {
		err = b.stopFor(ctx, kept, now.layoutOf(b.plan.Will.Run))
	}
	if err == nil && saved != "" {
		err = b.data.restore(ctx, pr, saved)
	}
	if !errors.Is(err, errNoRoomToKeep) || b.plan.Restore != "" || now.Change.Restoring != "" {
		return err
	}

	b.lacksRoom = true
	saved = ""
	now.Change.Withheld = errNoRoomToKeep.Error()
	return b.journal.amend(ctx, beginReturn)
}

// abandon is goBack before a further release, which an old one that does not start must not hold up.
// downSince is zero if the site is open again.
func (b *wayBack) abandon(ctx context.Context, pr actions.Progress, now state) (downSince time.Time, _ error) {
	b.spendEngineReserve(ctx, pr)
	saved := now.findCopyToRestore(b.service)
	if err := b.stopNewRelease(ctx, pr, now, saved); err != nil {
		return downSince, err
	}
	b.hasRestored = saved != "" && !b.lacksRoom
	keepsNewData := !b.hasRestored && now.Change.Phase >= record.Shipped

	err := b.requireOldImages(ctx, now)
	if b.plan.Migration && keepsNewData {
		err = errors.New("the previous release cannot run after the contract migration")
	} else {
		err = errors.Join(err, b.reopenAndTest(ctx, pr, now)) // without its images, it still gets its files back
	}
	if err != nil && network.WasLost(ctx) {
		return downSince, err
	}
	if err != nil && ctx.Err() == nil {
		downSince = now.Change.Since
		b.fault = "it does not start"
		pr.Log("warning: the site stays down until the new release serves users, since %s does not work: %v", b.plan.oldName(), err)
	}
	if err == nil && b.fault != "" {
		pr.Log("warning: the site does not work on %s: %s", b.plan.oldName(), b.fault)
	}
	if b.fault != "" { // the further release may yet be refused
		if err := b.recordFault(ctx); err != nil {
			return downSince, err
		}
	}
	b.finisher.keepsLastGood = b.isUnreached()
	return downSince, b.finisher.conclude(ctx, pr, b.plan.Was.Run, record.Returned)
}

// recoverFromFailure rolls a failed change back, and says where that has left users.
func (b *wayBack) recoverFromFailure(_ context.Context, m actions.Mover) actions.Recovered {
	if b.hasGoneBack {
		return actions.Recovered{}
	}

	err := m.Back(func(actions.Step) bool { return true })
	if err != nil || b.restored == "" {
		return actions.Recovered{}
	}
	if b.plan.isRollback() {
		return actions.Recovered{Text: "NOT ROLLED BACK. " + b.restored}
	}
	return actions.Recovered{Text: "Rolled back automatically. " + b.restored}
}
