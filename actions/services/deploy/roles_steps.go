package deploy

import (
	"context"
	"slices"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/backup"
	"ringside/actions/services/swap"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// addRoles adds the steps for roles and hooks to a plan that has those of the web role. It
// returns the stage that follows them all.
func (d *deployment) addRoles(env *actions.Env, s fleet.Service, p params, plan *actions.Plan) (next int, err error) {
	var making, jobs, needs []actions.Step
	for _, pl := range p.Roles {
		e, err := services.FindEngine(d.World, pl.Engine)
		if err != nil {
			return 0, err
		}
		o := newContainer{Engine: e, deployment: d, env: env, service: s, params: p, place: pl}
		if pl.Role.Kind == fleet.Job {
			jobs = append(jobs, o.createRoleSteps()...)
			jobs = append(jobs, jobContainer{o}.runStep())
		} else {
			making = append(making, o.createRoleSteps()...)
		}
	}

	for _, n := range p.Needs {
		st, err := d.needStep(s, p, n)
		if err != nil {
			return 0, err
		}
		needs = append(needs, st)
	}

	if p.Backup != "" {
		jobs = slices.Insert(jobs, 0, backup.Step(env, d.World, s, p.Backup, p.Expired))
	}
	if p.Carries {
		making = append(making, swap.CarryStep(d.World, s, services.StepCarry, p.Was.Run, p.Run))
	}
	if p.Assets != nil {
		making = append(making, d.assetsStep(s, p))
	}

	// Without a web role, the workers are all that a swap needs, so they come after the jobs.
	between := slices.Concat(needs, making, jobs)
	if p.Headless {
		between = slices.Concat(needs, jobs, making)
	}

	next = stageGate + 1
	next += insertStages(plan, next, p.hookSteps(s, fleet.AfterDeploy))
	next += insertStages(plan, stageStart, between)
	return next + insertStages(plan, stageSync, p.hookSteps(s, fleet.BeforeDeploy)), nil
}

// createRoleSteps make the container of a job, a worker or a singleton ready to start.
func (o newContainer) createRoleSteps() []actions.Step {
	steps := o.createSteps()
	if o.place.Role.Kind == fleet.Job {
		steps[0] = jobContainer{o}.createOnceStep()
	} else {
		steps[0].UndoRequires = append(steps[0].UndoRequires, actions.Precondition{Text: "it is not working", Holds: o.checkStopped})
	}

	pullsSameImage := func(web place) bool { return web.Engine == o.place.Engine && web.Platform == o.place.Platform }
	if !o.place.OwnImage && !slices.ContainsFunc(o.params.Places, pullsSameImage) {
		steps = slices.Insert(steps, 0, o.pullStep())
	}
	return o.inLane(steps)
}

// hookSteps returns the step that runs a hook, or none if the deploy lacks that hook.
func (p params) hookSteps(s fleet.Service, hook fleet.Hook) []actions.Step {
	if !slices.Contains(p.Hooks, hook) {
		return nil
	}
	event := services.Event{Hook: hook, Run: p.Run, By: p.Release.By, From: p.Colour.Other(), To: p.Colour, Was: p.Was, Will: p.Release}
	return []actions.Step{event.Step(s)}
}

// insertStages puts steps before a stage of the plan, one after the other, and returns the number of
// stages that it added.
func insertStages(plan *actions.Plan, stage int, steps []actions.Step) int {
	if len(steps) == 0 {
		return 0
	}
	for i := range plan.Steps {
		if plan.Steps[i].Stage >= stage {
			plan.Steps[i].Stage += len(steps)
		}
	}

	for i, st := range steps {
		st.Stage = stage + i
		plan.Steps = append(plan.Steps, st)
	}
	slices.SortStableFunc(plan.Steps, func(a, b actions.Step) int { return a.Stage - b.Stage })
	return len(steps)
}

// checkStopped fails if the container runs.
func (o newContainer) checkStopped(ctx context.Context) error {
	c, err := o.find(ctx)
	if c != nil && !isStopped(c) && c.State != docker.Dead {
		return advice.Errorf("it is %s; first run: %s", c.State, advice.Action("service.rollback", o.service.Target()))
	}
	return err
}
