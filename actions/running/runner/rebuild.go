package runner

import (
	"context"
	"fmt"
	"strings"

	"ringside/actions"
	"ringside/actions/planning/approval"
	"ringside/actions/planning/unreverted"
	"ringside/actions/reading/identity"
)

// Rebuild recreates and rechecks the plan of a recorded run, in order to resume it or roll
// it back.
func Rebuild(ctx context.Context, env *actions.Env, r *actions.Registry, run actions.RunRecord, undo bool) (*actions.Plan, error) {
	ctx = env.BeginPlanning(ctx)
	p, err := rebuildSteps(ctx, env, r, run, undo)
	if err != nil {
		return nil, err
	}

	if undo {
		p.Findings = append(p.Findings, warnOfHarmfulRollback(run)...)
	} else {
		showRepeats(ctx, p)
	}
	r.Check(ctx, env, p)
	return p, nil
}

func rebuildSteps(ctx context.Context, env *actions.Env, r *actions.Registry, run actions.RunRecord, undo bool) (*actions.Plan, error) {
	a, ok := r.Get(run.Kind)
	if !ok {
		return nil, fmt.Errorf("run %s is a %q run, which this version of ringside does not support", run.ID, run.Kind)
	}
	if !undo && run.HasOtherVersion() {
		return nil, refuseOtherVersion(ctx, env, run)
	}
	if undo && a.ForwardOnly != "" {
		return nil, fmt.Errorf("%w: run %s cannot be rolled back, because %s; resume or dismiss it", actions.ErrNoWay, run.ID, a.ForwardOnly)
	}
	if a.Local && run.Elsewhere != "" {
		return nil, fmt.Errorf("%w: run %s depends on the files of %s; continue it on that machine", actions.ErrNoWay, run.ID, run.Elsewhere)
	}

	p, err := a.Rebuild(ctx, env, run.Params)
	if err != nil {
		return nil, fmt.Errorf("cannot read the plan of run %s: %w", run.ID, err)
	}

	p.ID, p.Undo, p.Origin = run.ID, undo, &run
	if err := fitToRun(p, run); err != nil {
		return nil, err
	}
	return p, nil
}

func refuseOtherVersion(ctx context.Context, env *actions.Env, run actions.RunRecord) error {
	holds, err := env.Ledger.Holds(ctx)
	lines := unreverted.ExplainOtherVersion(run, holds)
	if err != nil {
		lines = append(lines, "its holds are unknown: "+err.Error())
	}
	return fmt.Errorf("%w: %s", actions.ErrNoWay, strings.Join(lines, "\n"))
}

// refit returns a confirmed resume or rollback with its steps fitted to the run as it is now, since
// somebody else may have continued it meanwhile. Its findings stay those that were shown.
func refit(ctx context.Context, env *actions.Env, r *actions.Registry, shown *actions.Plan, run actions.RunRecord) (*actions.Plan, error) {
	p, err := rebuildSteps(env.BeginPlanning(ctx), env, r, run, shown.Undo)
	if err != nil {
		return nil, err
	}
	p.Findings, p.Checks, p.Confirm = shown.Findings, shown.Checks, shown.Confirm
	p.Request, p.Digest = shown.Request, shown.Digest
	return p, nil
}

// Reopen returns the plan of one of our approved requests, checked again. If the plan or its
// findings have changed, the error is an *approval.ChangedError.
func Reopen(ctx context.Context, env *actions.Env, r *actions.Registry, q actions.Request) (p *actions.Plan, err error) {
	switch {
	case !q.Mine:
		return nil, fmt.Errorf("%w: only %s can start request %s", actions.ErrNotApproved, q.Requester, q.ID)
	case q.State != actions.Approved:
		return nil, fmt.Errorf("%w: request %s is %s", actions.ErrNotApproved, q.ID, q.State)
	}

	now := q
	if q.Resumes {
		run, err := env.Ledger.Run(ctx, q.Run.ID)
		if err != nil {
			return nil, err
		}
		if p, err = Rebuild(ctx, env, r, run, q.Undoes); err != nil {
			return nil, err
		}
		now.Run.Earlier = run.Earlier
	} else {
		ctx = env.BeginPlanning(ctx)
		if p, err = approval.RebuildPlan(ctx, env, r, q); err != nil {
			return nil, err
		}
		p.Origin, p.Order = &q.Run, q.Order
		p.Findings = append(p.Findings, actions.Consent{}.Accept(p.Findings).Beyond(r.BlocksOfNewPlan(ctx, env, p))...)
		r.Check(ctx, env, p)
	}

	now.Run.Steps, now.Run.Targets, now.Places = p.PendingSteps(), p.Targets, identity.HashAddresses(env, p.Targets)
	if err := approval.Attach(p, q, now); err != nil {
		return nil, err
	}
	return p, nil
}
