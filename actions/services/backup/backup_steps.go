package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/backends/base/human"
	"ringside/backends/base/network"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

func (p saving) plan(env *actions.Env, w services.World, s fleet.Service) (*actions.Plan, error) {
	s.Compose.Project = cmp.Or(p.Project, s.Compose.Project)
	c := copier{w, env, s}

	p.verification = new(record.Verification)

	raw, err := json.Marshal(p)
	plan := &actions.Plan{
		ID:       p.Run,
		Kind:     BackupID,
		Title:    "back up " + s.Name,
		Outcome:  "Ringside copies the data of " + s.Name + ", which keeps running.",
		Params:   raw,
		Targets:  []fleet.Target{dataOf(s)},
		Steps:    uploader{p, c}.listSteps(),
		Parallel: 1,
		Harmless: true,
	}
	if p.CopyOnly {
		plan.Title = "copy the backups of " + s.Name + " off-site"
		plan.Outcome = "Ringside copies the backups on this machine. Users of " + s.Name + " notice nothing."
		return plan, err
	}

	plan.Steps = append(p.listLocalSteps(c), plan.Steps...)
	if p.Copies {
		plan.Unaffected = func(failed, later int) bool { return p.mayFollow(plan.Steps[failed].Key, plan.Steps[later].Key) }
	}
	return plan, err
}

// mayFollow reports whether a step still runs after the failure of another. A backup that lacked the room
// for its test is good all the same, and a repository out of reach must not fill this disk.
func (p saving) mayFollow(failed, later string) bool {
	switch later {
	case keyCopy, keyForget:
		return failed == keyVerify || failed == keyExpire
	case keyExpire:
		lackedRoom := failed == keyVerify && *p.verification == record.NoRoom
		return p.Copies && (failed == keyCopy || lackedRoom)
	}
	return false
}

const (
	keyVerify = "verify"
	keyExpire = "expire"
)

func (p saving) listLocalSteps(c copier) []actions.Step {
	steps := []actions.Step{p.saveStep(c, p.saveOnRequest)}
	if p.Verify {
		steps = append(steps, p.verifyStep(c))
	}
	steps = append(steps, p.completeStep())
	if p.Expired != nil && !p.Copies {
		steps = append(steps, p.expireStep(c))
	}

	for i := range steps {
		steps[i].Target = dataOf(c.service)
		steps[i].Effects = actions.Uses.On(p.Uses...)
	}
	return steps
}

// Step returns the step that saves a service's data before a migration. A rollback keeps the backup.
func Step(env *actions.Env, w services.World, s fleet.Service, dir string, expired []string) actions.Step {
	p := saving{Dir: dir, Expired: expired}
	return p.saveStep(copier{w, env, s}, p.saveBeforeMigration)
}

func (p saving) saveStep(c copier, save func(context.Context, *saver) error) actions.Step {
	step := services.Repeatable(c.service, services.StepBackup, "back up "+c.service.Name, func(ctx context.Context, pr actions.Progress) error {
		if err := save(ctx, &saver{copier: c, pr: pr}); err != nil {
			return actions.NothingDone(fmt.Errorf("no backup was made: %w", err))
		}
		return nil
	})
	step.Timeout = copyLimit
	skipIf(&step, func() bool { return exists(p.Dir) })

	return withUndo(step, func(ctx context.Context, pr actions.Progress) error {
		estate, err := services.ReadReachableEstate(ctx, c.world, c.service)
		if err != nil { // which must not be in a rollback's way
			pr.Log("not checked: whether the backup has left a container paused: %v", err)
			return nil
		}
		return c.endEarlierPause(ctx, estate)
	})
}

func (p saving) saveOnRequest(ctx context.Context, s *saver) error {
	s.isFatal = func(Gap) bool { return false }
	s.isForOffsite = p.Copies
	m, err := p.saveAndRecord(ctx, s)
	if errors.Is(err, errNothingSaved) && m.Missing != nil {
		return describeGaps(s.pr, s.service, m.Missing)
	}
	return err
}

// saveBeforeMigration fails only for a database that could be saved.
func (p saving) saveBeforeMigration(ctx context.Context, s *saver) error {
	s.isFatal = func(gap Gap) bool { return gap.isDatabase && !gap.isLasting() }
	s.isBeforeMigration = true
	m, err := p.saveAndRecord(ctx, s)
	if errors.Is(err, errNothingSaved) {
		lines := slices.Concat([]string{"No backup was made before the migration."}, describeLeftOut(m.LeftOut), s.floor.describeDeleted())
		s.pr.Note(actions.Notes{actions.NoteVerdict: lines})
		return nil
	}
	if err != nil {
		return err
	}

	if err := p.expire(s.pr, s.service); err != nil {
		s.pr.Log("warning: %v", err)
	}
	return nil
}

func (p saving) expireStep(c copier) actions.Step {
	return services.Repeatable(c.service, keyExpire, "delete "+human.Count(len(p.Expired), "old backup"), func(ctx context.Context, pr actions.Progress) error {
		if p.Copies && p.hasRestoreBegun(ctx, c) {
			pr.Log("kept the old backups: a restore has begun, and may need one")
			return nil
		}
		return p.expire(pr, c.service)
	})
}

// hasRestoreBegun matters after an off-site copy, for which no restore waits.
func (p saving) hasRestoreBegun(ctx context.Context, c copier) bool {
	estate, _ := services.ReadReachableEstate(ctx, c.world, c.service) // without a server, none is under way
	return estate.History.Restore.Unfinished && estate.History.Restore.Run != p.Despite
}

func (p saving) expire(pr actions.Progress, s fleet.Service) error {
	deleted, err := deleteExpired(p.Dir, s.Backups.Keep, p.Expired)
	for _, name := range p.Expired {
		if slices.Contains(deleted, name) {
			pr.Log("deleted the old backup %s", name)
		} else if err == nil && exists(filepath.Join(filepath.Dir(p.Dir), name)) {
			pr.Log("kept the old backup %s: the new one has less data, or is not verified", name)
		}
	}
	return err
}

func (p saving) saveAndRecord(ctx context.Context, s *saver) (m Manifest, err error) {
	if s.found, err = data.ReadReachable(ctx, s.world, s.service); err != nil {
		return m, err
	}
	if restore := s.found.History.Restore; restore.Unfinished && restore.Run != p.Despite {
		return m, fmt.Errorf("its data may be incomplete: the restore in run %s has not finished", restore.Run)
	}
	if err := checkNotBetweenReleases(s.found); err != nil && s.found.History.Change.Run != p.Despite {
		return m, err
	}
	if err := s.endEarlierPause(ctx, s.found.Estate); err != nil {
		return m, err
	}

	if last := s.found.History.Backup; filepath.Dir(last.Dir) == filepath.Dir(p.Dir) && exists(last.Dir) {
		_ = markVerification(last.Dir, last.Verification) // earlier releases have it only in the record
	}

	now, err := readServerTime(ctx, s.world, s.found.Service)
	if err != nil {
		return m, err
	}
	markInherited(&folder{Manifest: newManifest(s.found, now), dir: p.Dir}, s.found.History)

	for _, on := range s.found.Engines {
		isHere, _ := on.Engine.IsOnThisMachine(ctx) // if it is silent, saving its data fails too
		s.isBesideLiveData = s.isBesideLiveData || isHere
	}

	s.addUnreachable(ctx)
	if m, err = s.save(ctx, itemsOf(s.found.Wanted()), p.Dir); err != nil {
		s.floor.noteDeleted()
		return m, err
	}

	var shortage []string
	if !p.Verify { // see makeRoomAfterVerifying
		s.floor.countNewBackup()
		shortage = s.floor.describeShortage()
	}

	heading := "Backup: "
	if m.Missing != nil {
		heading = "Incomplete backup: "
	}
	lines := slices.Concat([]string{heading + p.Dir}, describeLeftOut(m.LeftOut), describeCures(s.service, m.Missing), s.floor.describeDeleted(), shortage)
	s.pr.Note(actions.Notes{actions.NoteVerdict: lines})

	err = s.amendReachable(ctx, m, func(h *record.History) {
		h.DropBackupsAhead(m.Began)
		h.SetBackup(p.summarise(m, s.env.Actor.Host))
		hasFailed := slices.ContainsFunc(m.Missing, func(gap Gap) bool { return !gap.isLasting() })
		if p.Despite != "" && h.Restore.Run == p.Despite && !hasFailed {
			h.Restore = record.Restore{Run: p.Despite}
		}
	})
	if err != nil {
		s.pr.Log("warning: the service's page will not show this backup: %v", err)
	}
	return m, nil
}

// amendReachable changes the record on each engine that has answered a backup.
func (c copier) amendReachable(ctx context.Context, m Manifest, change func(*record.History)) (err error) {
	for _, name := range c.service.Engines {
		e, isConfigured := c.world.Engine(name)
		if isConfigured && !slices.ContainsFunc(m.Missing, func(gap Gap) bool { return gap.Engine == name }) {
			err = errors.Join(err, services.Amend(ctx, e, c.service.Name, change))
		}
	}
	return err
}

// summarise returns what the service's record keeps of a backup.
func (p saving) summarise(m Manifest, machine string) record.Backup {
	b := record.Backup{Began: m.Began, Machine: sanitize.Line(machine), Dir: sanitize.Line(p.Dir), Incomplete: m.Missing != nil, Excepted: m.Excepted}
	b.BeforeMigration = m.BeforeMigration
	if p.Verify {
		b.Verification = record.Verifying
	}
	for _, it := range m.Items {
		if !slices.ContainsFunc(m.Missing, func(gap Gap) bool { return gap.Source == it.Key() }) {
			b.Saved = append(b.Saved, it.Key())
		}
	}
	return b
}

func (p saving) verifyStep(c copier) actions.Step {
	step := actions.Step{Key: keyVerify, Name: "restore it into throwaway containers", Timeout: copyLimit}
	return services.Check(step, func(ctx context.Context, pr actions.Progress) error {
		from, err := openFolder(p.Dir)
		if err != nil {
			return err
		}

		var failure error
		if onlyCopyIsLeft := p.Copies && from.has(passedFile); !onlyCopyIsLeft {
			failure = c.verify(ctx, pr, from)
		}
		p.recordVerification(ctx, pr, c, from, judgeVerification(ctx, failure))

		var verdict []string
		if failure == nil && from.Missing == nil {
			verdict = describeVerified(from.Items)
		}
		if failure == nil || lacksRoom(failure) {
			verdict = append(verdict, c.makeRoomAfterVerifying(ctx, pr, from)...)
		}
		if verdict != nil {
			pr.Note(actions.Notes{actions.NoteVerdict: verdict})
		}

		if lacksRoom(failure) { // the run ends here, and this disk must not fill up as well
			unverified := fmt.Errorf("not verified: not enough space for %w. The backup is kept; free some space, or leave out --verify", failure)
			if p.Copies { // see mayFollow
				return unverified
			}
			return errors.Join(unverified, p.expire(pr, c.service))
		}
		return failure
	})
}

// makeRoomAfterVerifying returns lines for the verdict. A backup that may still fail its test replaces no earlier one.
func (c copier) makeRoomAfterVerifying(ctx context.Context, pr actions.Progress, fresh *folder) []string {
	if listEvictable(c.service, fresh, true) == nil {
		return nil
	}
	found, err := data.ReadReachable(ctx, c.world, c.service)
	if err != nil { // the next backup makes room
		return nil
	}

	f := c.newFloor(ctx, pr, found, fresh)
	f.countNewBackup()
	return append(f.describeDeleted(), f.describeShortage()...)
}

func judgeVerification(ctx context.Context, failure error) record.Verification {
	switch {
	case failure == nil:
		return record.Verified
	case lacksRoom(failure):
		return record.NoRoom
	case ctx.Err() != nil, network.WasLost(ctx):
		return record.Verifying
	}
	return record.Unloadable
}

func (p saving) recordVerification(ctx context.Context, pr actions.Progress, c copier, from *folder, result record.Verification) {
	*p.verification = result
	if result == record.NoRoom && from.has(failedFile) { // an earlier attempt has shown more
		return
	}
	if err := markVerification(from.dir, result); err != nil {
		pr.Log("warning: the backup's directory will not show this result: %v", err)
	}

	summary := p.summarise(from.Manifest, c.env.Actor.Host)
	summary.Verification = result
	if err := c.amendReachable(ctx, from.Manifest, func(h *record.History) { h.SetBackup(summary) }); err != nil {
		pr.Log("warning: the service's page will not show this result: %v", err)
	}
}

// describeVerified tells what a server has loaded from what was only read.
func describeVerified(items []Item) []string {
	var loaded, copied []data.Source
	for _, it := range items {
		if it.IsServer() {
			loaded = append(loaded, it.Source)
		} else {
			copied = append(copied, it.Source)
		}
	}

	asFiles := "Only copied as files, and not started: " + data.Describe(copied) + "."
	switch {
	case copied == nil:
		return []string{"Verified: it restores."}
	case loaded == nil:
		return []string{"Verified: its files are intact.", asFiles}
	}
	return []string{"Verified: it restores " + data.Describe(loaded) + ", and its files are intact.", asFiles}
}

func (p saving) completeStep() actions.Step {
	return services.Check(actions.Step{Key: "complete", Name: "check that it has all the data"}, func(context.Context, actions.Progress) error {
		from, err := openFolder(p.Dir)
		if err != nil || from.Missing == nil {
			return err
		}

		var names []string
		for _, gap := range from.Missing {
			names = append(names, gap.Name)
		}
		return actions.Stale(fmt.Errorf("the backup is incomplete: it lacks %s", human.Few(names, 3)))
	})
}

// describeGaps returns the error for a backup that has nothing but gaps.
func describeGaps(pr actions.Progress, s fleet.Service, gaps []Gap) error {
	var texts []string
	for _, gap := range gaps {
		texts = append(texts, gap.Text)
	}
	for _, line := range describeCures(s, gaps) {
		pr.Log("%s", line)
	}
	return fmt.Errorf("the backup would be incomplete and empty: %s", strings.Join(texts, "; "))
}
