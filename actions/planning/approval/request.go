package approval

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/planning/summary"
	"ringside/actions/reading/identity"
	"ringside/backends/fleet/advice"
)

// NewRequest returns the request for a plan that the user has confirmed. run is the plan's record.
func NewRequest(ctx context.Context, env *actions.Env, r *actions.Registry, a actions.Approval, run actions.RunRecord) (actions.Request, error) {
	p := a.Plan
	run.Actor, run.Created, run.Terms = env.Actor, env.Now(), actions.Terms{}
	run.Reason, run.Override, run.Consent = cmp.Or(a.Reason, run.Reason), a.Override, a.Consent
	run.Findings = slices.DeleteFunc(slices.Clone(p.Findings), func(f actions.Finding) bool { return f.ID() == FindingNeeded })
	q := actions.Request{ID: run.ID, Run: run, Resumes: p.Continues(), Undoes: p.Undo, State: actions.Waiting}
	q.Shown = actions.Shown{Confirm: p.Confirm, Sides: p.Sides, Parallel: p.Parallel, StopAt: p.StopAt, Waves: p.Waves, Pause: p.Pause}
	q.Shown.Outline = summary.Outline(p)

	if q.Resumes {
		q.ID = actions.NewID(env.Now())
	} else { // the colleague must see what will run
		rebuilt, err := RebuildPlan(ctx, env, r, q)
		if err != nil {
			return q, err
		}
		more := run.Consent.Beyond(rebuilt.Findings)
		q.Run.Findings, q.Run.Consent = append(run.Findings, more...), run.Consent.Accept(more)
		q.Order, p = storableOrder(p.Order), rebuilt
	}

	q.Run.Steps, q.Run.Targets, q.Places = p.PendingSteps(), p.Targets, identity.HashAddresses(env, p.Targets)
	return q, nil
}

// storableOrder returns the order, or nil if it has a command line or variables, which may hold a password.
func storableOrder(o *actions.Order) *actions.Order {
	if o == nil || o.Args["command"]+o.Args["set"]+o.Args["extra-vars"] != "" {
		return nil
	}
	return o
}

// withRequest is a ledger that also knows the run that a request would start, for the actions that
// read their own run to rebuild it.
type withRequest struct {
	actions.Ledger
	run actions.RunRecord
}

func (l withRequest) Run(ctx context.Context, id string) (actions.RunRecord, error) {
	run, err := l.Ledger.Run(ctx, id)
	if err != nil && id == l.run.ID {
		return l.run, nil
	}
	return run, err
}

// RebuildPlan builds the plan of a request for a new run from its parameters, unchecked.
func RebuildPlan(ctx context.Context, env *actions.Env, r *actions.Registry, q actions.Request) (*actions.Plan, error) {
	a, ok := r.Get(q.Run.Kind)
	if !ok {
		return nil, fmt.Errorf("this version of ringside has no action %q", q.Run.Kind)
	}
	if q.Run.HasOtherVersion() {
		return nil, &ChangedError{q.ID, "another version of Ringside has made it"}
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

// Repeats reports whether the request asks for nothing but what an earlier one asks for.
func Repeats(q, earlier actions.Request) bool {
	now, was := q.Run, earlier.Run
	sameRun := q.Resumes == earlier.Resumes && (!q.Resumes || now.ID == was.ID)
	sameWords := now.Title == was.Title && now.Reason == was.Reason && now.Override == was.Override
	sameWork := q.Undoes == earlier.Undoes && q.Places == earlier.Places && slices.Equal(outline(now.Steps), outline(was.Steps))
	return sameRun && sameWords && sameWork
}

// FindRequest returns the request with the given ID or unique ID prefix.
func FindRequest(ctx context.Context, team actions.Team, id string) (actions.Request, error) {
	s := team.State(ctx)
	if s.Err != nil {
		return actions.Request{}, s.Err
	}
	id = strings.ToLower(strings.TrimSpace(id))
	found := slices.DeleteFunc(slices.Clone(s.Requests), func(q actions.Request) bool { return id == "" || !strings.HasPrefix(q.ID, id) })
	switch len(found) {
	case 0:
		return actions.Request{}, advice.Errorf("%w: request %q is unknown or already used; see %s", actions.ErrNotApproved, id, advice.Command("runs list"))
	case 1:
		return found[0], nil
	}
	return actions.Request{}, fmt.Errorf("%q matches several requests: %s, %s; use more of the ID", id, found[0].ID, found[1].ID)
}

// Decline declines a colleague's request or withdraws our own, and says which it did.
func Decline(ctx context.Context, team actions.Team, q actions.Request, why string) (string, error) {
	if q.Mine {
		return "withdrew request " + q.ID, team.Void(ctx, q.ID, cmp.Or(why, "withdrawn"))
	}
	return "declined request " + q.ID, team.Answer(ctx, q, false, why)
}
