package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/planning/approval"
	"ringside/actions/planning/guards"
	"ringside/actions/planning/summary"
	"ringside/backends/base/safe"
)

// Start runs a confirmed plan in the background: a new one, or one from Rebuild that resumes
// a run or rolls it back. The consent covers the plan's findings, and nothing more. ctx applies only
// to checking, recording and locking. If Start returns an error, nothing was started.
func (r *Runner) Start(ctx context.Context, p *actions.Plan, a actions.Approval) (string, error) {
	switch {
	case r.opts.ReadOnly:
		return "", actions.ErrReadOnly
	case r.env.Ledger == nil:
		return "", actions.ErrNoLedger
	}

	a.Plan, a.Consent = new(*p), p.Consent(r.env.Now())
	a.Consent.Summary = summary.Of(p)
	if p.Continues() {
		return r.continueRun(ctx, a)
	}
	return r.beginRun(ctx, a)
}

func (r *Runner) beginRun(ctx context.Context, a actions.Approval) (string, error) {
	p, now := a.Plan, r.env.Now()
	p.ID = cmp.Or(p.ID, actions.NewID(now))
	rec := actions.RunRecord{
		ID: p.ID, Kind: p.Kind, Version: actions.VersionOf(p.Kind), Title: p.Title, Params: p.Params, Actor: r.env.Actor,
		Reason: a.Reason, Override: a.Override, Status: actions.Running, Created: now, Alive: true,
		Targets: p.Targets, Findings: p.Findings, Consent: a.Consent, Steps: p.PendingSteps(), Terms: a.Terms(),
	}

	if err := r.checkPermission(ctx, a, rec); err != nil {
		return "", err
	}
	return r.launch(ctx, a, func() (actions.RunRecord, error) { return rec, r.env.Ledger.Begin(ctx, rec) })
}

// continueRun adopts a run that no process executes. A resume skips the steps that are already done.
// A rollback undoes, in reverse order, those that the run executed and that are still in effect.
func (r *Runner) continueRun(ctx context.Context, a actions.Approval) (string, error) {
	rec, err := r.env.Ledger.Run(ctx, a.Plan.ID)
	if err != nil {
		return "", err
	}
	if err := rec.Again(a.Plan.Undo); err != nil {
		return "", err
	}
	if a.Plan, err = refit(ctx, r.env, r.reg, a.Plan, rec); err != nil {
		return "", err
	}
	a.Match = func(run actions.RunRecord) ([]actions.StepRecord, error) { return matchRecords(a.Plan, run) }

	if rec.Alive && approval.IsNeeded(r.env, r.reg, a.Plan) {
		return "", actions.InProgress(rec)
	}
	if err := r.checkPermission(ctx, a, rec); err != nil {
		return "", err
	}

	return r.launch(ctx, a, func() (actions.RunRecord, error) {
		adopted, err := r.env.Ledger.Adopt(ctx, rec.ID, r.env.Actor, a, a.Plan.Undo)
		switch {
		case err == nil:
			return adopted, nil
		case rec.Alive:
			return rec, actions.InProgress(rec)
		}

		// An urgent run continues from what could be read.
		rec.Steps, rec.Actor, rec.Consent = slices.Clone(a.Plan.Recorded), r.env.Actor, a.Consent
		rec.Status, rec.Error, rec.Ended, rec.Alive = actions.Running, "", time.Time{}, true
		return rec, err
	})
}

// checkPermission makes the checks that leave no run behind if they fail.
func (r *Runner) checkPermission(ctx context.Context, a actions.Approval, rec actions.RunRecord) error {
	p := a.Plan
	switch {
	case len(p.Steps) == 0:
		return actions.ErrNothingToDo
	case p.Blocked() && a.Override == "", p.Refused():
		return fmt.Errorf("%w: %s", actions.ErrBlocked, p.Findings[0].Text)
	case !a.Confirmed:
		return actions.ErrNotConfirmed
	}
	if err := checkPreconditionsExist(p); err != nil {
		return err
	}

	if news := r.admitConfirmed(ctx, a); len(news) > 0 {
		return refusal(ctx, news)
	}
	return r.requireApproval(ctx, a, rec)
}

// requireApproval returns nil if a plan needs no colleague's approval, or carries one. Otherwise it
// asks for one.
func (r *Runner) requireApproval(ctx context.Context, a actions.Approval, rec actions.RunRecord) error {
	switch request := a.Plan.Request; {
	case request != nil && (a.Terms().Digest == "" || a.Override != request.Run.Override):
		return fmt.Errorf("%w: the plan or its override differs from request %s", actions.ErrNotApproved, request.ID)
	case request != nil, !approval.IsNeeded(r.env, r.reg, a.Plan):
		return nil
	case r.env.Team == nil:
		return fmt.Errorf("%w: %w", actions.ErrNotApproved, actions.ErrNoTeam)
	}

	request, err := approval.NewRequest(ctx, r.env, r.reg, a, rec)
	if err != nil {
		return fmt.Errorf("%w: %w", actions.ErrNotApproved, err)
	}
	for _, earlier := range r.env.Team.State(ctx).Requests { // a schedule asks again and again
		if earlier.Mine && earlier.Open() && approval.Repeats(request, earlier) {
			return &approval.WaitingError{Request: earlier}
		}
	}

	if err := r.env.Team.Ask(ctx, request); err != nil {
		return fmt.Errorf("%w: %w", actions.ErrNotApproved, err)
	}
	return &approval.WaitingError{Request: request}
}

// launch records the run, which takes its locks, admits it and starts it.
func (r *Runner) launch(ctx context.Context, a actions.Approval, record func() (actions.RunRecord, error)) (string, error) {
	r.gate.RLock()
	defer r.gate.RUnlock()
	if r.stopping {
		return "", actions.ErrStopping
	}

	r.settle()
	rec, err := record()
	runsUnrecorded := guards.MayRunUnrecorded(a.Plan) && errors.Is(err, actions.ErrBrokenLedger)
	if err != nil && !runsUnrecorded {
		return "", err
	}

	a.Plan.DeriveComparison()
	x := newRun(r, a, rec)
	x.lost, x.absent = err, runsUnrecorded
	r.mu.Lock()
	r.runs = slices.Insert(slices.DeleteFunc(r.runs, func(o *run) bool { return o.id == x.id }), 0, x)
	r.forget()
	r.mu.Unlock()
	r.changed()

	if x.refused = x.admitStart(ctx); x.refused == nil {
		x.refused = x.lock(ctx)
	}
	if x.refused != nil {
		defer close(x.done)
		defer x.cancel()
		x.finish(len(rec.Steps))
		return "", x.refused
	}

	work := x.execute
	if r.opts.Concludes {
		work = x.conclude
	}
	safe.Go("run "+x.id, work)
	return x.id, nil
}
