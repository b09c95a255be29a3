package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/safe"
)

// takeBack undoes, in reverse order, the steps of every partly completed Together group. It
// does so regardless of how the run was stopped, even if it was cancelled. Effects that
// predate the run are left in place, and so is a group that another run has taken over.
func (x *run) takeBack() {
	for _, group := range x.halfDone() {
		x.takeGroupBack(group)
	}
	x.awaitWriting()
}

func (x *run) takeGroupBack(group string) {
	if !x.runRecovery(group) {
		_ = mover{x, group}.Back(func(actions.Step) bool { return true }) // the records have the errors
	}
}

func (x *run) awaitWriting() {
	if x.writing != nil {
		<-x.writing // it must not overwrite the outcomes
		x.writing = nil
	}
}

// halfDone returns the groups in which some steps ran and some did not succeed. Stopping a
// rollback during its watch phase does not count: the operator does not want users sent back
// to the release they just left.
func (x *run) halfDone() (out []string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	moved := x.plan.Urgent && x.stop != actions.Failed
	for i, s := range x.plan.Steps {
		if s.Together == "" || slices.Contains(out, s.Together) || !x.rec.Steps[i].Ran() {
			continue
		}
		for k, other := range x.plan.Steps {
			if st := x.rec.Steps[k].Status; other.Together == s.Together && !(moved && other.Looks) && st != actions.Succeeded && st != actions.Skipped {
				out = append(out, s.Together)
				break
			}
		}
	}
	return out
}

// stepBack undoes one step of a group. A failed step keeps its error, which explains why the
// others were rolled back.
func (x *run) stepBack(i int) error {
	s := x.plan.Steps[i]
	base := context.WithoutCancel(x.ctx)
	was := x.rec.Steps[i]
	x.change(i, func(r *actions.StepRecord) { r.Status, r.Undoing, r.Saw = actions.Running, true, "" })
	x.recordLater(i)
	p := &progress{run: x, index: i, written: x.r.env.Now(), unrecorded: true}
	err := x.announce()
	if err == nil {
		p.Detail("rolled back automatically: a related step failed or the run was stopped")
		err = x.moveInGroup(i, true, func(ctx context.Context) error {
			err := prove(ctx, s, true)
			if err == nil {
				err = s.Undo(ctx, p)
			}
			if err = x.settled(ctx, base, s, p, err, true); unconfirmed(err) != nil {
				return nil
			}
			return err
		})
	}
	p.close()
	x.noteStanding(s, err)
	x.change(i, func(r *actions.StepRecord) {
		r.Ended = x.r.env.Now()
		switch {
		case err != nil:
			r.Status, r.Error = actions.Failed, strings.TrimPrefix(fmt.Sprintf("%s; could not roll back: %v", was.Error, err), "; ")
		case was.Status == actions.Failed:
			r.Status, r.Error, r.Acted, r.Undoing = actions.Failed, was.Error, false, false
		default:
			r.Status = actions.RolledBack
		}
	})
	return err
}

// recordLater leaves the recording of a step to the next undo or the end of the run.
func (x *run) recordLater(i int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if !slices.Contains(x.deferred, i) {
		x.deferred = append(x.deferred, i)
	}
}

// deferredSteps returns the steps passed to recordLater, as they are now. The caller must
// hold mu.
func (x *run) deferredSteps() (out []actions.StepRecord) {
	for _, i := range x.deferred {
		out = append(out, x.rec.Steps[i])
	}
	return out
}

// undoPatience is how long an automatic rollback waits for the ledger before each step.
const undoPatience = 500 * time.Millisecond

// announce records that a step is about to be undone. A ledger that is slow or broken does
// not hold the undo up: the step is on record as done, so the rollback of a killed run
// would check it again. The only error is a TakenOver, since the targets then belong to
// another run.
func (x *run) announce() error {
	x.mu.Lock()
	broken, steps := x.broken, x.deferredSteps()
	x.mu.Unlock()
	if broken == nil && x.writing == nil {
		written := make(chan error, 1)
		safe.Go("record an undo", func() { written <- x.record(steps...) })
		patience := time.NewTimer(undoPatience)
		defer patience.Stop()
		select {
		case broken = <-written:
		case <-patience.C:
			x.writing = written
		}
	}
	if errors.As(broken, new(actions.TakenOver)) && !x.gaveWay() { // otherwise takeBack knows which targets are left
		return broken
	}
	return nil
}
