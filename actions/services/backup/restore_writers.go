package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// writerLimit is the timeout for one container, whose own grace period applies.
const writerLimit = 10 * time.Minute

// eachWriter calls do for the writers that still exist, all at once.
func (r *restorer) eachWriter(ctx context.Context, do func(context.Context, *docker.Engine, *docker.Container) error) error {
	ctx, cancel := context.WithTimeout(ctx, writerLimit)
	defer cancel()

	errs := make([]error, len(r.Writers))
	safe.Each("a writer of "+r.Service, r.Writers, safe.AllAtOnce, func(i int, t fleet.Target) {
		e, err := services.FindEngine(r.world, t.Scope)
		var c *docker.Container
		if err == nil {
			c, err = services.FindContainer(ctx, e, t)
		}
		if errs[i] = err; c != nil {
			errs[i] = do(ctx, e, c)
		}
	})
	return cmp.Or(errs...)
}

// With the first policy, an engine that restarts would start a stopped writer on half-restored data.
const (
	restartAlways        = "always"
	restartUnlessStopped = "unless-stopped"
)

func (r *restorer) stopWriters(ctx context.Context, _ actions.Progress) error {
	return r.eachWriter(ctx, func(ctx context.Context, e *docker.Engine, c *docker.Container) error {
		if c.Policy == restartAlways && slices.Contains(r.Always, c.ID) {
			if err := e.SetPolicy(ctx, c.ID, restartUnlessStopped); err != nil {
				return err
			}
		}
		return e.Stop(ctx, c.ID, nil)
	})
}

func (r *restorer) startWriters(ctx context.Context, _ actions.Progress) error {
	if r.isIncomplete() {
		return fmt.Errorf("they stay stopped: %w", errIncomplete)
	}
	return r.eachWriter(ctx, func(ctx context.Context, e *docker.Engine, c *docker.Container) error {
		var unset error
		if slices.Contains(r.Always, c.ID) {
			unset = e.SetPolicy(ctx, c.ID, restartAlways)
		}
		return errors.Join(unset, e.Start(ctx, c.ID))
	})
}

func (r *restorer) areAll(ctx context.Context, wanted func(*docker.Container) bool) (bool, error) {
	err := r.eachWriter(ctx, func(_ context.Context, _ *docker.Engine, c *docker.Container) error {
		if !wanted(c) {
			return actions.Observed(fmt.Sprintf("%s is %s", c.Name, c.State))
		}
		return nil
	})
	return err == nil, err
}

func (r *restorer) areRunning(ctx context.Context) (bool, error) {
	return r.areAll(ctx, services.IsActive)
}

// saveLaterWrites keeps what was written while the run was interrupted, before a resume or a rollback
// overwrites it. Half-loaded data may be impossible to save, which is in the way only if a writer has run.
func (r *restorer) saveLaterWrites(ctx context.Context, pr actions.Progress) error {
	if !r.plan.Continues() || r.isPresentSaved || r.Safety == "" {
		return nil
	}
	earlier, err := openFolder(r.Safety)
	if err != nil && !r.plan.Undo { // a resume does not need it
		return nil
	}
	if err != nil {
		return err
	}

	stayedStopped, _ := r.areAll(ctx, func(c *docker.Container) bool { return !services.IsActive(c) && c.Started.Before(earlier.Began) })
	if stayedStopped && !r.plan.Undo {
		return nil
	}
	if err := r.stopWriters(ctx, pr); err != nil {
		return err
	}

	err = r.saveBeforeOverwriting(ctx, pr)
	if err != nil && stayedStopped {
		pr.Log("the half-restored data was not saved: %v", errors.Unwrap(err))
		r.isPresentSaved = true
		return nil
	}
	return err
}

func (r *restorer) saveBeforeOverwriting(ctx context.Context, pr actions.Progress) error {
	ending, wanted := "-before-resume", r.Dir
	if r.plan.Undo {
		ending, wanted = "-before-rollback", r.Safety
	}

	dir, err := NewDir(r.service, r.Run, r.env.Now())
	if err == nil {
		err = r.savePresent(ctx, pr, dir+ending)
	}
	if err != nil {
		return fmt.Errorf("cannot save the present data; to go on all the same, restore %s with --without-saving: %w", wanted, err)
	}

	pr.Log("what was written since the restore is in %s", dir+ending)
	return nil
}
