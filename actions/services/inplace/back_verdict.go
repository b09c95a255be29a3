package inplace

import (
	"context"
	"fmt"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/running/verdict"
	"ringside/backends/base/human"
	"ringside/backends/fleet/advice"
)

// reportUsers tells the verdict of a run that has ended early what its users get.
func (b *wayBack) reportUsers(ctx context.Context, pr actions.Progress) string {
	switch {
	case b.fault != "":
		pr.Note(verdict.NoteUsersFail(b.service.Name, b.plan.oldName(), b.fault))
	case !b.hasGoneBack:
		b.reportOpenRelease(ctx, pr)
	}
	return ""
}

// reportOpenRelease is for a person's rollback that has failed after it opened its release, and for a run that an
// earlier execution has left with a fault.
func (b *wayBack) reportOpenRelease(ctx context.Context, pr actions.Progress) {
	now, err := b.read(ctx)
	c := now.Change
	isOpenRollback := b.plan.isRollback() && c.Phase == record.Opened
	if err != nil || c.Run != b.plan.Run || (!isOpenRollback && c.Fault == "") {
		return
	}

	run, colour, name := b.plan.Was.Run, b.plan.From, b.plan.oldName()
	if isOpenRollback {
		run, colour, name = b.plan.Will.Run, b.plan.To, b.plan.newName()
	}
	release := b.asUsersGetIt(colour)
	release.HomeWorked = b.plan.homeWorkedIn(now, run)
	if b.fault = b.plan.servingTest(b.service).Test(ctx, release).Fault(); b.fault == "" {
		return
	}

	pr.Note(verdict.NoteUsersFail(b.service.Name, name, b.fault))
	if c.Fault != "" {
		return
	}
	if err := b.recordFault(ctx); err != nil {
		pr.Log("warning: cannot record that the site does not work: %v", err)
	}
}

// describeDeadEnd is for a failed rollback from a release that users have never had, and must not get now.
func (b *wayBack) describeDeadEnd() error {
	err := fmt.Errorf("the site stays down, since %s has never been live", b.plan.oldName())
	if b.plan.Restore != "" {
		return err
	}
	return b.adviseWithData(fmt.Errorf("%w. Only %s can reopen it", err, b.plan.newName()))
}

func (b *wayBack) describeReturn(change record.Change, hasStarted, restored bool) string {
	if b.plan.Was.Run == "" {
		return "There is no previous release, so the site is down. The stopped containers have their logs."
	}

	text := fmt.Sprintf("Users are on %s, after %s of downtime.", b.plan.oldName(), human.Span(b.earlierDowntime+b.reopenedAt.Sub(change.Since)))
	if b.fault != "" {
		text = fmt.Sprintf("Users are on %s, but the site does not work: %s.", b.plan.oldName(), b.fault)
	}
	withData := advice.Action(rollbackID, b.service.Target()).WithFlag(withDataArg.Name)
	switch {
	case b.fault != "" && change.LastGood != "":
		return fmt.Sprintf("%s To restore the data from before the first failure, run: %s", text, withData)
	case restored:
		return text + " Its data is back in its previous state, without anything that `docker exec` has written meanwhile."
	case !hasStarted, change.Saved == "", b.plan.isRollback():
		return text
	}

	what := "it"
	if change.Unsaved != nil {
		what = "all but " + human.Few(change.Unsaved, 3)
	}
	why := ""
	if change.Withheld != "" {
		why = ", since " + change.Withheld
	}
	return fmt.Sprintf("%s The data stays as %s left it%s; to put %s back, run: %s", text, b.plan.newName(), why, what, withData)
}
