package runner

import (
	"context"
	"slices"
	"sync"
	"time"

	"ringside/actions"
	"ringside/backends/base/evidence"
	"ringside/backends/base/network"
	"ringside/backends/base/safe"
)

// run is one execution of a plan, either forward or as a rollback.
type run struct {
	r      *Runner
	id     string
	plan   *actions.Plan
	undo   bool
	ctx    context.Context // passed to steps; cancelled by Cancel
	cancel context.CancelFunc
	done   chan struct{} // closed once the outcome is recorded
	scribe scribe

	starting     context.Context // ends once no new steps may start
	stopStarting context.CancelFunc

	stopRenewing func() // of a LapsingMutex; nil until that is held
	reached      network.Reached
	pools        poolLanes

	began         time.Time
	overridden    bool // this execution has an override
	owns          ownerships
	earlierTakers []actions.RunRecord // they took over from an earlier execution

	// Used only between waves.
	earlierLosses map[string][]actions.Loss // nil until they are read
	previousWave  []int
	dropped       map[int]bool // the steps that a failure has ruled out

	recovered    map[string]string // by group: the text of its Recovery
	afterFailure string            // the text of the plan's AfterFailure

	writing chan error // a write that an automatic rollback did not wait for; used only by takeBack

	mu sync.Mutex
	admission
	rec        actions.RunRecord  // Steps are modified in place, under mu
	pic        *actions.RunRecord // immutable copy of rec; nil if stale
	stop       actions.Status     // why no new steps start: Failed, Cancelled, Interrupted, or ""
	failures   int
	unsure     int                       // failures that do not count towards StopAt, such as unknown outcomes
	waits      bool                      // a step was abandoned while waiting for its effect
	handled    int                       // steps processed by this execution
	returned   bool                      // steps were rolled back automatically (Step.Together)
	acts       int                       // steps whose Do or Undo this execution called
	stuck      []string                  // steps that cannot be undone and remain in effect
	broken     error                     // the ledger error that ended the run
	refused    error                     // why the execution did not start
	missedTurn error                     // why it gave up waiting for other runs
	lost       error                     // why an urgent run is not, or is no longer, being recorded
	outputs    map[int][]evidence.Output // of the running steps
	partial    []stepOutput              // saved, while more is being read
	unsaved    []stepOutput
	reconnects map[int]int // by step
	reclaims   []func()    // each releases a claim that was made after a reconnect
	absent     bool        // the run was never written to the ledger
	standing   []string    // steps whose automatic rollback failed
	deferred   []int       // steps to record later, so that an automatic rollback does not wait for them
}

// newRun creates a run from its ledger record. Steps that an earlier execution rolled back
// or never started become pending again. Steps that it did run keep their records until
// this execution reaches them.
func newRun(r *Runner, a actions.Approval, rec actions.RunRecord) *run {
	undo := a.Plan.Undo
	rec.Steps, rec.Back = slices.Clone(rec.Steps), undo
	if !undo && !r.opts.Concludes {
		for i := range rec.Steps {
			if s := &rec.Steps[i]; !s.Ran() {
				s.Status, s.Error, s.Undoing, s.Acted, s.Saw = actions.Pending, "", false, false, ""
			}
		}
	}

	x := &run{r: r, id: rec.ID, plan: a.Plan, undo: undo, rec: rec, done: make(chan struct{}),
		began: r.env.Now(), owns: newOwnerships(a.Plan.Targets), admission: newAdmission(a)}
	x.overridden = a.Override != ""
	x.pools = x.findPoolLanes()
	x.ctx, x.cancel = context.WithCancel(x.track(context.Background()))
	x.starting, x.stopStarting = context.WithCancel(x.ctx)
	if a.Plan.Continues() && x.mayBeTakenOver() {
		x.earlierTakers = r.findTakers(x.id, x.began)
	}
	return x
}

// execute runs the stages in sequence, and the lanes of each stage in parallel.
func (x *run) execute() {
	defer close(x.done)
	defer x.cancel()
	stopWatching := x.watchForTakeovers()

	todo := x.todo()
	acts := 0
	stages := x.stages(todo)
	if x.plan.TakesTurns() && !x.undo {
		stages = [][][]int{{{0}}}
	}

	turn := runTurn{run: x}
	turn.prepareFor(stages)
	if !x.plan.Waves {
		x.noteBefore(todo)
	}
	for n, stage := range stages {
		if acts > 0 {
			x.rest()
		}
		turn.prepareFor(stages[n:])
		if x.stopped() {
			break
		}

		if x.plan.Waves && !x.plan.TakesTurns() {
			x.lookAgainBefore(slices.Concat(stage...))
			x.placeBetweenWaves()
		}
		x.admitWave(stage)
		before := x.begun()
		if x.plan.Waves {
			x.noteBefore(slices.Concat(stage...))
			x.stage(stage)
			x.compareWave(slices.Concat(stage...))
			x.placeBetweenWaves()
		} else {
			x.stage(stage)
			x.containFailure(stage)
			x.compareFinishedEngine(stage)
		}
		acts = x.begun() - before
	}
	if !x.plan.Waves {
		x.compareWave(todo)
	}
	x.lookAgainAtAll()
	x.recoverFromRollback()
	x.judgeRollback(todo)

	if x.stopped() {
		x.noticeTakeovers()
	}
	if !x.undo && x.stopped() {
		x.takeBack()
	}
	x.placeAtEnd()
	x.callAfterSteps()
	turn.end()
	x.endDowntime()
	stopWatching()
	x.finish(len(todo))
}

// rest waits for the plan's pause between two stages, or until the run is halted.
func (x *run) rest() {
	if x.plan.Pause <= 0 || x.stopped() || x.isPaused() {
		return
	}
	x.resting(x.r.env.Now().Add(x.plan.Pause))
	defer x.resting(time.Time{})
	t := time.NewTimer(x.plan.Pause)
	defer t.Stop()
	select {
	case <-t.C:
	case <-x.starting.Done():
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
	if x.failed() && !x.plan.Waves && !x.outlivesFailures() {
		x.halt(actions.Failed)
	}
}

func (x *run) lane(steps []int) {
	defer x.placeAfterLane(steps)
	for _, i := range steps {
		if release := x.plan.Steps[i].Release; release != nil {
			defer release()
		}
	}
	if x.hasLosses() && !x.plan.Waiting { // it has waited for a free lane
		return
	}

	for n, i := range steps {
		heldBack := x.isPaused() && !x.mustGoOn(i)
		if heldBack || x.dropped[i] || x.stopped() {
			x.passOver(steps[n:])
			return
		}
		x.enterPoolStep(i)
		if !x.stepInTurn(i) {
			x.passOver(steps[n+1:])
			return
		}
	}
}

// halt prevents new steps from starting. The first reason wins.
func (x *run) halt(why actions.Status) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.stop == "" {
		x.stop = why
		x.stopStarting()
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
func (x *run) picture() actions.RunRecord {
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
func (x *run) change(i int, f func(*actions.StepRecord)) actions.StepRecord {
	x.mu.Lock()
	f(&x.rec.Steps[i])
	s := x.rec.Steps[i]
	x.pic = nil
	x.mu.Unlock()
	x.r.changed()
	return s
}
