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
func (all Servers) AddSteps(env *actions.Env, p *actions.Plan) {
	if len(all) == 0 {
		return
	}

	waves := map[int][]Server{}
	for _, s := range p.Steps {
		waves[s.Stage] = append(waves[s.Stage], inWave(all[s.Target.Name], s.Stage)...)
	}

	var steps []actions.Step
	for rest := p.Steps; len(rest) > 0; {
		first := rest[0]
		length := slices.IndexFunc(rest, func(s actions.Step) bool { return s.Target != first.Target || s.Stage != first.Stage })
		if length < 0 {
			length = len(rest)
		}
		work := rest[:length]
		rest = rest[length:]

		host := Host{Env: env, Target: first.Target, Servers: inWave(all[first.Target.Name], first.Stage)}
		if len(host.Servers) == 0 {
			steps = append(steps, work...)
			continue
		}
		if !slices.ContainsFunc(work, takesHostDown) {
			host.wave = waves[first.Stage]
		}

		l := &lane{Host: host, plan: p, stage: first.Stage}
		l.undoInterrupts = slices.ContainsFunc(work, func(s actions.Step) bool { return s.Undo != nil && !s.Looks })
		steps = slices.Concat(steps, []actions.Step{l.drainStep()}, work, []actions.Step{l.returnStep()})
	}
	p.Steps = steps
}

// lane is the two steps around the work on one host.
type lane struct {
	Host
	plan           *actions.Plan
	stage          int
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
		Timeout:     3 * time.Minute,
		Expects:     actions.Expectation{Unjudged: true},
		Effects:     actions.Drains.InManner(actions.FromPools, l.Target),
		UndoEffects: actions.PutsBack.InManner(actions.FromPools, l.Target),
		Done:        func(context.Context) (bool, error) { return l.hasDrained || l.recordOfReturn().Ran(), nil },
		Do:          l.doDrain,
		Undone:      func(context.Context) (bool, error) { return l.hasUndoneDrain, nil },
		Undo:        l.undoDrain,
	}
}

func (l *lane) doDrain(ctx context.Context, pr actions.Progress) error {
	err := l.TakeOut(ctx, pr)
	l.hasDrained = err == nil
	switch {
	case err == nil:
		return nil
	case !l.IsDrained(ctx):
		err = actions.NothingDone(err)
	}
	return actions.Halt(err) // the next host has the same HAProxy
}

func (l *lane) undoDrain(ctx context.Context, pr actions.Progress) error {
	if err := l.PutBack(ctx, pr); err != nil {
		return actions.Alone(err)
	}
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
		IfUnreached: l.Abandon,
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

// undoReturn never fails, since no HAProxy may be in the way of a rollback.
func (l *lane) undoReturn(ctx context.Context, pr actions.Progress) error {
	if err := l.takeOutExcept(ctx, pr, nil); err != nil {
		pr.Log("not drained for the rollback: %v", err)
	}
	l.hasUndoneReturn = true
	return nil
}
