package containers

import (
	"context"
	"slices"

	"ringside/actions"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

func (a act) starts() bool { return a.verb == "start" || a.verb == "restart" }

// placeTargets gives the plan's targets their positions.
func (p *params) placeTargets(ctx context.Context, engines Engines, planned, chosen []*docker.Container) error {
	g, err := readGraph(ctx, engines, chosen)
	if err != nil {
		return err
	}

	positions := g.positions(planned, chosen)
	for i, c := range planned {
		p.Targets[i].position = positions[c]
	}
	p.Project = projectOf(planned)
	return nil
}

// stagedSteps returns the steps for one container. Dependents go down first and come up last, so the
// stages on the way down are negative until sortStages has run.
func (a act) stagedSteps(plan *actions.Plan, e *docker.Engine, s seen, p params) (steps []actions.Step) {
	add := func(stage int, step actions.Step) {
		step.Stage = stage
		steps = append(steps, step)
	}

	own := a.step(plan, e, s, p)
	switch a.verb {
	case "stop":
		awaitBeforeUndo(&own, e, s.Awaits)
		add(-s.Depth, own)
	case "kill", "pause", "remove":
		add(-s.Depth, own)
	case "unpause":
		add(s.Depth, own)
	case "start", "restart":
		if a.verb == "restart" && s.stopsFirst() {
			add(-s.Depth, stopForRestart(plan, e, s, p))
		}
		if s.Awaits != nil {
			add(s.Depth, awaitStep(e, "await", s.Target, s.Awaits...))
		}
		add(s.Depth, own)
		if exit := (condition{s.Name, docker.WhenCompleted}); s.Job && !p.awaits(s.Scope, exit) {
			add(s.Depth+1, awaitStep(e, "complete", s.Target, exit))
		}
	default:
		add(0, own)
	}
	return steps
}

func (p params) awaits(engine string, c condition) bool {
	return slices.ContainsFunc(p.Targets, func(s seen) bool { return s.Scope == engine && slices.Contains(s.Awaits, c) })
}

// stopsFirst reports whether a restart keeps the container stopped while its dependencies restart.
func (s seen) stopsFirst() bool { return s.Depth > 0 && s.State == docker.Running && !s.Fleeting }

func stopForRestart(plan *actions.Plan, e *docker.Engine, s seen, p params) actions.Step {
	x := &stopper{e: e, id: s.ID, started: s.Started, timeout: p.Timeout, grace: s.Grace, plan: plan, key: "stop"}
	step := actions.Step{Key: x.key, Target: s.Target, Name: "stop " + s.Target.String(), Timeout: stopLimit(p, s.Grace),
		Do: x.stop, Undo: x.undo, Undone: x.undone, UndoRequires: []actions.Precondition{noTwinRuns(e, s.ID)},
		Effects:     []actions.Effect{{Verb: actions.TakesDown, Target: s.Target, Manner: actions.ByRestart}},
		UndoEffects: actions.Starts.On(s.Target),
	}
	step.Done = holdsFor(e, s.ID, func(c *docker.Container) bool {
		cameBack := c != nil && c.Started.After(s.Started) && hasSucceeded(plan, x.key, s.Target)
		return !lives(c) || cameBack
	})
	awaitBeforeUndo(&step, e, s.Awaits)
	return step
}

// hasSucceeded reports whether an earlier execution has finished a step, and not undone it.
func hasSucceeded(plan *actions.Plan, key string, t fleet.Target) bool {
	return slices.ContainsFunc(plan.Recorded, func(r actions.StepRecord) bool {
		return r.Key == key && r.Target.ID == t.ID && r.Status == actions.Succeeded
	})
}

// sortStages puts steps in the order of their stages, and numbers those from 0.
func sortStages(steps []actions.Step) {
	slices.SortStableFunc(steps, func(a, b actions.Step) int { return a.Stage - b.Stage })
	for i := range slices.Backward(steps) {
		steps[i].Stage -= steps[0].Stage
	}
}
