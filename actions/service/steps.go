package service

import (
	"context"
	"fmt"
	"time"

	"ringside/actions"
	"ringside/actions/remains"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// stopLimit is the timeout for a stop. It is generous because the engine honours the
// container's own grace period, which we do not know.
const stopLimit = 3 * time.Minute

// get returns a container, or nil if it does not exist.
func get(ctx context.Context, e *docker.Engine, t fleet.Target) (*docker.Container, error) {
	ref := t.ID
	if ref == "" {
		ref = t.Name
	}
	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()
	c, err := e.Get(ctx, ref)
	if docker.IsNotFound(err) {
		return nil, nil
	}
	return c, err
}

func runs(c *docker.Container) bool {
	return c != nil && (c.State == docker.Running || c.State == docker.Paused || c.State == docker.Restarting)
}

// Stop returns a step that drains a colour and then stops its container. Undo starts the
// container again.
func Stop(w World, e *docker.Engine, s fleet.Service, c fleet.Colour, t fleet.Target, name string) actions.Step {
	return actions.Step{
		Target: t, Key: StepStop, Name: name, Timeout: stopLimit + s.Drain,
		Done: func(ctx context.Context) (bool, error) {
			c, err := get(ctx, e, t)
			if err != nil || !runs(c) {
				return err == nil, err
			}
			return false, actions.Observed(string(c.State))
		},
		Do: func(ctx context.Context, pr actions.Progress) error {
			if err := Used(ctx, w, s, c); err != nil {
				return actions.NothingDone(err)
			}
			if err := Drain(ctx, pr, w.Proxies(s.Name), c, s.Drain); err != nil {
				return err
			}
			return e.Stop(ctx, t.ID, nil)
		},
		Undo: func(ctx context.Context, pr actions.Progress) error {
			err := e.Start(ctx, t.ID)
			if docker.IsNotFound(err) {
				pr.Log("already removed")
				return nil
			}
			return err
		},
		Undone: func(ctx context.Context) (bool, error) {
			c, err := get(ctx, e, t)
			return err == nil && (c == nil || runs(c)), err
		},
	}
}

// Remove returns a step that force-removes a container.
func Remove(e *docker.Engine, t fleet.Target, name string) actions.Step {
	return actions.Step{
		Target: t, Key: StepRemove, Name: name, Final: "the container is removed; its image stays", Removes: &actions.Removal{Container: t},
		Done: func(ctx context.Context) (bool, error) {
			c, err := get(ctx, e, t)
			if err != nil || c == nil {
				return err == nil, err
			}
			return false, actions.Observed(fmt.Sprintf("it is %s", c.State))
		},
		Do: func(ctx context.Context, pr actions.Progress) error {
			err := remains.Remove(ctx, pr, e, t.ID, true, false)
			if docker.IsNotFound(err) {
				return nil
			}
			return err
		},
	}
}
