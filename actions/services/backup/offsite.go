package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/restic"
)

// Keys of the steps that use only the repository. They hold no claim on the data, so nothing waits for them.
const (
	keyCopy   = "copy"
	keyForget = "forget"
)

// Arguments of a backup.
const (
	argCopyOnly = "copy-only"
	argInit     = "init-repository"
)

// planCopy adds the off-site copy to a backup's parameters.
func (p *saving) planCopy(t *services.Findings, s fleet.Service, args actions.Args) error {
	offsite := s.Backups.Offsite
	for _, name := range []string{argCopyOnly, argInit} {
		if offsite == nil && args[name] == "true" {
			return &actions.ArgumentError{Err: fmt.Errorf("backup: --%s needs backups.offsite in the entry of %s", name, s.Name)}
		}
	}
	if offsite == nil {
		return nil
	}

	p.Copies = true
	p.Forgets = !offsite.Keep.IsAll()
	p.Inits = args[argInit] == "true"
	if p.Inits {
		t.Lead("backup/init", s.Name, "creates the repository %s, unless it exists. Keep its password elsewhere too: without it, every copy is lost", offsite.Repository)
	}
	if p.Forgets {
		t.Lead("backup/offsite", s.Name, "copies to %s, and keeps %s there", offsite.Repository, offsite.Keep)
	} else {
		t.Add("backup/offsite", actions.Note, s.Name, "copies to %s, and deletes nothing there", offsite.Repository)
	}
	return nil
}

// buildCopy plans only the copy of what is on this machine.
func (p saving) buildCopy(t *services.Findings, env *actions.Env, w services.World, s fleet.Service, home string) (*actions.Plan, error) {
	if p.Verify {
		return nil, &actions.ArgumentError{Err: errors.New("backup: --copy-only makes no backup, so it cannot --verify one")}
	}
	own := listCopyable(s, home)
	if own == nil {
		return nil, advice.Errorf("backup: %s has no complete backup of %s to copy; make one with: %s", home, s.Name, advice.Action(BackupID, s.Target()))
	}

	p.CopyOnly = true
	p.Dir = own[0].Dir
	return t.Into(p.plan(env, w, s))
}

// listCopyable returns the good backups in a directory that are certainly the service's, newest first.
func listCopyable(s fleet.Service, home string) (own []Entry) {
	for _, f := range listFolders(home) {
		if f.Service != s.Name || f.BeforeMigration {
			continue
		}
		e := f.describe()
		if e.isExactly(s) && e.isUsable() && e.Occasion() == "" {
			own = append(own, e)
		}
	}
	return own
}

// uploader is one execution of the steps that use the repository.
type uploader struct {
	saving
	copier
}

func (u uploader) listSteps() (steps []actions.Step) {
	if u.Copies {
		steps = append(steps, services.Repeatable(u.service, keyCopy, "copy it off-site", u.copyWaiting))
	}
	if u.Copies && u.Expired != nil {
		steps = append(steps, u.expireStep(u.copier))
	}
	if u.Forgets {
		steps = append(steps, services.Repeatable(u.service, keyForget, "delete old off-site copies", u.forgetExpired))
	}

	for i := range steps {
		steps[i].Target = dataOf(u.service)
		steps[i].Timeout = copyLimit
		steps[i].Stage = 1 + i // the claim on the data ends with stage 0, and only a later stage outlives a failure
	}
	return steps
}

func (c copier) openRepository(ctx context.Context) (*restic.Repository, error) {
	if c.service.Backups.Offsite == nil {
		return nil, actions.Stale(fmt.Errorf("%s no longer has backups.offsite", c.service.Name))
	}
	return restic.Open(ctx, c.env.Fleet, c.service.Backups.Offsite)
}

func adviseCopy(s fleet.Service) *advice.Advice {
	return advice.Action(BackupID, s.Target()).WithFlag(argCopyOnly)
}

// copyWaiting copies the run's backup, and then those whose copy has failed before.
func (u uploader) copyWaiting(ctx context.Context, pr actions.Progress) error {
	waiting := slices.DeleteFunc(listCopyable(u.service, filepath.Dir(u.Dir)), func(e Entry) bool { return e.Dir != u.Dir && !e.awaitsCopy })
	if len(waiting) == 0 {
		return nil
	}

	err := u.copyAll(ctx, pr, waiting)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, restic.ErrNoRepository) && !u.Inits:
		err = advice.Errorf("the backup is kept, but not copied: %w. If the repository is new, create it: %s", err, adviseCopy(u.service).WithFlag(argInit))
	default:
		err = advice.Errorf("the backup is kept, but not copied: %w. To repeat only the copy: %s", err, adviseCopy(u.service))
	}
	return actions.NothingDone(err)
}

func (u uploader) copyAll(ctx context.Context, pr actions.Progress, waiting []Entry) error {
	repository, err := u.openRepository(ctx)
	if err != nil {
		return err
	}

	repository.OnWait = func(why error) { pr.Log("%v", why) }

	stored, err := listSnapshots(ctx, repository)
	if errors.Is(err, restic.ErrNoRepository) && u.Inits {
		err = repository.Init(ctx)
	}
	if err != nil {
		return err
	}

	var names []string
	for _, e := range waiting {
		if err := storeUnlessThere(ctx, pr, repository, e, stored); err != nil {
			return err
		}

		// The mark comes last, so that the next attempt finishes what a killed one has left.
		if err := u.recordCopy(ctx, e); err != nil {
			return fmt.Errorf("%s is in the repository, but the service's record does not show that: %w", e.Name, err)
		}
		if err := addMark(e.Dir, copiedFile, ""); err != nil {
			return err
		}
		names = append(names, e.Name)
	}

	pr.Note(actions.Notes{actions.NoteVerdict: {"Copied to " + u.service.Backups.Offsite.Repository + ": " + human.Few(names, 2)}})
	return nil
}

func (u uploader) recordCopy(ctx context.Context, e Entry) error {
	now, err := readServerTime(ctx, u.world, u.service)
	if err != nil || record.IsAhead(e.Began, now) {
		return err
	}
	return u.amendRecord(ctx, func(h *record.History) {
		h.DropBackupsAhead(now)
		h.SetCopied(e.Began, u.service.Backups.Offsite)
	})
}

// storeUnlessThere trusts the snapshot of an earlier attempt only if it has all the files. A partial one
// may have to stay, as in an append-only repository, so the new one says that it replaces it.
func storeUnlessThere(ctx context.Context, pr actions.Progress, repository *restic.Repository, e Entry, stored []Entry) error {
	from, err := openFolder(e.Dir)
	if err != nil {
		return err
	}
	wanted := append(slices.Collect(maps.Keys(from.sums)), sumsFile)

	for _, earlier := range stored {
		if earlier.Name != e.Name {
			continue
		}
		has, err := repository.ListFiles(ctx, earlier.Snapshot)
		if err != nil {
			return err
		}
		if isWhole := !slices.ContainsFunc(wanted, func(name string) bool { return !slices.Contains(has, name) }); isWhole {
			return nil
		}
		e.replaces = append(e.replaces, earlier.Snapshot)
	}
	return storeIfIntact(ctx, pr, repository, e)
}

// storeIfIntact keeps a damaged backup from taking the place of a good copy. The next attempt passes over it.
func storeIfIntact(ctx context.Context, pr actions.Progress, repository *restic.Repository, e Entry) error {
	from, err := openFolder(e.Dir)
	if err != nil {
		return err
	}
	if err := from.check(ctx, pr); errors.Is(err, errDamaged) {
		return errors.Join(err, markVerification(e.Dir, record.Unloadable))
	} else if err != nil {
		return err
	}

	return repository.Store(ctx, e.Dir, e.Began, e.listTags(), func(done, total int64) { pr.Amount(done, total, "bytes") })
}

// forgetExpired deletes only snapshots with the tags of this very service and site.
func (u uploader) forgetExpired(ctx context.Context, pr actions.Progress) error {
	repository, err := u.openRepository(ctx)
	if err != nil {
		return err
	}
	stored, err := listSnapshots(ctx, repository)
	if err != nil {
		return err
	}

	repository.OnWait = func(why error) { pr.Log("%v", why) }
	now, err := readServerTime(ctx, u.world, u.service)
	if err != nil {
		return actions.NothingDone(fmt.Errorf("the backup is copied, but older copies were not deleted: %w", err))
	}

	var names, ids []string
	own := slices.DeleteFunc(stored, func(e Entry) bool { return !e.IsOf(u.service) })
	keep := u.service.Backups.Offsite.Keep
	for _, e := range dropRecentHere(chooseExpired(own, keep, now), keep, time.Now()) {
		names = append(names, e.Name)
		ids = append(append(ids, e.replaces...), e.Snapshot)
	}
	if ids == nil {
		return nil
	}

	err = repository.Forget(ctx, ownTag, ids)
	if errors.Is(err, restic.ErrAppendOnly) {
		return actions.NothingDone(fmt.Errorf("the backup is copied, but older copies were not deleted: %w. If it is append-only, remove backups.offsite.keep", err))
	} else if err != nil {
		return actions.NothingDone(fmt.Errorf("the backup is copied, but older copies were not deleted: %w", err))
	}

	pr.Note(actions.Notes{actions.NoteVerdict: {"Deleted off-site: " + strings.Join(names, ", ") + `. "restic prune" frees the space.`}})
	return nil
}
