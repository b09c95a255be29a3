package drains

import (
	"context"
	"slices"
	"time"

	"ringside/actions"
)

const keyReturn = "put-back"

// returnLimit allows for the longest watch of a host's visitors and clients.
const returnLimit = 15 * time.Minute

// AddSteps puts a drain before and a return after each lane whose wave drains one of its host's servers.
// The steps of a lane must follow each other.
func (all Servers) AddSteps(env *actions.Env, p *actions.Plan) { all.addSteps(env, p, patient) }

// AddStepsForPowerCut is AddSteps for an emergency, which does not wait for long requests.
func (all Servers) AddStepsForPowerCut(env *actions.Env, p *actions.Plan) {
	all.addSteps(env, p, hurried)
}

func (all Servers) addSteps(env *actions.Env, p *actions.Plan, how haste) {
	if len(all) == 0 {
		return
	}

	var steps []actions.Step
	for _, work := range splitIntoLanes(p.Steps) {
		first := work[0]
		host := Host{Env: env, Target: first.Target, Servers: inWave(all[first.Target.Name], first.Stage)}
		if len(host.Servers) == 0 {
			steps = append(steps, work...)
			continue
		}
		host.staysUp = !slices.ContainsFunc(work, takesHostDown)
		host.endsWithRun = true

		l := &lane{Host: host, plan: p, stage: first.Stage, haste: how}
		l.undoInterrupts = slices.ContainsFunc(work, func(s actions.Step) bool { return s.Undo != nil && !s.Looks })
		steps = slices.Concat(steps, []actions.Step{l.drainStep()}, work, []actions.Step{l.returnStep()})
	}
	p.Steps = steps
}

// splitIntoLanes returns parts of the slice itself.
func splitIntoLanes(steps []actions.Step) (lanes [][]actions.Step) {
	for len(steps) > 0 {
		first := steps[0]
		length := slices.IndexFunc(steps, func(s actions.Step) bool { return s.Target != first.Target || s.Stage != first.Stage })
		if length < 0 {
			length = len(steps)
		}
		lanes = append(lanes, steps[:length])
		steps = steps[length:]
	}
	return lanes
}

// lane is the two steps around the work on one host.
type lane struct {
	Host
	plan           *actions.Plan
	stage          int
	haste          haste
	undoInterrupts bool // a rollback has work of its own there

	// What this execution has done.
	hasDrained, hasUndoneDrain, hasUndoneReturn bool
}

// recordOfReturn returns what earlier executions have recorded of the last step.
func (l *lane) recordOfReturn() actions.StepRecord {
	for _, s := range l.plan.Recorded {
		if s.Key == keyReturn && s.Stage == l.stage && s.Target == l.Target {
			return s
		}
	}
	return actions.StepRecord{}
}

// drainStep is repeated by a resume, since HAProxy may have reloaded.
func (l *lane) drainStep() actions.Step {
	return actions.Step{
		Key:         actions.StepDrain,
		Name:        "drain " + l.Target.Name,
		Target:      l.Target,
		Stage:       l.stage,
		Timeout:     3*time.Minute + l.longestWait(),
		Expects:     actions.Expectation{Unjudged: true},
		Effects:     actions.Drains.InManner(actions.FromPools, l.Target),
		UndoEffects: actions.PutsBack.InManner(actions.FromPools, l.Target),
		Done:        func(context.Context) (bool, error) { return l.hasDrained || l.recordOfReturn().Ran(), nil },
		Do:          l.doDrain,
		Undone:      func(context.Context) (bool, error) { return l.hasUndoneDrain, nil },
		Undo:        l.undoDrain,
		Pooling:     &actions.Pooling{Place: l.place, DrainForUndo: l.drainForUndo},
	}
}

func (l *lane) doDrain(ctx context.Context, pr actions.Progress) error {
	err := l.takeOut(ctx, pr, l.haste)
	l.hasDrained = err == nil
	switch {
	case err == nil:
		return nil
	case !l.IsDrained(ctx):
		err = actions.NothingDone(err)
	}
	return actions.Halt(err) // the next host has the same HAProxy
}

// undoDrain ends the lane, and the runner then places the host by its health.
func (l *lane) undoDrain(context.Context, actions.Progress) error {
	l.hasUndoneDrain = true
	return nil
}

func (l *lane) returnStep() actions.Step {
	return actions.Step{
		Key:         keyReturn,
		Name:        "put " + l.Target.Name + " back",
		Target:      l.Target,
		Stage:       l.stage,
		Timeout:     returnLimit,
		Detached:    true,
		Expects:     actions.Expectation{Unjudged: true},
		Effects:     actions.PutsBack.InManner(actions.FromPools, l.Target),
		UndoEffects: actions.Drains.InManner(actions.FromPools, l.Target),
		Done:        func(context.Context) (bool, error) { return false, nil },
		Do:          l.doReturn,
		Undone:      func(context.Context) (bool, error) { return l.hasUndoneReturn || !l.undoInterrupts, nil },
		Undo:        l.undoReturn,
	}
}

func (l *lane) doReturn(ctx context.Context, pr actions.Progress) error {
	if !l.IsDrained(ctx) && !l.recordOfReturn().Ran() { // it was judged with its visitors
		return l.PutBack(ctx, pr) // only to read whether it is still out of service
	}

	result, err := l.Return(ctx, pr)
	compare := l.plan.Compare
	if compare.Judged != nil && (err == nil || result.Lost != nil) {
		if unsaved := compare.Judged(l.Target, result); unsaved != nil {
			pr.Log("its result cannot be stored: %v", unsaved)
		}
	}

	isCanary := l.stage < max(1, compare.Canaries)
	if err != nil && (isCanary || result.Lost == nil) {
		return actions.Halt(err)
	}
	return err
}

func (l *lane) undoReturn(ctx context.Context, pr actions.Progress) error {
	l.drainForUndo(ctx, pr)
	l.hasUndoneReturn = true
	return nil
}

// drainForUndo never fails, since no HAProxy may be in the way of a rollback.
func (l *lane) drainForUndo(ctx context.Context, pr actions.Progress) {
	if !l.undoInterrupts {
		return
	}

	if err := l.takeOutExcept(ctx, pr, nil, hurried); err != nil {
		pr.Log("not drained for the rollback: %v", err)
	}
}
