package inplace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/containers/remains"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// hasReturned is also true if the run never closed the site, or another has ended what it left unfinished.
func (r *run) hasReturned(now state) bool {
	switch c := now.Change; c.Run {
	case r.Run:
		return c.Phase == record.Returned
	case "":
		return !r.isLive(now)
	default:
		return r.checkAsPlanned(now) == nil || c.To == r.Was.Run
	}
}

func (r *run) isLive(now state) bool {
	return slices.ContainsFunc(now.members, func(c *docker.Container) bool { return c.Labels[fleet.LabelRun] == r.Will.Run })
}

func (r *run) checkReturned(ctx context.Context) error {
	now, err := r.read(ctx)
	if err == nil && !r.hasReturned(now) {
		err = errors.New("the previous release was not restored")
	}
	return err
}

func (r *run) offerData(err error) error {
	return advice.Errorf("%w; if it cannot start on the newer data, run: %s", err, advice.Action(rollbackID, r.s.Target()).WithFlag(withDataArg.Name))
}

// goBack undoes a change from any phase. The data goes back only if no user can have written to it.
func (r *run) goBack(ctx context.Context, pr actions.Progress) error {
	r.hasGoneBack = true
	now, err := r.read(ctx)
	if err != nil {
		return err
	}
	change := now.Change
	hasStarted := change.Phase >= record.Shipped || r.Restore != ""
	restores := hasStarted && change.MayRestore() && !now.isReopened(r.s)
	wasOpen := change.Phase == record.Opened || change.Phase == record.Finished

	switch {
	case change.Run != r.Run:
		return actions.NothingDone(advice.Errorf("the service has changed since this run; use %s", advice.Action(rollbackID, r.s.Target())))
	case r.Migration && hasStarted && !restores:
		return actions.NothingDone(actions.Stale(r.offerData(fmt.Errorf("%s cannot run after the contract migration", r.oldName()))))
	}

	if wasOpen {
		change.Since = time.Now()
	}
	saved := change.Restoring
	if restores {
		saved = change.Saved
	}
	if err := r.requireOldImages(ctx, now); err != nil {
		return actions.NothingDone(err)
	}
	if err := r.withdraw(ctx, pr, now, saved); err != nil {
		return err
	}

	err = r.reopen(ctx, pr, now.layoutOf(r.Was.Run))
	if err != nil && wasOpen && r.bringUp(ctx, pr, launch{run: r, release: r.Will.Run, colour: r.To}) == nil {
		return errors.Join(r.offerData(fmt.Errorf("users have %s again, since %s does not work: %w", r.newName(), r.oldName(), err)), r.finish(ctx, pr))
	}
	if err != nil {
		err = fmt.Errorf("the site is down: %s does not work either: %w", r.oldName(), err)
		if change.Saved != "" && !restores {
			return r.offerData(err)
		}
		return err
	}

	r.restored = r.describeReturn(change, hasStarted, restores)
	if _, running, _ := now.listJobs(); running != nil && saved == "" {
		r.restored = "Ringside stopped " + human.Few(running, 3) + " before it finished, so the data may be partly changed. " + r.restored
	}
	pr.Detail("%s", r.restored)
	return r.conclude(ctx, pr, r.Was.Run, record.Returned)
}

func (r *run) requireOldImages(ctx context.Context, now state) error {
	if now.layoutOf(r.Was.Run) == nil {
		return nil
	}
	_, old, err := r.load(ctx, r.Was.Run)
	if err != nil {
		return err
	}
	return r.requireImages(ctx, old)
}

// withdraw stops the new release, and puts saved data back, unless that is "".
func (r *run) withdraw(ctx context.Context, pr actions.Progress, now state, saved string) error {
	kept := cmp.Or(now.layoutOf(r.Was.Run), now.layoutOf(r.Will.Run)) // its databases keep running

	jobs, running, _ := now.listJobs()
	err := r.amend(ctx, func(c *record.Change) {
		if jobs != nil && saved == "" {
			c.Migrated = jobs
			c.Halted = running
			c.WasCut = !r.hasFailed
		}
		c.Phase = record.Returning
		c.Attempt = c.Serial
		c.Private = saved != "" && c.Private
	})
	if err == nil {
		err = r.stopFor(ctx, kept, now.layoutOf(r.Will.Run))
	}
	if err == nil && saved != "" {
		err = r.restore(ctx, pr, saved)
	}
	return err
}

// reopen gives users what they had. A first release stays stopped, with its logs.
func (r *run) reopen(ctx context.Context, pr actions.Progress, old *record.Layout) error {
	switch {
	case old != nil:
		return r.bringUp(ctx, pr, launch{run: r, release: r.Was.Run, colour: r.From})
	case len(r.Colours) > 0:
		return r.restartColour(ctx, pr)
	}
	return nil
}

func (r *run) bringUp(ctx context.Context, pr actions.Progress, l launch) error {
	now, release, err := r.load(ctx, l.release)
	if err != nil {
		return err
	}
	if err := r.stopFor(ctx, release.Layout); err != nil {
		return err
	}
	now.colours = nil // their copies have moved already
	if err := r.placeFiles(ctx, pr, now, release); err != nil {
		return err
	}
	if err := l.start(ctx, pr); err != nil {
		return err
	}
	if err := l.test(ctx, pr); err != nil {
		return err
	}
	return l.open(ctx, pr)
}

// restartColour goes back to blue-green's containers. The long-lived parts stay as Compose has made them.
func (r *run) restartColour(ctx context.Context, pr actions.Progress) error {
	now, release, err := r.load(ctx, r.Will.Run)
	if err == nil {
		err = r.admitUsers(ctx)
	}
	if err != nil {
		return err
	}

	for _, c := range now.members {
		if isLongLived := now.predecessorOf(r.s, c.Service, r.Was.Run).Service == c.Service; !isLongLived {
			err = errors.Join(err, remains.Remove(ctx, pr, r.engine, c.ID, false, false))
		} else if m := release.Layout.Member(c.Service); m.Name != "" && !m.Job {
			err = errors.Join(err, r.engine.Start(ctx, c.ID))
		}
	}
	for id, policy := range r.Colours {
		err = errors.Join(err, r.engine.Start(ctx, id), services.SetPolicy(ctx, r.engine, fleet.Target{ID: id}, policy))
	}

	old := launch{run: r, release: r.Was.Run, colour: r.From}
	if err = errors.Join(err, old.restorePolicies(ctx, release.doc)); err == nil {
		err = old.test(ctx, pr)
	}
	return errors.Join(err, r.switchProxies(ctx, r.From, nil)) // also after a failed test: the other port has nothing
}

func (r *run) describeReturn(change record.Change, hasStarted, restored bool) string {
	if r.Was.Run == "" {
		return "There is no previous release, so the site is down. The stopped containers have their logs."
	}

	text := fmt.Sprintf("Users are on %s, after %s of downtime.", r.oldName(), human.Span(time.Since(change.Since)))
	switch {
	case restored:
		return text + " Its data is as it was before."
	case !hasStarted, change.Saved == "", r.isRollback():
		return text
	}
	what := "it"
	if change.Unsaved != nil {
		what = "all but " + human.Few(change.Unsaved, 3)
	}
	withData := advice.Action(rollbackID, r.s.Target()).WithFlag(withDataArg.Name)
	return fmt.Sprintf("%s The data stays as %s left it; to put %s back, run: %s", text, r.newName(), what, withData)
}
