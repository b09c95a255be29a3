package approval

import (
	"context"
	"errors"
	"fmt"

	"ringside/actions"
	"ringside/backends/fleet/advice"
)

// WaitingError reports that a plan has become a request.
type WaitingError struct{ Request actions.Request }

func (e *WaitingError) Error() string {
	if e.Request.State == actions.Approved {
		return fmt.Sprintf("nothing was started: request %s for this plan is approved; start it with: %s", e.Request.ID, e.start())
	}
	return fmt.Sprintf("nothing was started: request %s waits for a colleague, who runs: %s\nthen start it with: %s", e.Request.ID, e.approve(), e.start())
}

// Advice returns the commands that the request still needs, in order.
func (e *WaitingError) Advice() []*actions.Advice {
	if e.Request.State == actions.Approved {
		return []*actions.Advice{e.start()}
	}
	return []*actions.Advice{e.approve(), e.start()}
}

func (e *WaitingError) approve() *actions.Advice { return advice.Command("runs approve", e.Request.ID) }

func (e *WaitingError) start() *actions.Advice { return advice.Command("runs start", e.Request.ID) }

func (e *WaitingError) Unwrap() error { return actions.ErrNotApproved }

// ChangedError reports that an approval is for a plan that no longer exists.
type ChangedError struct{ Request, Why string }

func (e *ChangedError) Error() string {
	return fmt.Sprintf("nothing was started: the approval of request %s is no longer valid, because %s; make the plan again", e.Request, e.Why)
}

func (e *ChangedError) Unwrap() error { return actions.ErrNotApproved }

// VoidChanged records that a request is void, if err says so. It returns err.
func VoidChanged(ctx context.Context, team actions.Team, err error) error {
	if changed := new(*ChangedError); errors.As(err, changed) {
		return errors.Join(err, team.Void(ctx, (*changed).Request, (*changed).Why))
	}
	return err
}
