package containers

import (
	"context"
	"slices"

	"ringside/actions"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
)

func (a act) starts() bool { return a.verb == "start" || a.verb == "restart" }

// findIdleMembers returns the stopped containers that the restart of a whole, running project leaves
// alone: all but the jobs that the others wait for.
func (a act) findIdleMembers(ctx context.Context, env *actions.Env, engines Engines, readings []reading) (map[*docker.Container]bool, error) {
	projects := map[[2]string][]*docker.Container{}
	for _, r := range readings {
		if a.verb == "restart" && r.err == nil && r.c.IsProjectMember() {
			key := [2]string{r.c.Engine, r.c.Project}
			projects[key] = append(projects[key], r.c)
		}
	}

	idle := map[*docker.Container]bool{}
	for _, members := range projects {
		starting := withAwaitedJobs(members)
		if len(starting) == 0 || len(starting) == len(members) {
			continue
		}
		e, _ := engines.Engine(members[0].Engine)
		all, err := pictureOf(ctx, env, e)
		if err != nil {
			return nil, err
		}

		whole := all.Where(func(c *docker.Container) bool { return c.Project == members[0].Project && c.IsProjectMember() })
		for _, c := range members {
			idle[c] = len(members) >= len(whole) && !slices.Contains(starting, c)
		}
	}
	return idle, nil
}

// withAwaitedJobs returns the members that run, and the jobs that those wait for.
func withAwaitedJobs(members []*docker.Container) []*docker.Container {
	starting := sharing.Picture{Containers: members}.Where(lives)
	for i := 0; i < len(starting); i++ {
		for _, job := range members {
			if when, _ := sharing.Dependency(starting[i], job); when == docker.WhenCompleted && !slices.Contains(starting, job) {
				starting = append(starting, job)
			}
		}
	}
	return starting
}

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
	if p.takesTurns() {
		return a.stepsInTurn(plan, e, s, p)
	}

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
	case "limits":
		add(0, own)
		if p.startsAfter(s.State) {
			start := acts[slices.IndexFunc(acts, func(a act) bool { return a.verb == "start" })].step(plan, e, s, p)
			start.Key = "start"
			add(1, start)
		}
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
