package inplace

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/retry"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// isGoingBack reports whether the change is a rollback, or is being undone.
func (now state) isGoingBack() bool { return now.Change.Back || now.Change.Phase == record.Returning }

// findOwnContainers returns a member's containers if they are still those of a release, on the current data.
func (srv server) findOwnContainers(now state, release string, m record.Member) []*docker.Container {
	hasMoved := func(s docker.Storage) bool { return now.SourceNow(srv.service.Engines[0], s.Source()) != s.Source() }

	return slices.DeleteFunc(now.containersOf(m.Name), func(c *docker.Container) bool {
		switch {
		case slices.ContainsFunc(c.Storage, hasMoved): // it would run on the data from before an upgrade
			return true
		case c.Labels[labelPart] == "": // "docker compose up" has made it, so it can only be of the adopted release
			return m.Sum != "" || imageIDOf(m) != services.Short(c.ImageID)
		case m.Name == srv.service.Compose.Service && c.Labels[fleet.LabelRun] != release:
			return true
		}
		return c.Labels[labelPart] != identityOf(m)
	})
}

// canStartWithoutCompose reports whether each lasting part of a release still has its container, and the data is whole.
func (srv server) canStartWithoutCompose(now state, release string) bool {
	isGone := func(m record.Member) bool {
		return !m.Job && !m.Frozen && len(srv.findOwnContainers(now, release, m)) == 0
	}
	members := now.membersOf(release)
	return members != nil && now.HalfRestoredBy() == "" && !slices.ContainsFunc(members, isGone)
}

// startWithoutCompose starts the existing containers of some members, on a way back on which Compose has failed.
func (l launch) startWithoutCompose(ctx context.Context, pr actions.Progress, release *storedRelease, names []string, failure error) error {
	now, err := l.read(ctx)
	if err != nil || !now.isGoingBack() || !l.canStartWithoutCompose(now, l.release) {
		return failure
	}

	pr.Log("warning: Ringside starts the existing containers itself, since Compose has failed: %v", failure)
	if release.Layout.Emptied != nil {
		pr.Log("warning: its disposable volumes may be empty until the next deploy")
	}
	for _, name := range names {
		m := release.Layout.Member(name)
		for _, c := range l.findOwnContainers(now, l.release, m) {
			// With its policy, a part that crashes until its database is up starts again.
			unset := services.SetPolicy(ctx, l.engine, fleet.Target{ID: c.ID}, policyIn(release.doc.Services[name]))
			if err := l.engine.Start(ctx, c.ID); err != nil {
				return errors.Join(failure, fmt.Errorf("cannot start %s without Compose either: %w", name, err))
			}
			if unset != nil {
				pr.Log("warning: a reboot may leave %s stopped, since its restart policy could not be set: %v", name, unset)
			}
			if m.Database {
				l.awaitHealthCheck(ctx, c.ID)
			}
		}
	}
	return nil
}

// awaitHealthCheck stands in for depends_on. The release's test judges a database that stays unhealthy.
func (l launch) awaitHealthCheck(ctx context.Context, id string) {
	ctx, cancel := context.WithTimeout(ctx, l.service.Gate.Within)
	defer cancel()
	for {
		c, err := l.engine.Get(ctx, id)
		if err != nil || c.Health != docker.Starting || !retry.Rest(ctx, watchPace, nil) {
			return
		}
	}
}
