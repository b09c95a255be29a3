package inplace

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/network"
)

// unproven is what a run knows of the release that an unfinished run has given to users.
type unproven struct {
	hasPassed bool
	fault     error // how it has failed its watch
	earlier   *run  // stands in for the unfinished run
}

// isUnproven reports whether the release of an opened change still needs its watch. That of a rollback has had one.
func (now state) isUnproven() bool {
	return !now.Change.IsRollingBack() && now.Change.From != now.Change.To
}

// hasSameDefinition reports whether a stored release has the images' names, settings and files of a planned one.
func (now state) hasSameDefinition(release string, planned record.Layout) bool {
	isSame := func(a, b record.Member) bool { return a.Named == b.Named && a.Sum == b.Sum }
	return slices.EqualFunc(now.membersOf(release), planned.Members, isSame)
}

// endOpened ends an unfinished change whose release has users. After a lost connection, it is called again.
func (r *run) endOpened(ctx context.Context, pr actions.Progress, now state) error {
	u := &r.unproven
	if u.earlier == nil {
		u.earlier = r.standInFor(now)
	}

	if now.isUnproven() && !u.hasPassed && u.fault == nil {
		if err := r.watchUnproven(ctx, pr, now); err != nil {
			return err
		}
	}
	if u.fault != nil {
		return r.leaveFailed(ctx, pr, now)
	}
	return u.earlier.finisher.finish(ctx, pr)
}

// watchUnproven runs the ordinary watch, and records its result. It fails only if there is none.
func (r *run) watchUnproven(ctx context.Context, pr actions.Progress, now state) error {
	earlier := r.unproven.earlier
	earlier.plan.FrontAt = now.Change.FrontPageAt
	earlier.plan.SkipJobs = true // they have ended, or were skipped
	err := earlier.journal.amend(ctx, func(c *record.Change) {
		c.Phase = record.Opened
		c.Private = false
		c.Opener = ""
	})
	if err != nil {
		return err
	}

	l := earlier.launchOfNew()
	if earlier.plan.Ways != nil {
		_ = l.askWeb(ctx) // only to see whether it wants a login
	}
	_, fault := l.watch(ctx, pr)
	if fault != nil && provesNothing(ctx, fault) {
		return fault
	}

	outcome := record.Outcome{Release: now.Change.To, Run: r.plan.Run, Trial: record.Watch, Failed: fault != nil, At: time.Now().UnixMilli()}
	err = earlier.journal.amendHistory(ctx, func(h *record.History) { h.Outcomes = slices.Insert(slices.Clone(h.Outcomes), 0, outcome) })
	if err == nil {
		r.unproven.hasPassed = fault == nil
		r.unproven.fault = fault
	}
	return err
}

func provesNothing(ctx context.Context, failure error) bool {
	return ctx.Err() != nil || errors.As(failure, new(services.InconclusiveError)) || network.WasLost(ctx)
}

// leaveFailed takes users back from a release that has failed its watch. If they have to stay, the run goes on
// as planned; otherwise it ends, since its plan was made for the other colour.
func (r *run) leaveFailed(ctx context.Context, pr actions.Progress, before state) error {
	earlier, fault := r.unproven.earlier, r.unproven.fault
	whyStays := errors.New("the server has no earlier release in place")
	if before.Change.Phase == record.Returned { // just before the connection was lost
		whyStays = nil
	} else if before.layoutOf(before.Change.From) != nil {
		earlier.wayBack.hasFailed = true
		whyStays = earlier.wayBack.goBack(ctx, pr)
	}

	if whyStays == nil {
		what := fmt.Sprintf("%s failed its watch: %v", earlier.plan.newName(), fault)
		if fault := earlier.wayBack.fault; fault != "" {
			what += fmt.Sprintf(". The site does not work on %s either: %s", earlier.plan.oldName(), fault)
		}
		return services.EndAfterGoingBack(pr, what, earlier.plan.oldName(), r.requests(ctx, pr, before, before.Change.To))
	}

	now, err := r.read(ctx)
	if err != nil || now.Change.Phase == record.Returning || provesNothing(ctx, whyStays) {
		return whyStays
	}
	if r.plan.onlyAccepts() {
		return actions.Stale(fmt.Errorf("NOT ROLLED BACK: %s is failing and stays live (%v); deploy a fix: %w", earlier.plan.newName(), whyStays, fault))
	}
	pr.Log("warning: %s failed its watch (%v), but stays live: %v", earlier.plan.newName(), fault, whyStays)
	return earlier.finisher.finish(ctx, pr)
}

// requests reports whether the run was asked for a stored release. A tag such as latest may have moved since.
func (r *run) requests(ctx context.Context, pr actions.Progress, now state, release string) bool {
	if r.plan.Kind != deployID {
		return r.plan.Will.Run == release
	}
	if !now.hasSameDefinition(release, r.plan.Layout) {
		return false
	}
	return r.preparer.fetchImages(ctx, pr) == nil && isSameLayout(&r.plan.Layout, now.layoutOf(release))
}
