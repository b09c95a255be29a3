package actions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"ringside/backends/base/secrets"
	"ringside/backends/fleet"
)

// ErrNotApproved means that a plan needs an approval that it does not have.
var ErrNotApproved = errors.New("nothing was started")

// WaitingError reports that a plan has become a request.
type WaitingError struct{ Request Request }

func (e *WaitingError) Error() string {
	if e.Request.State == Approved {
		return fmt.Sprintf("nothing was started: request %s for this plan is approved; start it with: ringside runs start %[1]s", e.Request.ID)
	}
	return fmt.Sprintf("nothing was started: request %s waits for a colleague, who runs: ringside runs approve %[1]s\nthen start it with: ringside runs start %[1]s", e.Request.ID)
}

func (e *WaitingError) Unwrap() error { return ErrNotApproved }

// IDs of the findings about approval.
const (
	approvalNeeded = "approval/needed"
	approvalGiven  = "approval/given"
)

// NeedsApproval reports whether confirming the plan makes a request instead of starting it.
func (p *Plan) NeedsApproval() bool { return p.Request == nil && has(p.Findings, approvalNeeded) }

func has(findings []Finding, id string) bool {
	return slices.ContainsFunc(findings, func(f Finding) bool { return f.ID() == id })
}

// rules returns the rules that may apply to a plan. None applies to the way back.
func (r *Registry) rules(env *Env, p *Plan) []fleet.ApprovalRule {
	if a := r.actions[p.Kind]; env.Fleet == nil || env.Fleet.Team == nil || p.Urgent || p.Undo || a.Looks || a.Completes {
		return nil
	}
	return env.Fleet.Team.Approvals
}

// needsApproval reports whether a rule selects a plan.
func (r *Registry) needsApproval(env *Env, p *Plan) bool {
	return slices.ContainsFunc(r.rules(env, p), func(rule fleet.ApprovalRule) bool { return rule.Matches(p.Kind, p.Targets, p.Blocked()) }) &&
		(!p.approved || p.Blocked())
}

// CheckRules returns an error if an approval rule names no action, since that would turn it off.
func (r *Registry) CheckRules(rules []fleet.ApprovalRule) error {
	for _, rule := range rules {
		for _, pattern := range rule.Actions {
			if !slices.ContainsFunc(r.order, func(id string) bool { ok, _ := path.Match(pattern, id); return ok }) {
				return fmt.Errorf("an approval rule names %q, which is no action; ringside team actions lists them", pattern)
			}
		}
	}
	return nil
}

// approval returns the findings about a plan's approval, given its other findings.
func (r *Registry) approval(env *Env, p *Plan) []Finding {
	refuse := func(key, text string) []Finding {
		return []Finding{{Guard: "approval", Key: key, Level: Block, Firm: true, Text: text}}
	}
	switch err := r.CheckRules(r.rules(env, p)); {
	case err != nil:
		return refuse("rule", err.Error())
	case !r.needsApproval(env, p):
		return nil
	case env.Team == nil || has(p.Findings, teamUnread):
		return refuse("unread", "needs a colleague's approval, which is impossible without the team's database")
	case has(p.Findings, "secret") || secrets.Mask(string(p.Params)) != string(p.Params):
		return refuse("secret", "needs a colleague's approval, but contains a secret that a request cannot store; keep the secret in a file on the hosts")
	}
	return []Finding{NewFinding(approvalNeeded, Note, "", "needs a colleague's approval: confirming it sends a request")}
}

// stillApproved reports whether resuming a run only continues what was approved.
func (r RunRecord) stillApproved() bool {
	return has(r.Findings, approvalGiven) && !r.Back && !slices.ContainsFunc(r.Steps, func(s StepRecord) bool { return s.Status == RolledBack || s.Undoing })
}

// permit returns nil if a plan needs no approval, or carries one. Otherwise it asks for one. run is
// the plan's record; resumes says whether the ledger has it.
func (r *Runner) permit(ctx context.Context, p *Plan, a Approval, run RunRecord, resumes bool) error {
	switch {
	case p.Request != nil && (p.digest == "" || a.Override != p.Request.Run.Override):
		return fmt.Errorf("%w: this is not the plan of request %s, or not its override", ErrNotApproved, p.Request.ID)
	case p.Request != nil, !r.reg.needsApproval(r.env, p):
		return nil
	case r.env.Team == nil:
		return fmt.Errorf("%w: %w", ErrNotApproved, ErrNoTeam)
	}
	q := Request{ID: run.ID, Run: run, Resumes: resumes, State: Waiting, Shown: Shown{p.Confirm, p.Sides, p.Parallel, p.StopAt, p.Waves, p.Pause}}
	q.Run.Findings = slices.DeleteFunc(slices.Clone(p.Findings), func(f Finding) bool { return f.ID() == approvalNeeded })
	q.Run.Actor, q.Run.Reason, q.Run.Override, q.Run.Created, q.Run.Terms = r.env.Actor, cmp.Or(a.Reason, run.Reason), a.Override, r.env.Now(), Terms{}
	if resumes {
		q.ID = NewID(r.env.Now())
	} else if rebuilt, err := r.reg.rebuildRequest(ctx, r.env, q); err != nil { // the colleague must see what will run
		return fmt.Errorf("%w: %w", ErrNotApproved, err)
	} else {
		p = rebuilt
		for _, f := range p.Findings {
			if f.Level >= Warn && !f.among(q.Run.Findings) {
				q.Run.Findings = append(q.Run.Findings, f)
			}
		}
	}
	q.Run.Steps, q.Run.Targets, q.Places = pending(p), p.Targets, places(r.env, p.Targets)
	for _, o := range r.env.Team.State(ctx).Requests { // a schedule asks again and again
		if o.Mine && o.Open() && o.Resumes == resumes && (!resumes || o.Run.ID == run.ID) && o.Run.Title == q.Run.Title && o.Places == q.Places &&
			o.Run.Reason == q.Run.Reason && o.Run.Override == q.Run.Override && slices.Equal(outline(o.Run.Steps), outline(q.Run.Steps)) {
			return &WaitingError{o}
		}
	}
	if err := r.env.Team.Ask(ctx, q); err != nil {
		return fmt.Errorf("%w: %w", ErrNotApproved, err)
	}
	return &WaitingError{q}
}

// among reports whether a finding is one of those seen. The text of a warning may hold an age, so
// only that of a block must be the same.
func (f Finding) among(seen []Finding) bool {
	return slices.ContainsFunc(seen, func(o Finding) bool {
		return o.ID() == f.ID() && o.Subject == f.Subject && o.Run == f.Run && o.Level >= f.Level && (f.Level != Block || o.Text == f.Text)
	})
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
		if p, err = r.Rebuild(ctx, env, run, false); err != nil {
			return nil, err
		}
		now.Run.Earlier = run.Earlier
	} else {
		ctx = r.fresh(ctx, env)
		if p, err = r.rebuildRequest(ctx, env, q); err != nil {
			return nil, err
		}
		p.Findings = append(p.Findings, Fold(since(ctx, env, q.Run, false))...)
		r.check(ctx, env, p)
	}
	now.Run.Steps, now.Run.Targets, now.Places = pending(p), p.Targets, places(env, p.Targets)
	if now.Digest() != q.Digest() {
		return nil, &ChangedError{q.ID, "its steps or the addresses of its targets have changed"}
	}
	for _, f := range p.Findings {
		switch says := cmp.Or(f.Subject, "the plan") + ": " + f.Says(); {
		case f.Level < Warn || f.Guard == leaseGuard || f.among(q.Run.Findings):
		case f.Unchecked || f.Run != "" || f.Guard == "approval": // it may pass, and the approval's override does not cover it
			return nil, fmt.Errorf("%w; new since the approval: %s", ErrBlocked, says)
		default:
			return nil, &ChangedError{q.ID, "there is a new finding about " + says}
		}
	}
	p.Findings = slices.DeleteFunc(p.Findings, func(f Finding) bool { return f.ID() == approvalNeeded })
	for _, f := range q.Run.Findings { // some checks are made only when a plan is first built
		if !f.among(p.Findings) {
			p.Findings = append(p.Findings, f)
		}
	}
	p.Findings = append(p.Findings, NewFinding(approvalGiven, Note, "", fmt.Sprintf("requested by %s, approved by %s", q.Requester, q.Approver)))
	slices.SortStableFunc(p.Findings, func(a, b Finding) int { return int(b.Level) - int(a.Level) })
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
