package cli

import (
	"context"
	"time"

	"ringside/actions/store/team/database"
	"ringside/backends/base/retry"
)

// askAgain is how often a copy asks for a job that another has.
const askAgain = time.Minute

// turn is one copy's right to start a job. Without a team there is no claim, and the run's locks keep
// two copies apart.
type turn struct {
	claim  func(ctx context.Context, name, holder string, length time.Duration) (database.Lease, error)
	name   string
	holder string
	length time.Duration
	taken  bool
}

// take reports whether this copy may start the job. It waits for the end of another's long turn, since
// that copy may be dead, and the job would then miss a whole interval.
func (t *turn) take(ctx context.Context) (bool, error) {
	if t.claim == nil {
		return true, nil
	}

	for {
		lease, err := t.claim(ctx, t.name, t.holder, t.length)
		t.taken = t.taken || lease.Mine
		mustWait := err == nil && !lease.Mine && t.length > askAgain
		if !mustWait || !retry.Rest(ctx, askAgain, nil) {
			return lease.Mine, err
		}
	}
}

// giveBack lets a successor start the job at once, perhaps with a new configuration.
func (t *turn) giveBack(ctx context.Context) {
	if !t.taken {
		return
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeLimit)
	defer cancel()
	_, _ = t.claim(ctx, t.name, t.holder, 0) // otherwise it expires
}
