package actions

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// takeBack undoes, in reverse order, the steps of every partly completed Together group. It
// does so regardless of how the run was stopped, even if it was cancelled. Effects that
// predate the run are left in place.
func (x *run) takeBack() {
	for _, group := range x.halfDone() {
		for i, s := range slices.Backward(x.plan.Steps) {
			if s.Together == group && s.Undo != nil && x.rec.Steps[i].ran() {
				x.returned = true
				x.stepBack(i)
			}
		}
	}
}

// halfDone returns the groups in which some steps ran and some did not succeed. Stopping a
// rollback during its watch phase does not count: the operator does not want users sent back
// to the release they just left.
func (x *run) halfDone() (out []string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	moved := x.plan.Urgent && x.stop != Failed
	for i, s := range x.plan.Steps {
		if s.Together == "" || slices.Contains(out, s.Together) || !x.rec.Steps[i].ran() {
			continue
		}
		for k, other := range x.plan.Steps {
			if st := x.rec.Steps[k].Status; other.Together == s.Together && !(moved && other.Looks) && st != Succeeded && st != Skipped {
				out = append(out, s.Together)
				break
			}
		}
	}
	return out
}

// stepBack undoes one step of a group. A failed step keeps its error, which explains why the
// others were rolled back.
func (x *run) stepBack(i int) {
	s := x.plan.Steps[i]
	limit := s.Timeout
	if limit <= 0 {
		limit = DefaultStepTimeout
	}
	base := context.WithoutCancel(x.ctx)
	ctx, cancel := context.WithTimeout(base, limit)
	defer cancel()
	was := x.rec.Steps[i]
	now := x.change(i, func(r *StepRecord) { r.Status, r.Undoing, r.Saw = Running, true, "" })
	err := x.record(now)
	p := &progress{run: x, index: i, written: now.Started}
	if err == nil {
		p.Log("rolled back automatically: a related step failed or the run was stopped")
		err = x.settled(ctx, base, s, p, s.Undo(ctx, p), true)
		if unconfirmed(err) != nil {
			err = nil
		}
	}
	p.close()
	if err != nil {
		x.mu.Lock()
		x.standing = append(x.standing, s.Name)
		x.mu.Unlock()
	}
	now = x.change(i, func(r *StepRecord) {
		r.Ended = x.r.env.Now()
		switch {
		case err != nil:
			r.Status, r.Error = Failed, strings.TrimPrefix(fmt.Sprintf("%s; could not roll back: %v", was.Error, err), "; ")
		case was.Status == Failed:
			r.Status, r.Error, r.Acted, r.Undoing = Failed, was.Error, false, false
		default:
			r.Status = RolledBack
		}
	})
	_ = x.record(now) // the run ends here anyway and reports the write error
}
