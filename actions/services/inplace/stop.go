package inplace

import (
	"context"
	"errors"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/workers"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/ssh"
)

// findReplaced returns the containers of some releases, but for the databases that the first keeps. A part that is
// in none, such as one of a profile that was started by hand, is left alone.
func findReplaced(now state, to *record.Layout, others ...*record.Layout) []*docker.Container {
	stopping := slices.Clone(now.colours)
	for _, c := range now.members {
		isOurs := c.Labels[labelPart] != "" || slices.ContainsFunc(append(others, to), func(l *record.Layout) bool { return l.Member(c.Service).Name != "" })
		if isOurs && !now.keepsRunning(to.Member(c.Service)) {
			stopping = append(stopping, c)
		}
	}
	return stopping
}

// stopFor ends any Compose that is still at work, and stops what is in the way of a release: databases last.
func (srv server) stopFor(ctx context.Context, to *record.Layout, others ...*record.Layout) error {
	now, err := srv.read(ctx)
	if err == nil && now.Change.Job != "" {
		if err = (ssh.Job{Host: srv.shell, ID: now.Change.Job}).Stop(ctx); err == nil {
			now, err = srv.read(ctx)
		}
	}
	if err != nil {
		return err
	}

	var clients, databases []*docker.Container
	for _, c := range findReplaced(now, to, others...) {
		if !services.IsActive(c) {
			continue
		}
		if slices.ContainsFunc(append(others, to), func(l *record.Layout) bool { return l.Member(c.Service).Database }) {
			databases = append(databases, c)
		} else {
			clients = append(clients, c)
		}
	}
	return errors.Join(srv.unpauseAll(ctx, now), srv.stopContainers(ctx, clients), srv.stopContainers(ctx, databases))
}

// stopContainers also suspends "restart: always", by which a restart of the engine would bring a container back.
func (srv server) stopContainers(ctx context.Context, containers []*docker.Container) error {
	errs := make([]error, len(containers))
	safe.Each("stop a part of "+srv.service.Name, containers, safe.AllAtOnce, func(i int, c *docker.Container) {
		errs[i] = workers.Halt(ctx, srv.engine, c.ID)
	})
	return errors.Join(errs...)
}

// whilePaused fails if a pause has ended before do.
func (k *dataKeeper) whilePaused(ctx context.Context, pr actions.Progress, users []*docker.Container, do func() error) (err error) {
	var ids []string
	for _, c := range users {
		ids = append(ids, c.ID)
	}
	if ids == nil {
		return do()
	}

	watchdog, err := k.engine.StartWatchdog(ctx, docker.EndPause, ids...)
	if err != nil {
		pr.Log("if this run is killed now, its databases stay paused: %v", err)
	}
	defer func() {
		var stillPaused error
		for _, id := range ids {
			stillPaused = errors.Join(stillPaused, k.unpauseContainer(ctx, id))
		}
		watchdog.Release(stillPaused)
		err = errors.Join(err, stillPaused)
	}()

	for _, id := range ids {
		if err := k.engine.Pause(ctx, id); err != nil {
			return err
		}
	}
	if err := do(); err != nil {
		return err
	}
	return k.engine.CheckPaused(ctx, ids...)
}

// unpauseContainer unpauses a container, also in a cancelled run. A busy engine can take a minute, and an earlier request may win.
func (srv server) unpauseContainer(ctx context.Context, id string) error {
	const limit = 3 * time.Minute
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer cancel()

	err := srv.engine.Unpause(ctx, id)
	if err != nil {
		if c, unread := srv.engine.Get(ctx, id); unread == nil && c.State != docker.Paused {
			return nil
		}
	}
	return err
}

// unpauseAll ends what a run that was killed while saving has left.
func (srv server) unpauseAll(ctx context.Context, now state) (err error) {
	for _, c := range now.members {
		if c.State == docker.Paused {
			err = errors.Join(err, srv.unpauseContainer(ctx, c.ID))
		}
	}
	return err
}
