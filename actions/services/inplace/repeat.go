package inplace

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
)

// isSameRelease reports whether two stored releases have the same images, settings and files.
func (now state) isSameRelease(a, b string) bool {
	first := now.layoutOf(a)
	second := now.layoutOf(b)
	if first == nil || second == nil {
		return false
	}
	return isSameLayout(first, second)
}

func isSameLayout(a, b *record.Layout) bool {
	isSameMember := func(a, b record.Member) bool { return a.Name == b.Name && a.Image == b.Image && a.Sum == b.Sum }
	isReachedAlike := a.Port == b.Port && slices.Equal(a.Routes, b.Routes)
	return a.Directory == b.Directory && isReachedAlike && slices.EqualFunc(a.Members, b.Members, isSameMember)
}

// canInheritChange reports whether the unfinished change that this run has accepted has already given
// users the very release of this run.
func (r *run) canInheritChange(now state) bool {
	change := now.Change
	if r.plan.Repeats || r.plan.Unfinished == nil || change.Run != r.plan.Unfinished.Run || change.Phase != record.Finished {
		return false
	}

	isDeploy := !now.Change.IsRollingBack() && change.From != change.To
	leavesBlueGreen := change.From != "" && now.layoutOf(change.From) == nil // only its own run can restart that colour
	if !isDeploy || leavesBlueGreen {
		return false
	}

	isDown := func(m record.Member) bool {
		return !m.Job && !slices.ContainsFunc(now.containersOf(m.Name), services.IsActive)
	}
	return now.isSameRelease(change.To, r.plan.Will.Run) && !slices.ContainsFunc(now.membersOf(change.To), isDown)
}

// inheritChange takes the place of closing the site. The change becomes this run's own, at the point where
// only its watch is left. If that fails, users go back as they would have in the first run.
func (r *run) inheritChange(ctx context.Context, pr actions.Progress, now state) error {
	earlier := journal{server: r.server, run: now.Change.Run}
	err := earlier.amendHistory(ctx, func(h *record.History) {
		h.Change.Run = r.plan.Run
		h.Change.Phase = record.Opened
		if duplicate := h.Release(r.plan.Will.Run); duplicate != nil { // nobody is to swap to it
			duplicate.Layout = nil
		}
		if live := h.Release(h.Change.To); live != nil && r.plan.Origin.Requested.After(live.Requested) { // older waiting deploys must not replace it
			live.Requested = r.plan.Origin.Requested
		}
		now.Change = h.Change
	})
	if err != nil {
		return err
	}

	r.followInheritedChange(now)
	pr.Detail("not needed: this release is live already")
	verdict := fmt.Sprintf("No downtime: run %s had already made this release live as %s, so nothing was stopped.", earlier.run, r.plan.newName())
	pr.Note(actions.Notes{actions.NoteVerdict: {verdict}})
	return nil
}

// followInheritedChange points the run's steps at the releases of a change that it has inherited, also in
// a resume or a rollback. Such a change leads to the release that the plan meant to leave.
func (r *run) followInheritedChange(now state) {
	change := now.Change
	leadsToOld := change.Run == r.plan.Run && change.To == r.plan.Was.Run
	if r.plan.Unfinished == nil || !leadsToOld {
		return
	}

	r.hasInherited = true
	r.plan.move = now.describeMove()
	r.plan.Migration = now.isOneWay()
}

func (now state) describeMove() move {
	change := now.Change
	return move{
		From: change.Colour.Other(),
		To:   change.Colour,
		Was:  describeRecord(now.Release(change.From)),
		Will: describeRecord(now.Release(change.To)),
	}
}

// isOneWay reports whether the change has a contract migration, after which the release that it leaves cannot run.
func (now state) isOneWay() bool {
	to := now.Release(now.Change.To)
	return to != nil && to.Contract && !now.isSameRelease(now.Change.From, to.Run)
}

// recordInheritedWatch stores the result under the release that was watched. The run's own record names another.
func (r *run) recordInheritedWatch(ctx context.Context, failure error) {
	if failure != nil && provesNothing(ctx, failure) {
		return
	}

	outcome := record.Outcome{Release: r.plan.Will.Run, Run: r.plan.Run, Trial: record.Watch, Failed: failure != nil, At: time.Now().UnixMilli()}
	_ = r.journal.amendHistory(ctx, func(h *record.History) { h.Outcomes = slices.Insert(slices.Clone(h.Outcomes), 0, outcome) }) // the next write fails too
}
