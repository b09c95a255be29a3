package inplace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/lock"
	"ringside/actions/services/workers"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/ssh"
)

// stored is a release that the server has.
type stored struct {
	record.Release
	doc compose.Document
}

// load reads the state, and a release from the store.
func (r *run) load(ctx context.Context, release string) (state, *stored, error) {
	now, err := r.read(ctx)
	if err != nil {
		return now, nil, err
	}
	if now.layoutOf(release) == nil {
		return now, nil, fmt.Errorf("the server no longer has the release of run %s: deploy it again", release)
	}

	doc, isLoaded := r.documents[release]
	if !isLoaded {
		if err := r.store.open(ctx, nil, func(w workshop) error { return w.load(ctx, release+"/compose.json", &doc) }); err != nil {
			return now, nil, err
		}
		r.documents[release] = doc
	}
	if doc.Services[r.s.Compose.Service] == nil {
		return now, nil, fmt.Errorf("the release of run %s has no part %s: set compose.service to the value that it had in that run", release, r.s.Compose.Service)
	}
	return now, &stored{*now.Release(release), doc}, nil
}

// amend changes the run's Change on the server. Once another run has begun its own, this one may do nothing more.
func (r *run) amend(ctx context.Context, change func(*record.Change)) error {
	return r.amendHistory(ctx, func(h *record.History) { change(&h.Change) })
}

func (r *run) amendHistory(ctx context.Context, change func(*record.History)) error {
	var overtaken error
	err := services.Amend(ctx, r.engine, r.s.Name, func(h *record.History) {
		if other := h.Change.Run; other != r.Run && other != "" {
			overtaken = lock.ChangedSincePlan(r.s, other)
			return
		}
		serial := h.Change.Serial
		change(h)
		h.Change.Serial = serial + 1
	})
	return errors.Join(err, overtaken)
}

func (r *run) reach(ctx context.Context, phase record.Phase) error {
	return r.amend(ctx, func(c *record.Change) { c.Phase = phase })
}

// close stops the site. The proxy keeps sending users to the old port, where nothing listens.
func (r *run) close(ctx context.Context, pr actions.Progress) error {
	if r.Rival != "" {
		_ = retry.Sleep(ctx, lock.YieldTime) // the next call fails too
	}
	now, to, err := r.load(ctx, r.Will.Run)
	if err == nil {
		err = r.proveWay(ctx, now, to)
	}
	if err != nil {
		return actions.NothingDone(fmt.Errorf("nothing was stopped: %w", err))
	}

	begun := r.beginChange(now)
	if begun.Unmigrated, err = r.keepCopy(ctx, pr, now.Change); err != nil {
		return actions.NothingDone(fmt.Errorf("nothing was stopped: %w", err))
	}
	err = services.Amend(ctx, r.engine, r.s.Name, func(h *record.History) {
		begun.Serial = h.Change.Serial + 1
		h.Change = begun
	})
	if err != nil {
		return err
	}
	if err := r.stopFor(ctx, to.Layout, now.layoutOf(r.Was.Run), now.layoutOf(now.Change.To)); err != nil {
		return err
	}
	pr.Detail("the site is closed")
	return r.reach(ctx, record.Closed)
}

// proveWay checks all that the release needs, while users still have the old one.
func (r *run) proveWay(ctx context.Context, now state, to *stored) error {
	if err := r.checkAsPlanned(now); err != nil && r.Rival == "" {
		return err
	}
	if err := r.requireImages(ctx, to); err != nil {
		return err
	}

	needsCopy := !r.isRollback() || r.Restore != "" && !r.Ends
	if err := r.takeInventory(ctx, now); err != nil && needsCopy {
		return err
	}
	return nil
}

// requireImages pulls those again that were pruned, if their tags have not moved since.
func (r *run) requireImages(ctx context.Context, of *stored) error {
	for _, m := range of.Layout.Members {
		_, err := r.engine.ImageOf(ctx, m.Image)
		if docker.IsNotFound(err) && m.Named != "" {
			_, _ = r.engine.PullFor(ctx, m.Named, of.doc.Services[m.Name].Text("platform"), func(docker.PullProgress) {}) // the engine may have it by that name
			if image, unread := r.engine.ImageOf(ctx, m.Named); unread == nil && strings.HasSuffix(m.Image, services.Short(image.ID)) {
				err = r.engine.TagAs(ctx, image.ID, m.Image)
			}
		}
		if err != nil {
			return fmt.Errorf("cannot find the image of %s; deploy that release again: %w", m.Name, err)
		}
	}
	return nil
}

// beginChange saves afresh. Only a rollback and a resume meet an unfinished change, and they need its copy.
func (r *run) beginChange(now state) record.Change {
	before := now.Change
	c := record.Change{
		Run:       r.Run,
		Attempt:   before.Serial,
		From:      r.Was.Run,
		To:        r.Will.Run,
		Colour:    r.To,
		Back:      r.isRollback(),
		Phase:     record.Begun,
		Since:     cmp.Or(r.downSince, time.Now()),
		Job:       before.Job,
		Restoring: before.Restoring,
	}
	isResumedByHand := now.isReopened(r.s) && before.Phase < record.Started // its users have written since that copy
	if !before.IsUnfinished() || isResumedByHand {
		return c
	}

	c.Saved = before.Saved
	c.Unsaved = before.Unsaved
	if !now.isReopened(r.s) && before.Phase != record.Opened {
		c.Private = before.Private
		c.Since = before.Since
	}
	if keepsNewData := r.Ends && r.Restore == "" && !c.MayRestore(); keepsNewData {
		c.Migrated, c.Halted, _ = now.listJobs()
	}
	return c
}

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
func (r *run) stopFor(ctx context.Context, to *record.Layout, others ...*record.Layout) error {
	now, err := r.read(ctx)
	if err == nil && now.Change.Job != "" {
		if err = (ssh.Job{Host: r.shell, ID: now.Change.Job}).Stop(ctx); err == nil {
			now, err = r.read(ctx)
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
	return errors.Join(r.unpause(ctx, now), r.stop(ctx, clients), r.stop(ctx, databases))
}

// stop also suspends "restart: always", by which a restart of the engine would bring a container back.
func (r *run) stop(ctx context.Context, containers []*docker.Container) error {
	errs := make([]error, len(containers))
	safe.Each("stop a part of "+r.s.Name, containers, safe.AllAtOnce, func(i int, c *docker.Container) {
		errs[i] = workers.Halt(ctx, r.engine, c.ID)
	})
	return errors.Join(errs...)
}

func (r *run) saveData(ctx context.Context, pr actions.Progress) error {
	if r.Ends {
		return r.reach(ctx, record.Saved)
	}
	if r.Was.Run == "" && r.Stops == nil {
		return r.skipSaving(ctx)
	}

	now, err := r.read(ctx)
	if err != nil {
		return err
	}

	name, err := r.save(ctx, pr, now)
	if err != nil && r.isRollback() && r.Restore == "" {
		pr.Log("warning: the data is not saved, which does not stop a rollback: %v", err)
		return r.reach(ctx, record.Saved)
	} else if err != nil {
		return err
	}

	unsaved := slices.Compact(slices.Sorted(slices.Values(r.inventory.unsaved)))
	if unsaved != nil {
		pr.Note(actions.Notes{actions.NoteVerdict: {"Not saved before the release: " + human.Few(unsaved, 4) + "."}})
	}
	return r.amend(ctx, func(c *record.Change) {
		if c.Phase = record.Saved; c.Saved == "" {
			c.Saved = name
			c.Unsaved = unsaved
			c.Private = true
		}
	})
}

// skipSaving is for a first release: without containers, its data cannot be listed.
func (r *run) skipSaving(ctx context.Context) error {
	inherits, err := r.mayInheritData(ctx)
	if err != nil {
		return err
	}
	return r.amend(ctx, func(c *record.Change) {
		c.Phase = record.Saved
		if inherits {
			c.Unsaved = []string{"what an earlier installation has left"}
		}
	})
}

func (r *run) shipNew(ctx context.Context, pr actions.Progress) error {
	now, to, err := r.load(ctx, r.Will.Run)
	if err != nil {
		return err
	}

	saved := cmp.Or(r.Restore, now.Change.Restoring)
	if r.Ends && now.Change.MayRestore() {
		saved = now.Change.Saved
	}
	if saved != "" {
		if err := r.restore(ctx, pr, saved); err != nil {
			return err
		}
		text := "The data is as " + r.newName() + " left it."
		if r.KeepsJob {
			text = "The data is back, but still has the changes of an earlier run's job."
		}
		pr.Note(actions.Notes{actions.NoteVerdict: {text}})
	}

	if err := r.placeFiles(ctx, pr, now, to); err != nil {
		return err
	}
	return r.reach(ctx, record.Shipped)
}

// placeFiles gives the project's directory a release's files, and empties its disposable volumes.
func (r *run) placeFiles(ctx context.Context, pr actions.Progress, now state, to *stored) error {
	missing, err := r.engine.LacksVolumes(ctx, to.Layout.Emptied...)
	if err != nil {
		return err
	}
	emptied := slices.DeleteFunc(slices.Clone(to.Layout.Emptied), func(name string) bool { return slices.Contains(missing, name) })
	copies := r.findCopies(now, to)

	return r.store.open(ctx, slices.AppendSeq(slices.Clone(emptied), maps.Keys(copies)), func(w workshop) error {
		for _, volume := range emptied {
			if _, err := w.run(ctx, `rm -rf "$1"/* "$1"/.[!.]* "$1"/..?*`, "", mountOf(volume)); err != nil {
				return err
			}
		}
		if err := w.moveCopies(ctx, copies, to.Run, now); err != nil {
			return err
		}
		return w.ship(ctx, pr, to)
	})
}

func (r *run) forward() launch {
	return launch{run: r, release: r.Will.Run, colour: r.To, withJobs: !r.isRollback() && !r.SkipJobs}
}

func (r *run) startNew(ctx context.Context, pr actions.Progress) error {
	if err := r.forward().start(ctx, pr); err != nil {
		return actions.NothingDone(err) // the undo of the first step covers it
	}
	return r.reach(ctx, record.Started)
}

func (r *run) testNew(ctx context.Context, pr actions.Progress) error {
	err := r.forward().test(ctx, pr)
	if err != nil && r.isRollback() && r.Restore == "" && ctx.Err() == nil {
		return actions.Stale(r.offerData(err))
	}
	return err
}

func (r *run) openNew(ctx context.Context, pr actions.Progress) error {
	if err := r.forward().open(ctx, pr); err != nil {
		return err
	}
	opened := time.Now()
	return r.amend(ctx, func(c *record.Change) {
		if c.Phase = record.Opened; r.Was.Run != "" {
			pr.Note(actions.Notes{actions.NoteVerdict: {"Downtime: " + human.Span(opened.Sub(c.Since)) + "."}})
		}
	})
}
