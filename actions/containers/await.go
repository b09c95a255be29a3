package containers

import (
	"context"
	"errors"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/running/health"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// jobLimit is how long a plan waits for a dependency, which may be a migration.
const jobLimit = time.Hour

func (c condition) String() string {
	if c.When == docker.WhenCompleted {
		return c.Name + " has completed"
	}
	return c.Name + " is healthy"
}

func completed(c *docker.Container) bool {
	return c != nil && c.Meets(docker.WhenCompleted)
}

// await returns once all conditions are met, or one cannot be.
func await(ctx context.Context, e *docker.Engine, conditions ...condition) error {
	var starts []health.Start
	for _, c := range conditions {
		starts = append(starts, health.Start{Container: c.Name, IsJob: c.When == docker.WhenCompleted})
	}

	err := health.AwaitStarts(ctx, e, starts...)
	if failure, isJudged := errors.AsType[*health.StartError](err); isJudged && !failure.TimedOut {
		e.KeepLog(ctx, failure.Container.ID, failure.Container.Name)
		return advice.Errorf("%w; see %s", err, advice.Command("containers logs", failure.Container.Engine+"/"+failure.Container.Name))
	}
	return err
}

func awaitStep(e *docker.Engine, key string, t fleet.Target, conditions ...condition) actions.Step {
	var texts []string
	for _, c := range conditions {
		texts = append(texts, c.String())
	}

	met := false
	return actions.Step{Key: key, Target: t, Name: "wait until " + strings.Join(texts, " and "), Looks: true, Timeout: jobLimit,
		Done: func(context.Context) (bool, error) { return met, nil },
		Do: func(ctx context.Context, _ actions.Progress) error {
			err := await(ctx, e, conditions...)
			met = err == nil
			return actions.NothingDone(err)
		},
		Undo:   undoNothing,
		Undone: alwaysTrue,
	}
}

// awaitBeforeUndo makes the undo of a stop wait for the container's dependencies. The container
// ran before, so it is started even if they fail.
func awaitBeforeUndo(step *actions.Step, e *docker.Engine, conditions []condition) {
	start := step.Undo
	if start == nil || len(conditions) == 0 {
		return
	}

	step.Timeout += healthLimit
	step.Undo = func(ctx context.Context, pr actions.Progress) error {
		limited, cancel := context.WithTimeout(ctx, healthLimit)
		defer cancel()
		for _, c := range conditions {
			if c.When != docker.WhenHealthy { // a rollback repeats no job
				continue
			}
			if err := await(limited, e, c); err != nil {
				pr.Log("starting it anyway: %v", err)
			}
		}
		return start(ctx, pr)
	}
}

// decideAtOnce lets the first reading after a start decide the step, so that nothing waits for a
// container that has exited. A later exit is for the comparison to find.
func decideAtOnce(step *actions.Step, e *docker.Engine, s seen) {
	start, done := step.Do, step.Done
	var came, crashed bool

	step.Do = func(ctx context.Context, pr actions.Progress) error {
		if err := start(ctx, pr); err != nil {
			return err
		}
		now, err := e.Get(ctx, s.ID)
		if err != nil || !now.Started.After(s.Started) {
			return nil // Done keeps looking
		}

		pr.Detail("%s", describe(now))
		retries := s.Job && now.State == docker.Restarting
		crashed = now.State != docker.Running && now.ExitCode != 0 && !retries
		if came = !crashed; came {
			return nil
		}
		return advice.Errorf("it exited with code %d; see %s", now.ExitCode, advice.Command("containers logs", s.Target.String()))
	}
	step.Done = func(ctx context.Context) (bool, error) {
		if came || crashed {
			return came, nil
		}
		return done(ctx)
	}
	if step.Undo != nil {
		step.Undone = holdsFor(e, s.ID, func(c *docker.Container) bool { return !lives(c) })
	}
}

// holdsFor returns a check of a container. test gets nil if that is gone.
func holdsFor(e *docker.Engine, id string, test func(*docker.Container) bool) func(context.Context) (bool, error) {
	return func(ctx context.Context) (bool, error) {
		c, err := e.Get(ctx, id)
		switch {
		case docker.IsNotFound(err):
			c = nil
		case err != nil:
			return false, err
		}
		if test(c) {
			return true, nil
		}
		return false, actions.Observed(describe(c))
	}
}
