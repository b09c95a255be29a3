package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/actions/services/backup"
	"ringside/actions/services/swap"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// addRoles adds the steps for roles and hooks to a plan that has those of the web role. It
// returns the stage that follows them all.
func (d *deployment) addRoles(env *actions.Env, s fleet.Service, p params, plan *actions.Plan) (next int, err error) {
	var making, jobs, needs []actions.Step
	for _, pl := range p.Roles {
		e, ok := d.Engine(pl.Engine)
		if !ok {
			return 0, fmt.Errorf("engine %s is not in the fleet any more", pl.Engine)
		}
		o := on{Engine: e, deployment: d, env: env, s: s, p: p, place: pl}
		steps := o.making()
		if steps[0].UndoRequires = append(steps[0].UndoRequires, actions.Precondition{Text: "it is not working", Holds: o.resting}); pl.Role.Kind == fleet.Job {
			steps[0] = o.createJob()
		}
		if !pl.OwnImage && !slices.ContainsFunc(p.Places, func(web place) bool { return web.Engine == pl.Engine && web.Platform == pl.Platform }) {
			steps = slices.Insert(steps, 0, o.pull())
		}
		for i := range steps {
			steps[i].Target = o.target()
		}
		if pl.Role.Kind == fleet.Job {
			jobs = append(append(jobs, steps...), o.job())
		} else {
			making = append(making, steps...)
		}
	}
	for _, n := range p.Needs {
		st, err := d.needStep(s, p, n)
		if err != nil {
			return 0, err
		}
		needs = append(needs, st)
	}
	hook := func(h fleet.Hook) []actions.Step {
		if !slices.Contains(p.Hooks, h) {
			return nil
		}
		return []actions.Step{services.Event{Hook: h, Run: p.Run, By: p.Release.By, From: p.Colour.Other(), To: p.Colour, Was: p.Was, Will: p.Release}.Step(s)}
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
	next += insert(plan, next, hook(fleet.AfterDeploy))
	next += insert(plan, stageStart, between)
	return next + insert(plan, stageSync, hook(fleet.BeforeDeploy)), nil
}

// insert puts steps before a stage of the plan, one after the other, and returns the number of
// stages that it added.
func insert(plan *actions.Plan, stage int, steps []actions.Step) int {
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

// resting fails if the container runs.
func (o on) resting(ctx context.Context) error {
	c, err := o.mine(ctx)
	if c != nil && c.State != docker.Created && c.State != docker.Exited && c.State != docker.Dead {
		return advice.Errorf("it is %s; first run: %s", c.State, advice.Action("service.rollback", o.s.Target()))
	}
	return err
}

func jobKey(r fleet.Role) string { return services.StepJob + "/" + r.Name }

// createJob is like create. The container is the proof that its job has run, so once the run
// has reached the job, the container is neither created again nor removed.
func (o on) createJob() actions.Step {
	st := o.create()
	st.Key = services.StepCreateJob
	if o.place.OwnImage {
		st.Timeout = pullLimit
	}
	create := st.Do
	st.Do = func(ctx context.Context, pr actions.Progress) error {
		run, err := o.env.Ledger.Run(ctx, o.p.Run)
		if err == nil && slices.ContainsFunc(run.Steps, func(s actions.StepRecord) bool {
			return s.Key == jobKey(o.place.Role) && s.Target.Key() == o.target().Key() && !s.Started.IsZero()
		}) {
			err = o.unknown()
		}
		if err != nil {
			return actions.NothingDone(err)
		}
		return create(ctx, pr)
	}
	st.Undone = func(ctx context.Context) (bool, error) {
		c, err := o.mine(ctx)
		return err == nil && (c == nil || c.State != docker.Created), err
	}
	st.UndoRequires = []actions.Precondition{{Text: "it is not working", Holds: o.resting}}
	return st
}

// unknown returns the error for a job whose container is gone.
func (o on) unknown() error {
	return actions.Stale(errors.New("not run again: it may have run already, but its container is gone. Check whether it did its work, then deploy again. If the work is done, add --skip-jobs"))
}

// Limits of a job's step.
const (
	jobPace   = 200 * time.Millisecond
	jobSilent = time.Minute // how long its engine may not answer
	jobLines  = 100
)

// job starts a job's container, unless it has been started before, and waits for it to exit.
// The engine runs it, so it outlives Ringside.
func (o on) job() actions.Step {
	limit := cmp.Or(o.place.Role.Timeout, time.Hour)
	st := actions.Step{Target: o.target(), Key: jobKey(o.place.Role), Detached: true, Timeout: limit + time.Minute,
		Name:     fmt.Sprintf("run the job %s on %s", o.place.Role.Name, o.place.Engine),
		Effects:  actions.Uses.InManner(actions.ToMigrate, o.p.Stores...),
		Requires: []actions.Precondition{{Text: "no other release's job is running", Holds: o.onlyJob}},
		Done:     func(context.Context) (bool, error) { return false, nil },
		Do: func(ctx context.Context, pr actions.Progress) error {
			waiting, cancel := context.WithTimeout(ctx, limit)
			defer cancel()
			c, err := o.follow(waiting)
			if c != nil {
				o.output(ctx, pr)
			}
			switch {
			case err != nil && waiting.Err() != nil && ctx.Err() == nil:
				return fmt.Errorf("it has not finished after %s, and was not stopped; resume the run to keep waiting", human.Span(limit))
			case err != nil:
				return err
			case c.State != docker.Exited || c.ExitCode != 0:
				pr.Note(actions.Notes{actions.NoteExitCode: {strconv.Itoa(c.ExitCode)}})
				o.KeepLog(ctx, o.name(), "the job "+o.place.Role.Name)
				return actions.Stale(fmt.Errorf("it exited with code %d, so the release was not started. Fix the cause and deploy again: resuming does not repeat the job", c.ExitCode))
			}
			return nil
		}}
	left := false // used by a single lane, so no race
	st.Undone = func(context.Context) (bool, error) { return left, nil }
	st.Undo = func(_ context.Context, pr actions.Progress) error {
		pr.Log("a rollback does not stop or undo a job: its changes stay")
		left = true
		return nil
	}
	return st
}

// onlyJob fails if the job has yet to start, and runs for another release. A run may be resumed
// long after it was planned.
func (o on) onlyJob(ctx context.Context) error {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()
	list, err := o.Labelled(ctx, fleet.LabelService+"="+o.s.Name, fleet.LabelRole+"="+o.place.Role.Name)
	if slices.ContainsFunc(list, func(c *docker.Container) bool { return c.Name == o.name() && c.State == docker.Created }) {
		for _, r := range deployed.RolesOf(o.s.Name, list) {
			if r.Active() {
				return fmt.Errorf("%s is %s", r.Name, r.State)
			}
		}
	}
	return err
}

// follow starts the job if it has never run, and returns its container once it has ended.
func (o on) follow(ctx context.Context) (last *docker.Container, err error) {
	pause, heard, asked := retry.Backoff{Min: jobPace / 4, Max: 5 * jobPace}, time.Now(), false
	for {
		limited, cancel := bound.Silence(ctx, askLimit)
		c, err := o.mine(limited)
		fresh := err == nil && c != nil && c.State == docker.Created
		if fresh && !asked { // never twice: a request without an answer may still arrive
			asked, err = true, o.Start(limited, c.ID)
		} else if fresh {
			err = errors.New("it has not started")
		}
		cancel()
		switch {
		case err != nil && fresh:
			return nil, err
		case err != nil && time.Since(heard) > jobSilent:
			return nil, fmt.Errorf("the job may still be running; resume the run to follow it: %w", err)
		case err != nil:
		case c == nil:
			return nil, o.unknown()
		case c.State == docker.Exited || c.State == docker.Dead:
			return c, nil
		default:
			last, heard = c, time.Now()
		}
		if !pause.Wait(ctx) {
			return last, fmt.Errorf("the job may still be running; resume the run to follow it: %w", ctx.Err())
		}
	}
}

// output keeps the end of the job's log with the run.
func (o on) output(ctx context.Context, pr actions.Progress) {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()
	lines, err := o.LastLog(ctx, o.name(), jobLines, 64<<10)
	for _, l := range lines {
		actions.LogToolOutput(pr, l.Text)
	}
	if err != nil {
		pr.Log("cannot read its output: %v", err)
	}
}
