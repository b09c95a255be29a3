package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
)

// This file decides who is in the pools wherever a run has no more to do, whichever way it went and however
// it ended. Only a host's health counts, and not whether its steps have succeeded.

// How long the runner gives a host whose state no step has shown, and an HAProxy.
const (
	judgeBetweenWavesLimit = 20 * time.Second // after that, it is left to the end, so that it holds nothing up
	judgeAtEndLimit        = 5 * time.Minute
	placeLimit             = 2 * time.Minute
)

// undecided is the state of a host that has to be judged.
const undecided actions.HostState = ""

// poolLane is a lane with Pooling. Only the lane itself changes it, or the run between waves.
type poolLane struct {
	*actions.Pooling
	step  int   // the one that has the Pooling
	steps []int // all of the lane
	work  []int // those that change the host

	onlyAwaitsHealth bool // its present step has finished its work, and watches the host

	isReached bool              // this execution has run some of its steps
	judged    actions.HostState // by judgeHost
	isSlow    bool              // judgeHost has run out of time between waves
	placed    actions.HostState // the last state that Place was called with
	failure   error             // of that call
}

// poolLanes is a plan's lanes with Pooling.
type poolLanes struct {
	all    []*poolLane
	byStep map[int]*poolLane
}

func (x *run) findPoolLanes() poolLanes {
	found := poolLanes{byStep: map[int]*poolLane{}}
	for i, s := range x.plan.Steps {
		if s.Pooling == nil {
			continue
		}

		l := &poolLane{Pooling: s.Pooling, step: i, steps: x.laneOf(i)}
		for _, k := range l.steps {
			found.byStep[k] = l
			isAboutPools := x.plan.Steps[k].Key == actions.StepDrain || (actions.StepRecord{Effects: x.plan.Steps[k].Effects}).OnlyChangesPools()
			if k >= i && !isAboutPools {
				l.work = append(l.work, k)
			}
		}
		found.all = append(found.all, l)
	}
	return found
}

// enterPoolStep comes before each step of a lane. A host that is back in its pools is drained again for an undo.
func (x *run) enterPoolStep(i int) {
	l := x.pools.byStep[i]
	if l == nil {
		return
	}

	isFirst := !l.isReached
	l.isReached = true
	l.onlyAwaitsHealth = false
	if x.undo && isFirst && l.DrainForUndo != nil && slices.Contains(l.work, i) {
		x.inPoolStep(x.ctx, l, l.DrainForUndo)
	}
}

// noteLeftHost keeps what the result of step i says about its host, unless a comparison has noted it.
func (x *run) noteLeftHost(i int, status actions.Status, why error) {
	l := x.pools.byStep[i]
	if l == nil {
		return
	}

	state := undecided
	switch {
	case errors.Is(why, actions.ErrMayStillRun):
		state = actions.HostBusy
	case errors.As(why, new(*actions.BrokenError)) && x.readHost(l).lost == nil:
		state = actions.HostBroken
	case x.undo && status == actions.Failed: // it is still as the run has left it
		return
	}

	x.change(i, func(r *actions.StepRecord) {
		r.Notes = r.Notes.Without(actions.NoteLeftHost)
		if state != undecided {
			r.Notes = r.Notes.With(actions.NoteLeftHost, string(state))
		}
	})
}

// hostRecord is what a run has recorded of a lane's host.
type hostRecord struct {
	place       *actions.Place // nil if nothing there can be read
	lost        []string
	wasLostBack bool // after an earlier attempt at the rollback
	isLookedAt  bool // this execution has judged it

	notes        actions.Notes // of the step with the Pooling
	work         []actions.StepRecord
	isFinished   bool // all of the lane's steps are done
	hasFailedNow bool // some of its work has, in this execution
}

func (x *run) readHost(l *poolLane) (h hostRecord) {
	x.mu.Lock()
	defer x.mu.Unlock()
	records := x.rec.Steps

	if places := x.plan.Places(l.steps, records); places != nil {
		h.place = &places[0]
		first := h.place.Steps[0]
		h.lost = records[first].Notes[actions.NoteLost]
		h.wasLostBack = h.lost != nil && records[first].Notes[actions.NoteJudgedBack] != nil
		h.isLookedAt = !x.looks[first].at.IsZero()
	}

	h.notes = records[l.step].Notes
	h.isFinished = !slices.ContainsFunc(l.steps, func(i int) bool { return !isDone(records[i]) })
	for _, i := range l.work {
		h.work = append(h.work, records[i])
		if records[i].Status == actions.Failed && !records[i].Ended.Before(x.began) {
			h.hasFailedNow = true
		}
	}
	return h
}

func isDone(s actions.StepRecord) bool {
	return s.Status == actions.Succeeded || s.Status == actions.Skipped
}

func (h hostRecord) isDrained() bool { return h.notes[actions.NoteDrained] != nil }

func (h hostRecord) hasStep(matches func(actions.StepRecord) bool) bool {
	return slices.ContainsFunc(h.work, matches)
}

// mayBeMended reports whether a broken host has been worked on again, and not judged since.
func (h hostRecord) mayBeMended() bool { return h.lost != nil && h.hasFailedNow && !h.isLookedAt }

// hasUnitDown reports whether the host's undo has found a unit stopped that ran before the run.
func (h hostRecord) hasUnitDown() bool { return h.hasStep(hasStoppedUnit) }

func hasStoppedUnit(s actions.StepRecord) bool {
	return s.Undoing && len(s.Notes[actions.NoteDown]) > 0
}

func stateAfterLoss(lost []string) actions.HostState {
	if slices.Contains(lost, actions.LostLogin) {
		return actions.HostUnread
	}
	return actions.HostBroken
}

// stateOf goes by the records. The first rule that fits decides.
func (x *run) stateOf(l *poolLane, h hostRecord) actions.HostState {
	for _, s := range h.work {
		isLeftToJudge := x.undo && s.Final != "" // only a person can have fixed that
		if left := s.Notes[actions.NoteLeftHost]; left != nil && !isLeftToJudge {
			return actions.HostState(left[0])
		}
	}

	isTouched := h.hasStep(func(s actions.StepRecord) bool { return s.Acted })
	switch {
	case !isTouched && h.lost == nil:
		return actions.HostUntouched
	case l.State != nil:
		return l.State()
	case h.hasStep(func(s actions.StepRecord) bool { return s.Status == actions.Running }) && !l.onlyAwaitsHealth:
		return actions.HostBusy
	case !x.undo && h.isDrained() && h.mayBeMended():
		return l.judged
	case h.lost != nil && (h.isLookedAt || !x.undo || !l.isReached):
		return stateAfterLoss(h.lost)
	case x.undo:
		return h.stateInRollback(l)
	case l.MustFinish && !h.isFinished:
		return actions.HostUnfinished
	case !h.hasStep(func(s actions.StepRecord) bool { return !isDone(s) }): // its steps have seen it work
		return actions.HostWorks
	case h.isLookedAt && !h.place.Midway:
		return actions.HostWorks
	case h.hasStep(mayStillBoot):
		return actions.HostBusy
	}
	return l.judged
}

// mayStillBoot reports whether a step has asked for a reboot and has not seen it. The host may answer until then.
func mayStillBoot(s actions.StepRecord) bool {
	return s.Ran() && slices.ContainsFunc(s.Effects, actions.Effect.Boots)
}

// stateInRollback does not wait for the judge where the undo has left nothing that is known to be wrong.
func (h hostRecord) stateInRollback(l *poolLane) actions.HostState {
	isUndone := !h.hasStep(actions.StepRecord.Ran)
	hasLeftFiles := h.hasStep(func(s actions.StepRecord) bool { return s.Notes[actions.NoteNotRestored] != nil })
	awaitsUndo := h.hasStep(func(s actions.StepRecord) bool { return s.Ran() && s.Final == "" && !s.Undoing })
	mayStillBeBroken := h.wasLostBack || (h.lost != nil && hasLeftFiles)
	isAsSeenWorking := h.lost == nil && !l.MustFinish && !h.hasStep(func(s actions.StepRecord) bool { return !isDone(s) })

	switch {
	case h.isLookedAt:
		return actions.HostWorks
	case h.hasUnitDown(): // only the judge can tell whether visitors need it
		return l.judged
	case isAsSeenWorking:
		return actions.HostWorks
	case isUndone && !mayStillBeBroken:
		return actions.HostRestored
	case h.lost != nil && awaitsUndo:
		return stateAfterLoss(h.lost)
	}
	return l.judged
}

// judgeHost returns undecided if there is no answer within the limit.
func (x *run) judgeHost(l *poolLane, h hostRecord, limit time.Duration) actions.HostState {
	if h.place == nil || x.plan.Compare == nil || x.r.env.Comparer == nil {
		return undecided
	}

	// A run still asks after a cancel or a signal, or it would leave a working host out.
	ctx, cancel := context.WithTimeout(x.r.overdue, limit)
	defer cancel()

	place := *h.place
	place.Failed = true
	place.Midway = false // visitors need all of it
	results := x.r.env.Comparer.Compare(ctx, x.r.env, x.plan, []actions.Place{place}, x.consent)
	switch {
	case ctx.Err() != nil:
		return undecided
	case results[0].Lost == nil && results[0].Doubts != nil:
		return actions.HostUnread
	case results[0].Lost == nil:
		return actions.HostWorks // it is not recorded as passed, since a resume has yet to finish the work
	}

	var lost []string
	for _, f := range results[0].Lost {
		lost = append(lost, f.Affects...)
	}
	if !x.undo && !h.place.Midway {
		_ = x.recordComparisons([]actions.Place{place}, results) // the run ends anyway
	}
	return stateAfterLoss(lost)
}

// placeAfterLane leaves a host that needs judging to the comparison of its wave.
func (x *run) placeAfterLane(steps []int) {
	if l := x.pools.byStep[steps[0]]; l != nil && l.isReached {
		x.placeHost(l, x.stateOf(l, x.readHost(l)))
	}
}

// placeBetweenWaves acts on what has changed since the hosts were last placed.
func (x *run) placeBetweenWaves() {
	if x.stopped() || x.isPaused() {
		return
	}

	states := map[*poolLane]actions.HostState{}
	for _, l := range x.pools.all {
		if h := x.readHost(l); l.isReached || h.isLookedAt {
			states[l] = x.stateOf(l, h)
		}
	}
	x.judgeUndecided(states, judgeBetweenWavesLimit, func(l *poolLane) bool {
		h := x.readHost(l)
		return !l.isSlow && (h.isDrained() || h.hasUnitDown())
	})

	for l, state := range states {
		if state == l.placed {
			delete(states, l)
		}
	}
	x.placeHosts(states)
	x.pauseHarmfulRollback(states)
}

// pauseHarmfulRollback keeps an undo that has broken a working host from the hosts that still work. A host that
// was broken before holds nothing up, so the next attempt goes on.
func (x *run) pauseHarmfulRollback(states map[*poolLane]actions.HostState) {
	awaitsUndo := func(l *poolLane) bool { return !l.isReached && x.readHost(l).hasStep(actions.StepRecord.Ran) }
	if !x.undo || !slices.ContainsFunc(x.pools.all, awaitsUndo) {
		return
	}

	for _, l := range x.pools.all {
		if h := x.readHost(l); states[l] == actions.HostBroken && h.lost == nil && h.hasUnitDown() {
			x.addLoss(l.step, x.plan.Steps[l.step].Target.Name+": it worked before its rollback")
		}
	}
	x.pauseForLosses()
}

// warnOfHarmfulRollback keeps a mere retry from continuing after pauseHarmfulRollback.
func warnOfHarmfulRollback(run actions.RunRecord) []actions.Finding {
	var broken []string
	for _, s := range run.Steps {
		if hasStoppedUnit(s) {
			broken = append(broken, s.Target.Name)
		}
	}
	if !run.Back || run.Paused() == nil || broken == nil {
		return nil
	}

	text := "the last attempt stopped a daemon on " + human.Some(broken) + ", and this one may do the same to the servers that still work"
	return []actions.Finding{actions.NewFinding("rollback/harmful", actions.Warn, "", text).Affecting(broken...)}
}

// placeAtEnd places every host once more, since its spares may have come or gone.
func (x *run) placeAtEnd() {
	states := map[*poolLane]actions.HostState{}
	for _, l := range x.pools.all {
		states[l] = x.stateOf(l, x.readHost(l))
	}
	x.judgeUndecided(states, judgeAtEndLimit, func(l *poolLane) bool {
		h := x.readHost(l)
		return h.isDrained() || (x.undo && (h.hasFailedNow || h.hasUnitDown()))
	})

	for l, state := range states {
		if state == undecided && x.readHost(l).isDrained() {
			states[l] = actions.HostUnread
		}
	}
	x.placeHosts(states)
	x.failForDrainedHosts()
}

func (x *run) judgeUndecided(states map[*poolLane]actions.HostState, limit time.Duration, isWorthIt func(*poolLane) bool) {
	var open []*poolLane
	var places []actions.Place
	for _, l := range x.pools.all {
		if state, isListed := states[l]; isListed && state == undecided && isWorthIt(l) {
			open = append(open, l)
			places = append(places, actions.Place{Target: x.plan.Steps[l.step].Target})
		}
	}
	if open == nil {
		return
	}

	x.showComparing(places)
	defer x.showComparing(nil)
	safe.Each("judge a host", open, actions.DefaultParallel, func(_ int, l *poolLane) {
		l.judged = x.judgeHost(l, x.readHost(l), limit)
		l.isSlow = l.judged == undecided
	})
	for _, l := range open {
		states[l] = l.judged
	}
}

// placeHosts puts hosts back first, so that they count as spares for the others.
func (x *run) placeHosts(states map[*poolLane]actions.HostState) {
	var returning, others []*poolLane
	for _, l := range x.pools.all {
		switch state, isListed := states[l]; {
		case !isListed:
		case state.GoesBack():
			returning = append(returning, l)
		default:
			others = append(others, l)
		}
	}

	safe.Each("put a host back", returning, actions.DefaultParallel, func(_ int, l *poolLane) { x.placeHost(l, states[l]) })
	for _, l := range others {
		x.placeHost(l, states[l])
	}
}

func (x *run) placeHost(l *poolLane, state actions.HostState) {
	h := x.readHost(l)
	isNews := h.isLookedAt || h.hasFailedNow || l.judged != undecided // somebody may have fixed an earlier loss, and put the host back
	hasNotes := h.notes[actions.NotePool] != nil || h.notes[actions.NoteTakenOut] != nil
	switch {
	case state == undecided:
		return
	case h.isDrained():
	case state.GoesBack() && !(hasNotes && l.isReached):
		return
	case !state.GoesBack() && !isNews:
		return
	}

	l.placed = state
	limited, cancel := context.WithTimeout(context.Background(), placeLimit)
	defer cancel()
	x.inPoolStep(limited, l, func(ctx context.Context, p actions.Progress) { l.failure = l.Place(ctx, p, state) })
}

// inPoolStep calls f as a part of the step that has the lane's Pooling, unless another run has taken the host over.
func (x *run) inPoolStep(parent context.Context, l *poolLane, f func(context.Context, actions.Progress)) {
	if x.ownershipOf(l.step).ctx.Err() != nil {
		return
	}

	ctx, cancel := x.stepContext(parent, l.step)
	defer cancel()
	p := &progress{run: x, index: l.step}
	f(ctx, p)
	p.close()
	x.recordLater(l.step)
}

// failForDrainedHosts keeps a run from ending well with a host out that should be back, so that it can be repeated.
func (x *run) failForDrainedHosts() {
	if x.failed() || x.stopped() || x.isPaused() {
		return
	}

	for _, l := range x.pools.all {
		why := l.failure
		if why == nil && x.undo && !l.placed.GoesBack() {
			why = errors.New("it stays drained, since it is not seen to work; fix that, and retry the rollback")
		}
		if why == nil || !x.readHost(l).isDrained() {
			continue
		}

		x.change(l.step, func(s *actions.StepRecord) { s.Acted, s.Undoing = true, x.undo })
		x.result(l.step, actions.Failed, actions.Alone(fmt.Errorf("%s: %w", x.plan.Steps[l.step].Name, why)))
	}
}
