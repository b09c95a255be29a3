package containers

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/containers/carryover"
	"ringside/actions/running/verdict"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/docker/layer"
	"ringside/backends/fleet"
)

// Notes of the steps that handle files. They are stored.
const (
	noteConflicts = "file-conflicts"  // the files that both the old container and the new image have changed
	noteUndecided = "files-undecided" // see carryover.Handover.FindUndecided
	noteRoots     = "files-roots"     // see carryover.Staying
	noteGivenUp   = "files-given-up"  // see carryover.Handover
	noteStaying   = "files-staying"   // the places that only the old container has
	noteDetails   = "files-details"   // the same, by directory, if those are more
	noteOnlyCopy  = "only-copy"       // those of them with a database or users' data
	noteCarried   = "data-carried"    // such data that the new container got
	noteUnlisted  = "files-unlisted"  // all those are unknown
	noteExpires   = "expires"         // when the old container's time is over
)

const (
	findingConflict  = "data/conflict"
	findingUndecided = "data/undecided"
)

// Keys of those steps.
const (
	keyCompareFiles = "compare-files"
	keyListFiles    = "list-files"
)

func describeConflicts(files []string) string {
	return "would lose its own " + human.Few(files, 3) + ", which the new image changes too; mount it as a volume, or accept " + findingConflict + " to use the image's version"
}

// findDetails returns the note that only --verbose and JSON show, if it says more than the top directories.
func findDetails(t fleet.Target, files carryover.Staying) []actions.Finding {
	if files.Details == nil {
		return nil
	}
	return []actions.Finding{actions.NewFinding("data/left-details", actions.Note, t.String(), "its files, by directory: "+files.DescribeDetails())}
}

// planFiles also reports what an earlier run has found, since only a run can look into the new image.
func (b *recreateBuilder) planFiles(ctx context.Context, d *draft) error {
	var earlier carryover.Rule
	if i := slices.IndexFunc(b.history, func(a attempt) bool { return a.Token == d.c.Labels[labelRecreated] }); i >= 0 {
		earlier = b.history[i].FileRule
	}

	legacy := carryover.PlanHandover(ctx, d.e, d.c, earlier)
	b.findings = append(b.findings, legacy.Findings...)
	d.HandsOver = legacy.CanHandOver
	d.HasFiles = legacy.HasFiles
	d.FileRule = legacy.Rule
	if len(legacy.Staying.Tops) > 0 {
		b.findings = append(b.findings, leadingNote("data/left", d.Old.String(), legacy.Staying.Explain(d.aside())))
		b.findings = append(b.findings, findDetails(d.Old, legacy.Staying)...)
	}

	var undecided []string
	for _, a := range b.history {
		if a.Old.ID == d.Old.ID && a.Offered == d.Offered && d.HasFiles && !a.isUnversioned {
			d.Yields = append(d.Yields, a.conflicts...)
			undecided = legacy.StillUndecided(a.undecided)
		}
	}
	if len(undecided) > 0 {
		d.tell(findingUndecided, actions.Block, carryover.DescribeUndecided(undecided))
	}
	if d.Yields != nil {
		d.tell(findingConflict, actions.Warn, describeConflicts(d.Yields))
	}

	conflict := actions.NewFinding(findingConflict, actions.Warn, d.Old.String(), "")
	d.YieldsAll = actions.UnattendedIn(ctx).Names(d.Old, conflict) || b.env.NamesWarning(findingConflict)

	if d.c.Project != "" && !d.keepsImageName() {
		text := "change the Compose file of " + d.c.Project + " too, or Compose will bring the old image back"
		b.findings = append(b.findings, leadingNote("compose/outdated", d.Old.String(), text))
	}
	return d.planForCompose(ctx, legacy, b.replaced)
}

// readHandover returns nil if the new container has run, and so has newer files.
func (x recreating) readHandover(ctx context.Context) (_ *carryover.Handover, old, fresh *docker.Container, _ error) {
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

// refuseConflicts fails before anything is stopped, for the files that nobody has given up or decided about.
func (x recreating) refuseConflicts(ctx context.Context, pr actions.Progress) error {
	h, old, _, err := x.readHandover(ctx)
	if h == nil || err != nil || (x.Running && !lives(old)) { // once it is down, the run must go on
		return err
	}

	if places := h.FindUndecided(ctx, x.e, old); len(places) > 0 {
		pr.Note(actions.Notes{noteUndecided: places})
		return errors.New(x.Old.Name + " " + carryover.DescribeUndecided(places))
	}
	if x.YieldsAll || actions.EnvIn(ctx).NamesWarning(findingConflict) {
		return nil
	}

	files := slices.DeleteFunc(h.Conflicts, func(name string) bool { return slices.Contains(x.Yields, name) })
	if len(files) == 0 {
		return nil
	}
	pr.Note(actions.Notes{noteConflicts: files})
	return errors.New(x.Old.Name + " " + describeConflicts(files))
}

// handover holds what the steps that copy and list a container's files share.
type handover struct {
	recreating
	givenUp []string // by this process
}

// before makes a step copy the files first. The old container has stopped by then, since it may write some as it exits.
// The step names or starts the new container, so a resume knows whether the copy is whole.
func (x *handover) before(step actions.Step) actions.Step {
	if x.HasFiles {
		step.Name = "copy its files, and " + step.Name
		step.Timeout += pullLimit
		step.ShowsWithin = actions.DefaultStepTimeout
	}

	do := step.Do
	step.Do = func(ctx context.Context, pr actions.Progress) error {
		if err := x.copyFiles(ctx, pr); err != nil {
			return actions.NothingDone(err)
		}
		return do(ctx, pr)
	}
	return step
}

// copyFiles refuses no conflict: by now, that would roll the update back.
func (x *handover) copyFiles(ctx context.Context, pr actions.Progress) error {
	if !x.HandsOver {
		return nil
	}
	h, old, fresh, err := x.readHandover(ctx)
	if h == nil || err != nil {
		return err
	}
	if err := h.Files.Copy(ctx, x.e, old.ID, fresh.ID); err != nil {
		return err
	}

	x.givenUp = h.GivenUp
	if h.GivenUp != nil {
		pr.Note(actions.Notes{noteGivenUp: h.GivenUp})
	}
	return nil
}

// listFiles never fails the update. Without its notes, the old container expires only if the new one has all its data.
func (x *handover) listFiles(ctx context.Context, pr actions.Progress) error {
	givenUp := x.givenUp
	for _, s := range x.p.Recorded {
		if s.Target.ID == x.Old.ID {
			givenUp = slices.Concat(givenUp, s.Notes[noteGivenUp])
		}
	}

	o, err := x.readOutcome(ctx, givenUp)
	if err != nil {
		pr.Note(actions.Notes{noteUnlisted: {"yes"}, actions.NoteVerdict: {"Not checked: which files stay in " + x.aside() + ": " + fleet.Reason(err) + "."}})
		return nil
	}

	notes := actions.Notes{noteExpires: {time.Now().Add(x.Retain).UTC().Format(time.RFC3339)}}
	lists := actions.Notes{noteCarried: o.Carried, noteOnlyCopy: o.OnlyCopy, noteStaying: layer.Paths(o.Tops), noteDetails: layer.Paths(o.Details), noteRoots: o.Roots}
	for key, places := range lists {
		if len(places) > 0 {
			notes[key] = places
		}
	}
	if len(o.Tops) > 0 {
		notes[actions.NoteVerdict] = x.describeOutcome(o)
	}
	if len(notes) > 1 {
		pr.Note(notes)
	}
	return nil
}

func (x *handover) readOutcome(ctx context.Context, givenUp []string) (carryover.Outcome, error) {
	old, unread := x.old(ctx)
	fresh, err := x.fresh(ctx)
	if unread != nil || fresh == nil {
		return carryover.Outcome{}, cmp.Or(unread, err, errors.New("the new container has been removed"))
	}
	return x.FileRule.ReadOutcome(ctx, x.e, old, fresh.ID, givenUp)
}

func (x *handover) describeOutcome(o carryover.Outcome) (lines []string) {
	if o.OnlyCopy != nil {
		lines = append(lines, "Data left behind in "+x.Old.String()+": only the old container has "+human.Few(o.OnlyCopy, 3)+", so it does not expire.")
	}
	lines = append(lines, x.Old.String()+": "+o.Explain(x.aside()))
	if o.Details != nil {
		lines = append(lines, verdict.FilesByDirectory+x.aside()+": "+o.DescribeDetails()+".")
	}
	return lines
}
