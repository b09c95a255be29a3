package inplace

import (
	"cmp"
	"context"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/lock"
	"ringside/backends/fleet"
)

// checkAsPlanned fails if another run has changed the live release since the plan was made.
func (p params) checkAsPlanned(s fleet.Service, now state) error {
	change := now.Change
	if change.Run == "" || change.Run == p.Run || change.Serial == p.Serial {
		return nil
	}

	if p.Ends && change.IsUnfinished() {
		change = now.findUnfinished()
	}
	live := change.From
	colour := change.Colour.Other()
	if change.Phase == record.Finished || (p.Ends && change.IsUnfinished()) {
		live = change.To
		colour = change.Colour
	}
	isSameRelease := live == p.Was.Run && colour == p.From

	var isAsPlanned bool
	recorded := now.Release(live)
	switch {
	case !change.IsUnfinished():
		isAsPlanned = isSameRelease || recorded == nil || !recorded.Kept
	case p.Unfinished != nil:
		isAsPlanned = change.Run == p.Unfinished.Run && (p.Unfinished.Accepts || change.Phase != record.Opened)
	default:
		isAsPlanned = p.isRollback() && isSameRelease
	}
	if !isAsPlanned {
		return lock.ChangedSincePlan(s, change.Run)
	}
	return nil
}

// checkLive is the CheckLive of the run's lock. If the server cannot be read, the first step says so.
func (r *run) checkLive(ctx context.Context, _ actions.RunRecord) error {
	now, err := r.read(ctx)
	if err != nil {
		return nil
	}
	return r.plan.checkAsPlanned(r.service, now)
}

// ResumeGuard judges the resume of a change: a later run may have overtaken it, or its release has failed its users.
func ResumeGuard() actions.Guard {
	return actions.Guard{Name: "resume in place", Asked: actions.AtPlanning, Check: func(ctx context.Context, _ *actions.Env, plan *actions.Plan) actions.Answer {
		r := cmp.Or(actions.DetailsOf[*run](plan)...)
		isResume := plan.Origin != nil && !plan.Undo
		if r == nil || !isResume || r.plan.isRollback() {
			return actions.DoesNotApply
		}

		var found services.Findings
		now, err := r.read(ctx)
		if err != nil {
			found.Unseen("engine/unread", actions.Note, r.service.Engines[0], "does not answer: %v", err)
		} else if err := r.plan.checkAsPlanned(r.service, now); err != nil {
			found.Refuse("in-place/overtaken", r.service.Name, "%v", err)
		}
		if now.Change.Run == r.plan.Run && now.Change.Phase == record.Returned && !r.plan.SkipJobs {
			if err := now.checkJobsMayRun(r.service); err != nil {
				found.Add("job/unfinished", actions.Block, r.service.Name, "%v", err)
			}
		}
		if failure := now.Failure(r.plan.Will.Run, ""); failure != nil && failure.Trial == record.Watch {
			found.Include(services.CheckEarlierFailure(deployed.Service{Service: r.service, History: now.History}, []actions.RunRecord{*plan.Origin}, r.plan.Will))
		}
		return actions.FoundIfAny(found)
	}}
}
