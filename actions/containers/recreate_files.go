package containers

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/containers/remains"
	"ringside/backends/base/human"
	"ringside/backends/base/shellquote"
	"ringside/backends/docker"
)

// Notes of the steps that handle files. They are stored.
const (
	noteConflicts = "file-conflicts" // the files that both the old container and the new image have changed
	noteStaying   = "files-staying"  // the places that only the old container has
	noteOnlyCopy  = "only-copy"      // those of them with a database or users' data
	noteCarried   = "data-carried"   // such data that the new container got
	noteExpires   = "expires"        // when the old container's time is over
)

const findingConflict = "data/conflict"

func describeConflicts(files []string) string {
	return "would lose its own " + human.Few(files, 3) + ", which the new image changes too; mount it as a volume, or accept " + findingConflict + " to use the image's version"
}

// describeFetch returns the command that copies a file out of a container, on its engine's host.
func describeFetch(container, file string) string {
	return shellquote.Join("docker", "cp", container+":"+file, ".")
}

func (r recreation) describeStaying(places []string) string {
	return "the old container keeps " + human.Few(places, 3) + "; to fetch: " + describeFetch(r.aside(), places[0])
}

// planFiles also reports what an earlier run has found, since only a run can look into the new image.
func (b *recreateBuilder) planFiles(ctx context.Context, d *draft) error {
	legacy := remains.PlanHandover(ctx, d.e, d.c)
	b.findings = append(b.findings, legacy.Findings...)
	d.HandsOver = legacy.CanHandOver
	d.HasFiles = legacy.HasFiles
	d.FileRule = legacy.Rule
	if legacy.Staying != nil {
		d.Staying = legacy.Staying[:min(len(legacy.Staying), mostNamed)]
		b.findings = append(b.findings, leadingNote("data/left", d.Old.String(), d.describeStaying(d.Staying)))
	}

	for _, a := range b.history {
		if a.Old.ID == d.Old.ID && a.Offered == d.Offered && d.HasFiles && a.FileRule.ByPlace {
			d.Yields = append(d.Yields, a.conflicts...)
		}
	}
	if d.Yields != nil {
		d.tell(findingConflict, actions.Warn, describeConflicts(d.Yields))
	}

	conflict := actions.NewFinding(findingConflict, actions.Warn, d.Old.String(), "")
	d.YieldsAll = actions.UnattendedIn(ctx).Names(d.Old, conflict) || b.env.NamesWarning(findingConflict)
	return d.planForCompose(ctx, legacy, b.replaced)
}

// mostNamed limits the places that a run stores.
const mostNamed = 200

// readHandover returns nil if the new container has run, and so has newer files.
func (x recreating) readHandover(ctx context.Context) (_ *remains.Handover, old, fresh *docker.Container, _ error) {
	old, unread := x.old(ctx)
	fresh, err := x.fresh(ctx)
	if err := cmp.Or(unread, err); err != nil || fresh == nil || fresh.State != docker.Created {
		return nil, nil, nil, err
	}

	h, err := x.FileRule.ReadHandover(ctx, x.e, old, fresh)
	return &h, old, fresh, err
}

// checkStep returns a step that changes nothing, and is done once check has passed.
func checkStep(key, name string, check func(context.Context, actions.Progress) error) actions.Step {
	passed := false
	return actions.Step{
		Key:     key,
		Name:    name,
		Looks:   true,
		Timeout: pullLimit,
		Done:    func(context.Context) (bool, error) { return passed, nil },
		Do: func(ctx context.Context, pr actions.Progress) error {
			err := check(ctx, pr)
			passed = err == nil
			return actions.NothingDone(err)
		},
		Undo:   undoNothing,
		Undone: alwaysTrue,
	}
}

// refuseConflicts fails before anything is stopped, for the files that nobody has given up.
func (x recreating) refuseConflicts(ctx context.Context, pr actions.Progress) error {
	if x.YieldsAll || actions.EnvIn(ctx).NamesWarning(findingConflict) {
		return nil
	}
	h, old, _, err := x.readHandover(ctx)
	if h == nil || err != nil || (x.Running && !lives(old)) { // once it is down, the run must go on
		return err
	}

	files := slices.DeleteFunc(h.Conflicts, func(name string) bool { return slices.Contains(x.Yields, name) })
	if len(files) == 0 {
		return nil
	}
	pr.Note(actions.Notes{noteConflicts: files})
	return errors.New(x.Old.Name + " " + describeConflicts(files))
}

// keyRegenerated is a step that only the runs of 0.6 and 0.7 have.
const keyRegenerated = "regenerated"

// reportOnlyCopies says what keeps the old container of such a run from expiring.
func (x recreating) reportOnlyCopies(ctx context.Context, pr actions.Progress) error {
	old, err := x.old(ctx)
	if err == nil {
		err = x.FileRule.CheckNothingLost(ctx, x.e, old, x.Old.Name, true)
	}
	if err != nil {
		pr.Note(actions.Notes{actions.NoteVerdict: {"Check " + x.Old.String() + ": the old container does not expire, since " + err.Error() + "."}})
	}
	return nil
}

// handingOverFirst copies the files once the old container has stopped, since it may write some as it exits.
// The new container gets its name only after that, so a resume knows whether the copy is whole.
func (x recreating) handingOverFirst(rename actions.Step) actions.Step {
	if !x.HandsOver {
		return rename
	}
	if x.HasFiles {
		rename.Name = "copy its files, and " + rename.Name
		rename.Timeout = pullLimit
		rename.ShowsWithin = actions.DefaultStepTimeout
	}

	do := rename.Do
	rename.Do = func(ctx context.Context, pr actions.Progress) error {
		if err := x.handOver(ctx, pr); err != nil {
			return actions.NothingDone(err)
		}
		return do(ctx, pr)
	}
	return rename
}

// handOver refuses no conflict: by now, that would roll the update back.
func (x recreating) handOver(ctx context.Context, pr actions.Progress) error {
	h, old, fresh, err := x.readHandover(ctx)
	if h == nil || err != nil {
		return err
	}
	if err := h.Files.Copy(ctx, x.e, old.ID, fresh.ID); err != nil {
		return err
	}

	notes := actions.Notes{noteExpires: {time.Now().Add(x.Retain).UTC().Format(time.RFC3339)}}
	if h.Data != nil {
		notes[noteCarried] = h.Data[:1]
	}
	switch staying := slices.Concat(h.Conflicts, x.Staying); {
	case h.LeftData != nil && x.FileRule.ByPlace:
		notes[noteOnlyCopy] = h.LeftData[:min(len(h.LeftData), mostNamed)]
		notes[actions.NoteVerdict] = []string{"Data left behind in " + x.Old.String() + ": " + x.describeStaying(slices.Concat(h.LeftData, x.findOthersStaying(h.LeftData)))}
	case staying != nil:
		notes[noteStaying] = staying[:min(len(staying), mostNamed)]
		notes[actions.NoteVerdict] = []string{x.Old.String() + ": " + x.describeStaying(staying)}
	}
	if len(notes) > 1 {
		pr.Note(notes)
	}
	return nil
}

func (x recreating) findOthersStaying(named []string) []string {
	return slices.DeleteFunc(slices.Clone(x.Staying), func(place string) bool { return slices.Contains(named, place) })
}
