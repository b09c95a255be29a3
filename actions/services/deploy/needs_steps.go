package deploy

import (
	"context"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/base/retry"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// needStep returns the step that starts a long-lived part. It never replaces a container, and
// a rollback leaves the part running.
func (d *deployment) needStep(s fleet.Service, p params, n dependency) (actions.Step, error) {
	e, ok := d.Engine(n.Engine)
	if !ok {
		return actions.Step{}, fmt.Errorf("engine %s is not in the fleet any more", n.Engine)
	}

	hasFailed := false // a container in a crash loop runs for moments
	return services.Stays(actions.Step{Target: services.ContainerTarget(s, n.Engine, "", n.Project+"-"+n.Service), Key: services.StepNeed,
		Name: fmt.Sprintf("start %s on %s", n, n.Engine), Timeout: pullLimit,
		Done: func(ctx context.Context) (bool, error) {
			list, err := n.listContainers(ctx, e)
			return !hasFailed && slices.ContainsFunc(list, n.isMetBy), err
		},
		Do: func(ctx context.Context, pr actions.Progress) error {
			list, err := n.listContainers(ctx, e)
			hasNeverRun := len(list) == 0 || list[0].State == docker.Created
			if err == nil && n.Sum != "" && hasNeverRun {
				if err = n.create(ctx, pr, e, n.query(s, e, p.Colour, p.Release.Version), p.Run, len(list) > 0); err == nil {
					list, err = n.listContainers(ctx, e)
				}
			}
			if err != nil {
				return err
			}
			if len(list) == 0 {
				return actions.NothingDone(fmt.Errorf("%s has no container any more; make a new plan", n))
			}
			if err := checkOnlyServer(ctx, e, list[0]); err != nil {
				return err
			}
			if err := e.Start(ctx, list[0].ID); err != nil {
				return err
			}
			if n.Condition == isCompleted {
				return n.awaitExit(ctx, e, list[0].ID)
			}
			if err := awaitFirstStart(ctx, e, list[0].Name, s.Gate.Within); err != nil {
				c, _ := e.Get(ctx, list[0].ID)
				hasFailed = c != nil && c.Restarts > 0
				return err
			}
			if c, err := e.Get(ctx, list[0].ID); err != nil || n.isMetBy(c) {
				return err
			}
			return fmt.Errorf("%s has no health check, which the Compose file's condition needs", n)
		}}), nil
}

// awaitExit waits for a part that prepares something and ends.
func (n dependency) awaitExit(ctx context.Context, e *docker.Engine, id string) error {
	for {
		c, err := e.Get(ctx, id)
		switch {
		case err != nil || n.isMetBy(c):
			return err
		case c.State == docker.Exited:
			return advice.Errorf("%s exited with code %d; see %s", n, c.ExitCode, advice.Command("containers logs", n.Engine+"/"+c.Name))
		}
		if err := retry.Sleep(ctx, jobPace); err != nil {
			return err
		}
	}
}

// define returns the part's container as it was planned.
func (n dependency) define(ctx context.Context, e *docker.Engine, w composeQuery, run string) (compose.Container, error) {
	in, err := w.readUnchanged(ctx, run, n.Sum)
	if err != nil {
		return in, err
	}

	in.Spec = in.Clone()
	if n.MovedTo != "" {
		in.Remount(n.MovedAt, n.MovedTo)
	}
	in.LimitLog(w.service.LogLimit)
	if w.service.FromCompose {
		definition, _ := n.fingerprint(ctx, w.service, e, run) // Unapplied reports an empty one
		in.SetLabel(labelDefinition, definition)
		in.SetLabel(labelFiles, in.SumFiles())
	}
	return in, nil
}

// provideImageAndNetworks gets the image and the networks that a part needs.
func provideImageAndNetworks(ctx context.Context, pr actions.Progress, e *docker.Engine, in compose.Container) (err error) {
	builder := services.NewBuilder(ctx, e, pr)
	defer services.NoteUnpulled(pr, builder)

	if in.Build != nil {
		err = builder.Build(ctx, in.Image, *in.Build, in.Image)
	} else if _, err = e.ImageOf(ctx, in.Image); docker.IsNotFound(err) {
		_, err = e.PullWithinRoom(ctx, in.Image, in.Platform, docker.Summed(pr.Amount))
		if err != nil && in.FallbackBuild != nil {
			pr.Log("%v", err)
			err = builder.Build(ctx, in.Image, *in.FallbackBuild, in.Image)
		}
	}

	if err == nil {
		_, err = e.MakeNetworks(ctx, in.Spec)
	}
	return err
}

// create makes the part's container ready to start. exists is set if an earlier attempt created it.
func (n dependency) create(ctx context.Context, pr actions.Progress, e *docker.Engine, w composeQuery, run string, exists bool) error {
	in, err := n.define(ctx, e, w, run)
	if err != nil {
		return actions.NothingDone(err)
	}

	if !exists {
		if err := provideImageAndNetworks(ctx, pr, e, in); err != nil {
			return err
		}
		if _, _, err := e.Create(ctx, in.Called, in.Spec); err != nil {
			return err
		}
	}

	c, err := e.Get(ctx, in.Called)
	if err == nil {
		err = e.Attach(ctx, c, in.Spec)
	}
	if err == nil {
		err = services.PrepareRelatives(ctx, e, c.ID, in)
	}
	if err == nil && in.Files != nil {
		err = e.Put(ctx, c.ID, in.Files)
	}
	return err
}
