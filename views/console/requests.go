package console

import (
	"context"
	"errors"
	"fmt"
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/planning/approval"
	"ringside/actions/running/runner"
	"ringside/views/kit"
	"ringside/views/screen"
)

// requestAct handles an action on a team's request: "review" shows its plan, to approve a
// colleague's or to start our own, and "decline" asks before it ends the request.
func (pl *planner) requestAct(a screen.RunAct) tea.Cmd {
	i := slices.IndexFunc(pl.overview.snap.Team.Requests, func(q actions.Request) bool { return q.ID == a.Run })
	if i < 0 {
		return pl.toasts.show(screen.Toast{Bad: true, Text: "request " + a.Run + " is not an open request"})
	}
	q, env := pl.overview.snap.Team.Requests[i], pl.o.Env
	history, touch := pl.history, pl.o.Store.Touch
	switch {
	case a.What == "decline" && pl.o.ReadOnly:
		return pl.toasts.show(screen.Toast{Bad: true, Text: oneLine(actions.ErrReadOnly)})
	case a.What == "decline":
		ask := kit.NewAsk("Decline this request?", q.Requester+" asks to "+approval.AsRun(q).Title+".", "decline it", "keep it")
		if q.Mine {
			ask = kit.NewAsk("Withdraw your request?", approval.AsRun(q).Title, "withdraw it", "keep it")
		}
		return pl.dialogs.open(ask, func(any) tea.Cmd {
			return func() tea.Msg {
				ctx, cancel := withDeadline()
				defer cancel()
				done, err := approval.Decline(ctx, env.Team, q, "")
				if history.read(ctx, touch); err != nil {
					return screen.Toast{Bad: true, Text: oneLine(err)}
				}
				return screen.Toast{Text: done}
			}
		})
	}
	return pl.openOperation(func() operation { return pl.reviewRequest(q) })
}

// reviewRequest starts our own request, or approves a colleague's.
func (pl *planner) reviewRequest(q actions.Request) operation {
	o := *pl.o
	env := o.Env
	history := pl.history
	op := operation{next: o.Registry.Next}

	switch {
	case env.Team == nil:
		op.title = approval.AsRun(q).Title
		op.build = func(context.Context) (*actions.Plan, []actions.StepRecord, error) {
			return nil, nil, errors.New("the configuration no longer has a team")
		}
	case q.Mine:
		op.command = pl.commandLine("runs", "start", q.ID)
		op.title = "start: " + approval.AsRun(q).Title
		op.build = func(ctx context.Context) (*actions.Plan, []actions.StepRecord, error) {
			p, err := runner.Reopen(ctx, env, o.Registry, q)
			if err != nil && !pl.o.ReadOnly {
				err = approval.VoidChanged(ctx, env.Team, err)
			}
			if err != nil {
				return nil, nil, err
			}
			return p, p.Recorded, nil
		}
		op.start = func(ctx context.Context, p *actions.Plan, ok actions.Approval) (string, error) {
			ok.Reason, ok.Override = q.Run.Reason, q.Run.Override
			return o.Runner.Start(ctx, p, ok)
		}
	default:
		op.command = pl.commandLine("runs", "approve", q.ID)
		op.title, op.approved = "approve: "+approval.AsRun(q).Title, fmt.Sprintf("approved; %s can now start it", q.Requester)
		op.build = func(context.Context) (*actions.Plan, []actions.StepRecord, error) {
			return approval.AsPlan(q), nil, nil
		}
		op.start = func(ctx context.Context, _ *actions.Plan, _ actions.Approval) (string, error) {
			defer history.read(ctx, o.Store.Touch)
			return "", env.Team.Answer(ctx, q, true, "")
		}
	}
	return op
}

// verb says what confirming the dialog does.
func (d *planDialog) verb() string {
	switch {
	case d.op.approved != "":
		return "approve"
	case d.plan != nil && approval.BecomesRequest(d.plan):
		return "ask a colleague"
	}
	return "run"
}
