package actions

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// takeBack undoes, in reverse order, the steps of every group that was begun and did
// not come to its end: they hold together or not at all. It does so whatever stopped
// the run, a cancel included. Effects that were there before the run stay.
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

// halfDone names the groups of which some step ran and some did not succeed. Whoever stops a
// way back while it is only watched does not want to return to what users were taken from.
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

// stepBack undoes one step of a group. One that failed keeps its error: it is why the
// others went back.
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
		p.Log("rolled back automatically: a step that belongs to it failed, or the run was stopped")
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
			r.Status, r.Error = Failed, strings.TrimPrefix(fmt.Sprintf("%s; could not be rolled back: %v", was.Error, err), "; ")
		case was.Status == Failed:
			r.Status, r.Error, r.Acted, r.Undoing = Failed, was.Error, false, false
		default:
			r.Status = RolledBack
		}
	})
	_ = x.record(now) // the run ends here anyway, and says that it could not record
}
