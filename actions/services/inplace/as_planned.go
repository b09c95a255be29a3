package inplace

import (
	"cmp"
	"context"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/lock"
)

// checkAsPlanned fails if another run has changed the live release since the plan was made.
func (r *run) checkAsPlanned(now state) error {
	c := now.Change
	if c.Run == "" || c.Run == r.Run || c.Serial == r.Serial {
		return nil
	}

	live, colour := c.From, c.Colour.Other()
	if c.Phase == record.Finished || (r.Ends && c.IsUnfinished()) {
		live, colour = c.To, c.Colour
	}
	isSameRelease := live == r.Was.Run && colour == r.From

	var isAsPlanned bool
	switch recorded := now.Release(live); {
	case !c.IsUnfinished():
		isAsPlanned = isSameRelease || recorded == nil || !recorded.Kept
	case r.Unfinished != nil:
		isAsPlanned = c.Run == r.Unfinished.Run && (r.Unfinished.Accepts || c.Phase != record.Opened)
	default:
		isAsPlanned = r.isRollback() && isSameRelease
	}
	if !isAsPlanned {
		return lock.ChangedSincePlan(r.s, c.Run)
	}
	return nil
}

// checkLive is the CheckLive of the run's lock. If the server cannot be read, the first step says so.
func (r *run) checkLive(ctx context.Context, _ actions.RunRecord) error {
	now, err := r.read(ctx)
	if err != nil {
		return nil
	}
	return r.checkAsPlanned(now)
}

// ResumeGuard judges the resume of a change: a later run may have overtaken it, or its release has failed its users.
func ResumeGuard() actions.Guard {
	return actions.Guard{Name: "resume in place", Asked: actions.AtPlanning, Check: func(ctx context.Context, _ *actions.Env, plan *actions.Plan) actions.Answer {
		r := cmp.Or(actions.DetailsOf[*run](plan)...)
		if r == nil || plan.Undo || plan.Origin == nil || r.isRollback() {
			return actions.DoesNotApply
		}

		var t services.Findings
		now, err := r.read(ctx)
		if err != nil {
			t.Unseen("engine/unread", actions.Note, r.s.Engines[0], "does not answer: %v", err)
		} else if err := r.checkAsPlanned(now); err != nil {
			t.Refuse("in-place/overtaken", r.s.Name, "%v", err)
		}
		if now.Change.Run == r.Run && now.Change.Phase == record.Returned && !r.SkipJobs {
			if err := now.checkJobsMayRun(r.s); err != nil {
				t.Add("job/unfinished", actions.Block, r.s.Name, "%v", err)
			}
		}
		if failure := now.Failure(r.Will.Run, ""); failure != nil && failure.Trial == record.Watch {
			t.Include(services.CheckEarlierFailure(deployed.Service{Service: r.s, History: now.History}, []actions.RunRecord{*plan.Origin}, r.Will))
		}
		return actions.FoundIfAny(t)
	}}
}
