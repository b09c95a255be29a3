package workers

import (
	"context"
	"time"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/base/retry"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// changePolicy sets a restart policy. Docker 20.10 refuses that in the moment in which the container exits.
func changePolicy(ctx context.Context, e *docker.Engine, id, policy string) (err error) {
	for range 5 {
		err = e.SetPolicy(ctx, id, policy)
		if !docker.IsExiting(err) || !retry.Rest(ctx, 200*time.Millisecond, nil) {
			break
		}
	}
	return err
}

// Halt stops a container for good, within its own grace period.
func Halt(ctx context.Context, e *docker.Engine, id string) error {
	limited, cancel := context.WithTimeout(ctx, roleLimit)
	defer cancel()

	err := changePolicy(limited, e, id, docker.NoRestart)
	var c *docker.Container
	if err == nil {
		c, err = e.Get(limited, id)
	}
	if err == nil {
		err = stopWithin(ctx, e, c)
	}
	if docker.IsNotFound(err) {
		return nil
	}
	return err
}

// stopWithin waits for a stop no longer than the container can take. The answer may be lost while the
// engine answers other requests.
func stopWithin(ctx context.Context, e *docker.Engine, c *docker.Container) error {
	limit := services.GraceLimit
	if c.Grace >= 0 {
		limit = max(c.Grace, time.Minute) + roleLimit // the engine's default can be configured
	}

	waiting, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err := e.Stop(waiting, c.ID, nil)
	if err == nil || waiting.Err() == nil {
		return err
	}

	looking, cancel := context.WithTimeout(ctx, roleLimit)
	defer cancel()
	if now, unread := e.Get(looking, c.ID); unread == nil && !services.IsActive(now) {
		return nil
	}
	return err
}

// StopRole returns a step that stops a worker or singleton of the idle colour. A rollback leaves
// it stopped, since only a swap may start one.
func StopRole(e *docker.Engine, t fleet.Target) actions.Step {
	return services.Stays(actions.Step{Target: t, Key: services.StepStop, Name: "stop " + t.String(), Timeout: services.GraceLimit,
		Done: func(ctx context.Context) (bool, error) {
			c, err := services.FindContainer(ctx, e, t)
			return err == nil && !services.IsActive(c), err
		},
		Do: func(ctx context.Context, _ actions.Progress) error { return Halt(ctx, e, t.ID) }})
}
