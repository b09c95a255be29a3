package lock

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

var errSuperseded = fmt.Errorf("%w", actions.ErrBlocked)

// ReadRequestTime returns when the command of a deploy was started, by the clock of the service's first engine.
// It is zero if that cannot be read.
func ReadRequestTime(ctx context.Context, w services.World, s fleet.Service) time.Time {
	ctx, cancel := bound.Silence(ctx, services.ReadLimit)
	defer cancel()

	e, ok := w.Engine(slices.Min(s.Engines))
	if !ok {
		return time.Time{}
	}
	now, err := e.Now(ctx)
	if q := queueOf(ctx); q != nil && err == nil {
		return now.Add(-time.Since(q.Began.Round(0))).UTC() // by the wall clock, which also runs while a laptop sleeps
	}
	return now.UTC()
}

// CheckNewest refuses a waiting deploy if the live release was requested, or a person rolled back, while it waited.
func CheckNewest(ctx context.Context, s fleet.Service, h record.History, liveRun string, requested time.Time) error {
	q := queueOf(ctx)
	waits := q != nil && (q.Limit > 0 || q.reported != "")
	if !waits || requested.IsZero() {
		return nil
	}

	isDuringWait := func(at time.Time) bool {
		lead := at.Sub(requested)
		return lead > 0 && lead <= time.Since(q.Began.Round(0)) // one in the future is from a wrong clock
	}
	if live := h.Release(liveRun); live != nil && isDuringWait(live.Requested) {
		return fmt.Errorf("%w: a deploy of %s that was started after this one has gone live (%s, run %s)",
			errSuperseded, s.Name, deployed.Recorded(*live).Name(), live.Run)
	}
	for _, o := range h.Outcomes {
		if o.Trial == record.Rollback && o.Failed && isDuringWait(time.UnixMilli(o.At)) {
			return fmt.Errorf("%w: while this deploy waited, %s %s; if this release has the fix, deploy it again", errSuperseded, s.Name, services.DescribeRollback(o))
		}
	}
	return nil
}

// readClock returns the engine's time, or this machine's if that cannot be read.
func readClock(ctx context.Context, e *docker.Engine) time.Time {
	ctx, cancel := bound.Silence(ctx, livestate.AnswerLimit)
	defer cancel()

	if now, err := e.Now(ctx); err == nil {
		return now
	}
	return time.Now()
}
