package runner

import (
	"slices"

	"ringside/actions"
)

// conclude takes the place of execute under Options.Concludes. The group keeps its direction: a release
// that has failed gets no users again, and one that may be migrating is not cut short.
func (x *run) conclude() {
	defer close(x.done)
	defer x.cancel()
	stopWatching := x.watchForTakeovers()

	for i, s := range x.picture().Steps {
		if s.Status == actions.Running && !s.Acted {
			x.change(i, func(r *actions.StepRecord) { r.Status = actions.Pending })
		}
	}

	group, left := x.findGroupInProgress()
	wasReturning := slices.ContainsFunc(left, func(i int) bool {
		s := x.rec.Steps[i]
		return s.Undoing || s.Status == actions.Failed
	})
	if left != nil && !wasReturning {
		x.finishGroup(left)
	}
	if slices.Contains(x.halfDone(), group) {
		x.takeGroupBack(group)
		x.awaitWriting()
	}

	stopWatching()
	x.finish(x.giveUpTheRest())
}

// findGroupInProgress returns the series of the last step that was reached, and its steps that are not done.
func (x *run) findGroupInProgress() (group string, left []int) {
	records := x.picture().Steps
	for i, s := range records {
		if s.Acted || s.Status == actions.Failed {
			group = seriesOf(x.plan.Steps[i]).name
		}
	}

	for i, s := range records {
		isMember := group != "" && seriesOf(x.plan.Steps[i]).name == group
		if isMember && s.Status != actions.Succeeded && s.Status != actions.Skipped {
			left = append(left, i)
		}
	}
	return group, left
}

func (x *run) finishGroup(left []int) {
	x.noteBefore(x.todo())
	for _, i := range left {
		if x.stopped() || !x.step(i) {
			return
		}
	}
	x.compareWave(x.todo())
}

// giveUpTheRest decides how the run ends, and returns the number of steps for finish. A rollback that
// has failed leaves it unfinished.
func (x *run) giveUpTheRest() (todo int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.waits = x.waits || len(x.standing) > 0

	todo = x.handled
	for i, s := range x.rec.Steps {
		isLeft := s.Status == actions.Pending || s.Status == actions.Running || s.Status == actions.RolledBack
		if s.Status == actions.Failed {
			x.failures++
		} else if isLeft && !x.plan.Steps[i].Looks {
			todo++
		}
	}

	if x.stop == "" && x.failures == 0 && x.pausedFor == nil {
		x.stop = actions.Cancelled
	}
	return todo
}
