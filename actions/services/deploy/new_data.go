package deploy

import (
	"context"
	"path"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/services/data"
	"ringside/backends/base/bound"
	"ringside/backends/base/databases"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/docker/sharing"
)

// findNewData returns why a job's last success says nothing about today's data, or "".
func (ck *roleCheck) findNewData(ctx context.Context, job part, e *docker.Engine) string {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()

	run, migrated := ck.findLastMigration(job)
	for _, n := range ck.needs.longLived {
		since := migrated
		if u := ck.state.History.LastUpgrade(n.Engine, n.Service); u != nil && u.Run > run { // it has carried the data over
			since = time.Time{}
		}

		isNew, err := ck.hasNewData(ctx, n, since)
		if err != nil {
			ck.Unseen("volume/unread", actions.Warn, n.Engine, "cannot tell whether the data of %s is new, and needs the job %s: %v", n.Service, job.role.Name, err)
		} else if isNew {
			return "the data of " + n.Service + " may be new and empty"
		}
	}

	for _, m := range listData(job.Storage()) {
		if isNew, err := isNewVolume(ctx, e, m.Volume, migrated); err != nil {
			ck.Unseen("volume/unread", actions.Warn, e.Spec().Name, "cannot tell whether the volume %s is new, and needs the job %s: %v", m.Volume, job.role.Name, err)
		} else if isNew {
			return "the volume " + m.Volume + " may be new and empty"
		}
	}
	return ""
}

// findLastMigration returns the last run that has given the data a job's work, which may be a restore. The time
// is zero if it is unknown.
func (ck *roleCheck) findLastMigration(job part) (run string, at time.Time) {
	last := findLastAttempt(ck.state, job.role)
	if last.Container != nil {
		run, at = last.Run(), last.Finished
	}

	// A run begins before it creates a database, so only a test of its release is late enough.
	if pruned, ok := ck.recordedJob(job.role); ok && last.isBefore(pruned.Run()) {
		run, at = pruned.Run(), time.Time{}
		for _, o := range ck.state.History.Outcomes {
			if tested := time.UnixMilli(o.At); o.Release == run && (at.IsZero() || tested.Before(at)) {
				at = tested
			}
		}
	}

	restore := ck.state.History.Restore
	if restore.Run > run && restore.Upgrades == "" {
		run = restore.Run
		at, _ = actions.TimeOfID(run)
	}
	return run, at
}

// hasNewData reports whether a long-lived part starts empty, or has done so since the given time.
func (ck *roleCheck) hasNewData(ctx context.Context, n dependency, since time.Time) (bool, error) {
	e, isConfigured := ck.Engine(n.Engine)
	if !isConfigured || slices.Contains(ck.needs.unreadEngines, n.Engine) { // checkNeeds blocks the plan
		return false, nil
	}
	if c := ck.tenants[n.Engine].find(n.Project, n.Service); c != nil {
		return HasNewData(ctx, e, c, since)
	}

	in, _ := n.query(ck.service, e, ck.colour, ck.want.tag).read(ctx) // checkNeeds has blocked what it cannot create
	_ = n.followUpgrade(ck.state.History, &in)                        // likewise
	stores := listData(in.Storage())
	if stores == nil {
		return mayRunDatabase(in), nil
	}

	for _, m := range stores {
		if m.Volume == "" { // without a container, nothing shows what a directory holds
			return mayRunDatabase(in), nil
		}
		if isNew, err := isNewVolume(ctx, e, m.Volume, since); isNew || err != nil {
			return isNew, err
		}
	}
	return false, nil
}

// HasNewData reports whether a container's database is empty, or was begun after the given time. That may be
// zero, if it is unknown.
func HasNewData(ctx context.Context, e *docker.Engine, c *docker.Container, since time.Time) (bool, error) {
	isServer := sharing.ServerIn(c) != ""
	stores := listData(c.Storage)
	if stores == nil { // its data is in the container itself
		return isServer && isAfter(c.Created, since), nil
	}
	if isServer && isStopped(c) && hasNeverStarted(ctx, e, c) {
		return true, nil
	}

	for _, m := range stores {
		// PostgreSQL writes this file only when it initialises a directory, which may have been emptied by hand.
		if _, written, err := e.Stat(ctx, c.ID, path.Join(m.Path, "PG_VERSION")); err == nil {
			return isAfter(written, since), nil
		}
		if isNew, err := isNewVolume(ctx, e, m.Volume, since); isNew || err != nil {
			return isNew, err
		}
	}
	return false, nil
}

// isNewVolume reports whether a volume has yet to be created, or was created after the given time. It is false
// for "", which stands for a directory of the host.
func isNewVolume(ctx context.Context, e *docker.Engine, name string, since time.Time) (bool, error) {
	if name == "" {
		return false, nil
	}
	found, err := e.VolumeUsers(ctx, name)
	if err != nil || len(found) == 0 {
		return err == nil, err
	}

	// Before Docker 23, a volume's time moves when its files change. One that an older container holds is not new.
	isOlder := func(c *docker.Container) bool { return !isAfter(c.Created, since) }
	return isAfter(found[0].Created, since) && !slices.ContainsFunc(found[0].Mounters, isOlder), nil
}

func isAfter(t, since time.Time) bool { return !since.IsZero() && t.After(since) }

func listData(mounts []docker.Storage) (stores []docker.Storage) {
	for _, m := range mounts {
		if data.IsIn(m) && !data.IsSetting(m.Path) {
			stores = append(stores, m)
		}
	}
	return stores
}

// mayRunDatabase goes by a part's command, or else by its image.
func mayRunDatabase(in compose.Container) bool {
	command := strings.Join(slices.Concat(in.Config.Entrypoint, in.Config.Cmd), " ")
	return sharing.ServerIn(&docker.Container{Command: command}) != "" || databases.IsImage(in.Image)
}
