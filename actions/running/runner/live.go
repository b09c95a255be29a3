package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/fleet/advice"
)

// kept is the number of finished runs that Live retains.
const kept = 100

// Live returns this process's runs, newest first. The copies are immutable and are shared
// between callers until something changes.
func (r *Runner) Live() []actions.RunRecord {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.live == nil {
		r.live = make([]actions.RunRecord, len(r.runs))
		for i, x := range r.runs {
			r.live[i] = x.picture()
		}
	}
	return r.live
}

// changed invalidates the cached snapshot and notifies the observer.
func (r *Runner) changed() {
	r.mu.Lock()
	r.live = nil
	r.mu.Unlock()
	r.opts.Changed()
}

// forget drops the oldest finished runs, which remain in the ledger. The caller must hold
// mu.
func (r *Runner) forget() {
	n := 0
	r.runs = slices.DeleteFunc(r.runs, func(x *run) bool {
		if x.ended() {
			n++
		}
		return x.ended() && n > kept
	})
}

func (r *Runner) find(id string) (*run, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if i := slices.IndexFunc(r.runs, func(x *run) bool { return x.id == id }); i >= 0 {
		return r.runs[i], true
	}
	return nil, false
}

// Wait waits for one of this process's runs to finish and returns it.
func (r *Runner) Wait(ctx context.Context, id string) (actions.RunRecord, error) {
	x, ok := r.find(id)
	if !ok {
		return actions.RunRecord{}, fmt.Errorf("run %s does not belong to this process", id)
	}
	select {
	case <-x.done:
		return x.picture(), nil
	case <-ctx.Done():
		return x.picture(), ctx.Err()
	}
}

// Cancel cancels the run's active steps and prevents new ones from starting. The run is
// recorded as cancelled, along with the observed state of each step.
func (r *Runner) Cancel(id string) {
	if x, ok := r.find(id); ok {
		x.halt(actions.Cancelled)
		x.cancel()
	}
}

// Busy reports whether this process has a run in progress.
func (r *Runner) Busy() bool { return len(r.going()) > 0 }

func (r *Runner) going() []*run {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(r.runs), (*run).ended)
}

// Interrupt prevents new steps from starting and waits until each running step finishes,
// times out, or is only waiting for its effect to appear. The runs are recorded as
// interrupted and can be resumed. Read-only steps are abandoned after two thirds of the
// time until ctx's deadline, which leaves time to roll back a release that is no longer
// being watched. The error lists the runs that were still in a step when ctx was done; the
// ledger shows those steps as running.
func (r *Runner) Interrupt(ctx context.Context) error {
	r.gate.Lock()
	r.stopping = true
	r.gate.Unlock()
	going := r.going()
	for _, x := range going {
		x.halt(actions.Interrupted)
	}
	r.leave()
	if end, ok := ctx.Deadline(); ok {
		defer time.AfterFunc(time.Until(end)*2/3, r.hurry).Stop()
	}
	var errs []error
	for _, x := range going {
		select {
		case <-x.done:
		case <-ctx.Done():
			if !x.ended() {
				errs = append(errs, advice.Errorf("run %s (%s) did not stop in time: check it with `%s`, then resume it or roll it back", x.id, x.picture().Title, advice.Command("runs show", x.id)))
			}
		}
	}
	r.settle()
	return errors.Join(errs...)
}
