package gate

import (
	"context"
	"fmt"
	"time"

	"ringside/actions"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
)

// Wait is the wait for a site that has just started.
type Wait struct {
	Ask    func(context.Context) error
	Within time.Duration

	// Extend is called after each bad answer. It may grant time beyond Within, or end the wait with an error. It may be nil.
	Extend func(ctx context.Context, answer error) (hasTime bool, _ error)
}

// UntilAnswered shows each bad answer, and returns the last once the time is up.
func (w Wait) UntilAnswered(ctx context.Context) error {
	const firstPause = 100 * time.Millisecond

	for began := time.Now(); ; {
		answer := w.Ask(ctx)
		if answer == nil {
			return nil
		}
		actions.ReportWait(ctx, answer.Error())

		hasTime := time.Since(began) <= w.Within
		if w.Extend != nil {
			isExtended, err := w.Extend(ctx, answer)
			if err != nil {
				return err
			}
			hasTime = hasTime || isExtended
		}
		if !hasTime {
			return answer
		}
		if err := retry.Sleep(ctx, min(firstPause+time.Since(began)/20, time.Second)); err != nil {
			return err
		}
	}
}

// DescribeLogin returns a line for the verdict if a gate has only tolerated a status, and otherwise "".
func DescribeLogin(g fleet.Gate, status int) string {
	g.ToleratesLogin = false
	if g.Accepts(status) || !fleet.WantsLogin(status) {
		return ""
	}
	return fmt.Sprintf("The site runs, but GET %s returns %d. If that is right, set \"status: %[2]d\" under gate: in ringside.yaml, or choose a public page with \"path:\". Until then, its releases are not tested behind that login.", g.Path, status)
}
