package containers

import (
	"context"
	"maps"
	"slices"

	"ringside/actions"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
)

var migrationName = lazyregexp.New(`(?i)migra|schema|upgrade|prestart|release|alembic|flyway|liquibase|dbmate`)

// checkAwaitedJobs names the jobs that Compose would run before the new container, and whose own containers
// have been removed, as by a prune. Without the Compose file, only its name says what such a job does.
func (b *recreateBuilder) checkAwaitedJobs(ctx context.Context, d *draft) error {
	jobs := d.c.DependsOn()
	maps.DeleteFunc(jobs, func(_, when string) bool { return when != docker.WhenCompleted })
	if len(jobs) == 0 || d.Offered == "" || !d.Running {
		return nil
	}

	all, err := d.e.Brief(ctx)
	if err != nil {
		return err
	}
	for _, job := range slices.Sorted(maps.Keys(jobs)) {
		isIt := func(c *docker.Container) bool {
			return c.Project == d.c.Project && c.Service == job && c.IsProjectMember()
		}
		if slices.ContainsFunc(all, isIt) {
			continue
		}

		f := leadingNote("job/skipped", d.Old.String(), "would start without its job "+sanitize.Line(job)+", whose container has been removed; to update both, run `docker compose pull && docker compose up -d`")
		if migrationName.MatchString(job) {
			f.Level = actions.Warn
		}
		b.findings = append(b.findings, f)
	}
	return nil
}

// checkMountedPaths warns of a path that has moved under a running container. That still has the files,
// whereas its next start gets an empty directory.
func (b *recreateBuilder) checkMountedPaths(ctx context.Context, d *draft) {
	if !d.Running || b.env.ReadOnly {
		return
	}
	if path := d.e.FindMissingBind(ctx, d.old); path != "" {
		d.tell("data/moved", actions.Warn, "mounts "+sanitize.Line(path)+", which no longer exists, so it would get an empty directory; move that path back, or create the container again with the new path")
	}
}
