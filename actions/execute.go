package actions

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/backends/base/safe"
)

// run is one execution of a plan, either forward or as a rollback.
type run struct {
	r      *Runner
	id     string
	plan   *Plan
	undo   bool
	ctx    context.Context // passed to steps; cancelled by Cancel
	cancel context.CancelFunc
	done   chan struct{} // closed once the outcome is recorded
	halted chan struct{} // closed once no new steps may start
	scribe scribe

	writing chan error // a write that an automatic rollback did not wait for; used only by takeBack

	mu       sync.Mutex
	rec      RunRecord  // Steps are modified in place, under mu
	pic      *RunRecord // immutable copy of rec; nil if stale
	stop     Status     // why no new steps start: Failed, Cancelled, Interrupted, or ""
	failures int
	unsure   int      // failures that do not count towards StopAt, such as unknown outcomes
	waits    bool     // a step was abandoned while waiting for its effect
	handled  int      // steps processed by this execution
	returned bool     // steps were rolled back automatically (Step.Together)
	acts     int      // steps whose Do or Undo this execution called
	stuck    []string // steps that cannot be undone and remain in effect
	broken   error    // the ledger error that ended the run
	refused  error    // the mutex error that prevented the run from starting
	lost     error    // why an urgent run is not, or is no longer, being recorded
	absent   bool     // the run was never written to the ledger
	standing []string // steps whose automatic rollback failed
	deferred []int    // steps to record later, so that an automatic rollback does not wait for them
}

// newRun creates a run from its ledger record. Steps that an earlier execution rolled back
// or never started become pending again. Steps that it did run keep their records until
// this execution reaches them.
func newRun(r *Runner, p *Plan, rec RunRecord, undo bool) *run {
	ctx, cancel := context.WithCancel(context.Background())
	rec.Steps, rec.Back = slices.Clone(rec.Steps), undo
	if !undo {
		for i := range rec.Steps {
			if s := &rec.Steps[i]; !s.ran() {
				s.Status, s.Error, s.Undoing, s.Acted, s.Saw = Pending, "", false, false, ""
			}
		}
	}
	return &run{r: r, id: rec.ID, plan: p, undo: undo, ctx: ctx, cancel: cancel, done: make(chan struct{}), halted: make(chan struct{}), rec: rec}
}

// ran reports whether the step itself may have had an effect. A skipped step was either
// already done or never started, and a step can fail before it acts.
func (s StepRecord) ran() bool {
	return s.Acted && (s.Status == Running || s.Status == Succeeded || s.Status == Sent || s.Status == Failed)
}

// execute runs the stages in sequence, and the lanes of each stage in parallel.
func (x *run) execute() {
	defer close(x.done)
	defer x.cancel()
	todo := x.todo()
	acts := 0
	stages := x.stages(todo)
	if x.plan.TakesTurns() && !x.undo {
		stages = [][][]int{{{0}}}
	}
	for _, stage := range stages {
		if acts > 0 {
			x.rest()
		}
		if x.stopped() {
			break
		}
		before := x.begun()
		x.stage(stage)
		acts = x.begun() - before
	}
	if !x.undo && x.stopped() {
		x.takeBack()
	}
	x.finish(len(todo))
}

// rest waits for the plan's pause between two stages, or until the run is halted.
func (x *run) rest() {
	if x.plan.Pause <= 0 || x.stopped() {
		return
	}
	x.resting(x.r.env.Now().Add(x.plan.Pause))
	defer x.resting(time.Time{})
	t := time.NewTimer(x.plan.Pause)
	defer t.Stop()
	select {
	case <-t.C:
	case <-x.halted:
	}
}

func (x *run) resting(until time.Time) {
	x.mu.Lock()
	x.rec.Resting, x.pic = until, nil
	x.mu.Unlock()
	x.r.changed()
}

func (x *run) begun() int {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.acts
}

// todo returns the steps to process: all of them or, for a rollback, those that ran.
func (x *run) todo() (out []int) {
	if x.undo {
		return x.rec.ToUndo()
	}
	for i := range x.rec.Steps {
		out = append(out, i)
	}
	return out
}

// stages groups steps by stage and then by target. It preserves order, so a reversed list
// yields a plan that runs backwards.
func (x *run) stages(steps []int) (out [][][]int) {
	type key struct {
		stage  int
		target string
	}
	lane := map[key]int{}
	stage := map[int]int{}
	for _, i := range steps {
		s := x.plan.Steps[i]
		at, ok := stage[s.Stage]
		if !ok {
			at = len(out)
			stage[s.Stage] = at
			out = append(out, nil)
		}
		k := key{s.Stage, s.Target.Key()}
		n, ok := lane[k]
		if !ok {
			n = len(out[at])
			lane[k] = n
			out[at] = append(out[at], nil)
		}
		out[at][n] = append(out[at][n], i)
	}
	return out
}

// stage starts lanes in order, runs them in parallel and waits for them to finish.
func (x *run) stage(lanes [][]int) {
	workers := min(max(1, x.plan.Parallel), x.r.opts.Parallel, len(lanes))
	if x.plan.Waiting {
		workers = len(lanes)
	}
	next := make(chan []int)
	var wg safe.Group
	for range workers {
		wg.Go("run "+x.id, func() {
			for lane := range next {
				x.lane(lane)
			}
		})
	}
	for _, lane := range lanes {
		next <- lane
	}
	close(next)
	wg.Wait()
	// A stage starts only if the whole previous stage succeeded, regardless of StopAt. Waves
	// are exempt.
	if x.failed() && !x.plan.Waves {
		x.halt(Failed)
	}
}

func (x *run) lane(steps []int) {
	for _, i := range steps {
		if release := x.plan.Steps[i].Release; release != nil {
			defer release()
		}
	}
	for _, i := range steps {
		if x.stopped() || !x.step(i) {
			return
		}
	}
}

// halt prevents new steps from starting. The first reason wins.
func (x *run) halt(why Status) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.stop == "" {
		x.stop = why
		close(x.halted)
	}
}

func (x *run) stopped() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.stop != ""
}

func (x *run) failed() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.failures > 0
}

func (x *run) ended() bool {
	select {
	case <-x.done:
		return true
	default:
		return false
	}
}

// picture returns an immutable copy of the record.
func (x *run) picture() RunRecord {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.pic == nil {
		pic := x.rec
		pic.Steps = slices.Clone(x.rec.Steps)
		x.pic = &pic
	}
	return *x.pic
}

// change applies f to step i and returns a copy of the updated step.
func (x *run) change(i int, f func(*StepRecord)) StepRecord {
	x.mu.Lock()
	f(&x.rec.Steps[i])
	s := x.rec.Steps[i]
	x.pic = nil
	x.mu.Unlock()
	x.r.changed()
	return s
}

// finish sets the status of steps that never started and records the outcome.
func (x *run) finish(todo int) {
	x.mu.Lock()
	end := x.verdict(todo)
	rest := x.deferredSteps()
	for i := range x.rec.Steps {
		s := &x.rec.Steps[i]
		if end.status == RolledBack && (s.Status == Succeeded || s.Status == Running) && !s.Acted { // read-only step
			s.Status = RolledBack
			rest = append(rest, *s)
			continue
		}
		if s.Status != Pending || end.status == Interrupted {
			continue
		}
		why := "not started: an earlier step failed"
		switch s.Status = NotStarted; {
		case end.status == Cancelled:
			s.Status, why = Cancelled, "not started: the run was cancelled"
		case x.undo:
			why = "not started: the run was rolled back"
		}
		if s.Error == "" {
			s.Error = why
		}
		rest = append(rest, *s)
	}
	x.mu.Unlock()

	err := x.record(rest...)
	x.unlock(&end)
	if lost := x.unrecorded(); lost != nil {
		end.note(fmt.Sprintf("this run was not recorded: %v", lost))
	}
	if (err == nil || errors.As(err, new(TakenOver))) && !x.absent {
		err = x.r.end(end)
	}
	if err != nil && !errors.As(err, new(TakenOver)) { // the process that took over has recorded the outcome
		x.r.mu.Lock()
		x.r.unended = append(x.r.unended, end)
		x.r.mu.Unlock()
		end.note(fmt.Sprintf("could not record the result; the targets stay locked until a retry succeeds or ringside quits: %v", err))
	}
	x.mu.Lock()
	x.rec.Status, x.rec.Error, x.rec.Ended, x.rec.Alive, x.pic = end.status, end.message, end.at, false, nil
	x.mu.Unlock()
	x.r.changed()
}

// verdict returns the run's outcome and what to do next. The caller must hold mu.
func (x *run) verdict(todo int) ending {
	end := ending{run: x.id, status: Succeeded, at: x.r.env.Now()}
	count := x.rec.Tally()
	left := todo - x.handled
	so := count.String() + ". Resume the run or roll it back."
	if !x.rec.CanUndo() {
		so = count.String() + ". Nothing can be rolled back; you can resume the run."
	}
	switch {
	case x.undo:
		end.status = RolledBack
		so = count.String() + ". Retry the rollback or resume the run."
	case len(x.standing) > 0:
		so = "Could not roll back automatically: " + named(x.standing) + ". " + so
	case x.returned:
		restored := x.plan.Restored
		for i, s := range x.plan.Steps {
			if s.RestoredIfSkipped != "" && x.rec.Steps[i].Status == Skipped {
				restored = s.RestoredIfSkipped
			} else if r := x.rec.Steps[i]; s.RestoredIfUnreached != "" && !r.Acted && (r.Status == Pending || r.Status == NotStarted) {
				restored = s.RestoredIfUnreached
			}
		}
		so = strings.TrimSpace("Rolled back automatically. " + restored)
	}
	switch {
	case x.refused != nil:
		end.status, end.message = Failed, "not started: "+x.refused.Error()
	case errors.As(x.broken, new(TakenOver)):
		end.status, end.message = Failed, "stopped: "+x.broken.Error()
	case errors.Is(x.broken, ErrNoTeam):
		end.status, end.message = Interrupted, fmt.Sprintf("stopped: %v. %s", x.broken, so)
	case x.broken != nil:
		end.status, end.message = Failed, fmt.Sprintf("stopped: cannot write to the ledger: %v. %s", x.broken, so)
	case x.waits:
		end.status, end.message = Interrupted, "Ringside was stopped. "+so
	case x.stop == Cancelled && (left > 0 || x.failures > 0):
		end.status, end.message = Cancelled, so
	case x.failures > 0:
		end.status, end.message = Failed, so
	case x.stop == Interrupted && left > 0:
		end.status, end.message = Interrupted, "Ringside was stopped. "+so
	case len(x.stuck) > 0:
		end.status, end.message = Failed, fmt.Sprintf("%d of %d steps cannot be undone: %s", len(x.stuck), count.All, named(x.stuck))
	case count.Sent > 0:
		end.status, end.message = Sent, count.String()+". Check whether it worked."
	}
	return end
}

// ledgerTimeout is the timeout for a single ledger write.
const ledgerTimeout = 10 * time.Second

// record writes steps to the ledger. The first failed write ends the run, because no step
// may run unrecorded. record still works after the run is cancelled.
func (x *run) record(steps ...StepRecord) error {
	if len(steps) == 0 || x.unrecorded() != nil {
		return nil
	}
	err := x.scribe.write(x.r.env.Ledger, x.id, steps)
	if x.plan.Hurries() && errors.Is(err, ErrBrokenLedger) {
		x.mu.Lock()
		defer x.mu.Unlock()
		x.lost = err
		return nil
	}
	if err != nil {
		x.mu.Lock()
		if x.broken == nil {
			x.broken = err
		}
		x.mu.Unlock()
		x.halt(Failed)
	}
	return err
}

// unrecorded returns the reason an urgent run is not being recorded, or nil.
func (x *run) unrecorded() error {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.lost
}
