package actions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// ErrNotApproved means that a plan needs an approval that it does not have.
var ErrNotApproved = errors.New("nothing was started")

// WaitingError reports that a plan has become a request.
type WaitingError struct{ Request Request }

func (e *WaitingError) Error() string {
	if e.Request.State == Approved {
		return fmt.Sprintf("nothing was started: request %s for this plan is approved; start it with: %s", e.Request.ID, e.start())
	}
	return fmt.Sprintf("nothing was started: request %s waits for a colleague, who runs: %s\nthen start it with: %s", e.Request.ID, e.approve(), e.start())
}

// Advice returns the commands that the request still needs, in order.
func (e *WaitingError) Advice() []*Advice {
	if e.Request.State == Approved {
		return []*Advice{e.start()}
	}
	return []*Advice{e.approve(), e.start()}
}

func (e *WaitingError) approve() *Advice { return advice.Command("runs approve", e.Request.ID) }

func (e *WaitingError) start() *Advice { return advice.Command("runs start", e.Request.ID) }

func (e *WaitingError) Unwrap() error { return ErrNotApproved }

// IDs of the findings about approval.
const (
	ApprovalNeeded = "approval/needed"
	approvalGiven  = "approval/given"
)

// NeedsApproval reports whether confirming the plan makes a request instead of starting it.
func (p *Plan) NeedsApproval() bool {
	return p.Request == nil && HasFinding(p.Findings, ApprovalNeeded)
}

// ApprovalRules returns the rules that may apply to a plan. None applies to taking users back, or to
// cleaning up after a run that did not finish.
func (r *Registry) ApprovalRules(env *Env, p *Plan) []fleet.ApprovalRule {
	if env.Fleet == nil || env.Fleet.Team == nil {
		return nil
	}

	harmless := r.actions[p.Kind].Looks || r.actions[p.Kind].Completes
	cleansUp := p.Undo && !p.undoesFinishedRun()
	if harmless || cleansUp || p.TakesUsersBack() {
		return nil
	}
	return env.Fleet.Team.Approvals
}

// NeedsApproval reports whether a rule selects a plan, and no earlier approval covers it.
func (r *Registry) NeedsApproval(env *Env, p *Plan) bool {
	selects := func(rule fleet.ApprovalRule) bool {
		return slices.ContainsFunc(p.countsAs(), func(kind string) bool { return rule.Matches(kind, p.Targets, p.Blocked()) })
	}
	return slices.ContainsFunc(r.ApprovalRules(env, p), selects) && !p.stillApproved()
}

// CheckRules returns an error if an approval rule names no action, since that would turn it off.
func (r *Registry) CheckRules(rules []fleet.ApprovalRule) error {
	for _, rule := range rules {
		for _, pattern := range rule.Actions {
			if !slices.ContainsFunc(r.order, func(id string) bool { ok, _ := path.Match(pattern, id); return ok }) {
				return advice.Errorf("an approval rule names %q, which is no action; %s lists them", pattern, advice.Command("team actions"))
			}
		}
	}
	return nil
}

// stillApproved reports whether the plan only continues what a colleague approved.
func (p *Plan) stillApproved() bool {
	run := p.Origin
	if !p.Continues() || run == nil || !HasFinding(run.Findings, approvalGiven) {
		return false
	}

	wentBack := p.Undo || run.Back || slices.ContainsFunc(run.Steps, func(s StepRecord) bool { return s.Status == RolledBack || s.Undoing })
	gotWorse := slices.ContainsFunc(p.earlierConsent().Beyond(p.Findings), func(f Finding) bool { return f.Guard != LeaseGuard })
	return !wentBack && !gotWorse
}

// NewRequest returns the request for a plan that the user has confirmed. run is the plan's record.
func (r *Registry) NewRequest(ctx context.Context, env *Env, a Approval, run RunRecord) (Request, error) {
	p := a.Plan
	run.Actor, run.Created, run.Terms = env.Actor, env.Now(), Terms{}
	run.Reason, run.Override, run.Consent = cmp.Or(a.Reason, run.Reason), a.Override, a.Consent
	run.Findings = slices.DeleteFunc(slices.Clone(p.Findings), func(f Finding) bool { return f.ID() == ApprovalNeeded })
	q := Request{ID: run.ID, Run: run, Resumes: p.Continues(), Undoes: p.Undo, State: Waiting, Shown: Shown{p.Confirm, p.Sides, p.Parallel, p.StopAt, p.Waves, p.Pause}}

	if q.Resumes {
		q.ID = NewID(env.Now())
	} else { // the colleague must see what will run
		rebuilt, err := r.rebuildRequest(ctx, env, q)
		if err != nil {
			return q, err
		}
		more := run.Consent.Beyond(rebuilt.Findings)
		q.Run.Findings, q.Run.Consent = append(run.Findings, more...), run.Consent.accept(more)
		q.Order, p = p.order.storable(), rebuilt
	}

	q.Run.Steps, q.Run.Targets, q.Places = p.PendingSteps(), p.Targets, places(env, p.Targets)
	return q, nil
}

// storable returns the order, or nil if it has a command line or variables, which may hold a password.
func (o *Order) storable() *Order {
	if o == nil || o.Args["command"] != "" || o.Args["set"] != "" {
		return nil
	}
	return o
}

// withRequest is a ledger that also knows the run that a request would start, for the actions that
// read their own run to rebuild it.
type withRequest struct {
	Ledger
	run RunRecord
}

func (l withRequest) Run(ctx context.Context, id string) (RunRecord, error) {
	run, err := l.Ledger.Run(ctx, id)
	if err != nil && id == l.run.ID {
		return l.run, nil
	}
	return run, err
}

// rebuildRequest builds the plan of a request for a new run from its parameters, unchecked.
func (r *Registry) rebuildRequest(ctx context.Context, env *Env, q Request) (*Plan, error) {
	a, ok := r.actions[q.Run.Kind]
	if !ok {
		return nil, fmt.Errorf("this version of ringside has no action %q", q.Run.Kind)
	}
	own := *env
	own.Ledger = withRequest{env.Ledger, q.Run}
	p, err := a.Rebuild(ctx, &own, q.Run.Params)
	if err != nil {
		return nil, fmt.Errorf("cannot rebuild the plan of request %s: %w", q.ID, err)
	}
	p.ID, p.Title, p.Params = q.Run.ID, q.Run.Title, q.Run.Params
	return p, nil
}

// Reopen returns the plan of one of our approved requests, checked again. If the plan or its
// findings have changed, the error is a *ChangedError.
func (r *Registry) Reopen(ctx context.Context, env *Env, q Request) (p *Plan, err error) {
	switch {
	case !q.Mine:
		return nil, fmt.Errorf("%w: only %s can start request %s", ErrNotApproved, q.Requester, q.ID)
	case q.State != Approved:
		return nil, fmt.Errorf("%w: request %s is %s", ErrNotApproved, q.ID, q.State)
	}
	now := q
	if q.Resumes {
		run, err := env.Ledger.Run(ctx, q.Run.ID)
		if err != nil {
			return nil, err
		}
		if p, err = r.Rebuild(ctx, env, run, q.Undoes); err != nil {
			return nil, err
		}
		now.Run.Earlier = run.Earlier
	} else {
		ctx = r.fresh(ctx, env)
		if p, err = r.rebuildRequest(ctx, env, q); err != nil {
			return nil, err
		}
		p.Origin, p.order = &q.Run, q.Order
		p.Findings = append(p.Findings, Consent{}.accept(p.Findings).Beyond(r.BlocksOfNewPlan(ctx, env, p))...)
		r.check(ctx, env, p)
	}
	now.Run.Steps, now.Run.Targets, now.Places = p.PendingSteps(), p.Targets, places(env, p.Targets)
	wordAsRequested(now.Run.Steps, q.Run.Steps)
	if now.Digest() != q.Digest() {
		return nil, &ChangedError{q.ID, "its steps or the addresses of its targets have changed"}
	}

	for _, f := range q.approvedConsent().Beyond(p.Findings) {
		switch says := cmp.Or(f.Subject, "the plan") + ": " + f.Says(); {
		case f.Guard == LeaseGuard:
		case f.Unchecked || f.Run != "" || f.Guard == "approval": // it may pass, and the approval's override does not cover it
			return nil, fmt.Errorf("%w; new since the approval: %s", ErrBlocked, says)
		default:
			return nil, &ChangedError{q.ID, "there is a new finding about " + says}
		}
	}
	p.Findings = slices.DeleteFunc(p.Findings, func(f Finding) bool { return f.ID() == ApprovalNeeded })
	for _, f := range q.Run.Findings { // some checks are made only when a plan is first built
		foundAgain := slices.ContainsFunc(p.Findings, func(now Finding) bool { return now.ID() == f.ID() && now.Subject == f.Subject })
		if !foundAgain {
			p.Findings = append(p.Findings, f)
		}
	}
	p.Findings = append(p.Findings, NewFinding(approvalGiven, Note, "", fmt.Sprintf("requested by %s, approved by %s", q.Requester, q.Approver)))
	sortFindings(p.Findings)
	p.Request, p.digest, p.Confirm = &q, now.Digest(), confirmation(p)
	return p, nil
}

// ChangedError reports that an approval is for a plan that no longer exists.
type ChangedError struct{ Request, Why string }

func (e *ChangedError) Error() string {
	return fmt.Sprintf("nothing was started: the approval of request %s is void, because %s; make the plan again", e.Request, e.Why)
}

func (e *ChangedError) Unwrap() error { return ErrNotApproved }

// VoidChanged records that a request is void, if err says so. It returns err.
func VoidChanged(ctx context.Context, team Team, err error) error {
	if changed := new(*ChangedError); errors.As(err, changed) {
		return errors.Join(err, team.Void(ctx, (*changed).Request, (*changed).Why))
	}
	return err
}
