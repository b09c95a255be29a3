package backup

import (
	"cmp"
	"context"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/actions/services/lock"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// checkNotBetweenReleases fails while a change in place has the site closed, and may have migrated half of the data.
func checkNotBetweenReleases(found *data.List) error {
	change := found.History.Change
	if !found.InPlace || !change.IsUnfinished() || change.Phase == record.Opened {
		return nil
	}

	isOldWeb := func(c *docker.Container) bool { return services.IsActive(c) && c.Labels[fleet.LabelRun] == change.From }
	if isReopened := change.From != "" && slices.ContainsFunc(found.Engines[0].Releases, isOldWeb); isReopened {
		return nil
	}
	return advice.Errorf("its data may be half migrated: run %s has left a release of the service unfinished. First deploy again, or run: %s", change.Run, advice.Action("service.rollback", found.Target()))
}

// judgeUnfinishedRuns blocks the backup of such data, and of half-restored data, unless that run is alive:
// then the backup waits for its turn, and looks again.
func (p *saving) judgeUnfinishedRuns(ctx context.Context, t *services.Findings, env *actions.Env, w services.World, found *data.List) {
	unsound := checkNotBetweenReleases(found)
	halfRestored := services.CheckRestore(found.Service, found.History)
	if unsound == nil && halfRestored == nil {
		return
	}
	if holder, _ := lock.FindHolder(ctx, env, w, found.Service); holder != "" {
		return
	}

	t.Include(halfRestored)
	if found.History.Restore.Unfinished {
		p.Despite = found.History.Restore.Run
	}
	if unsound != nil {
		t.Add("in-place/unfinished", actions.Block, found.Name, "%v", unsound)
		p.Despite = cmp.Or(p.Despite, found.History.Change.Run)
	}
}
