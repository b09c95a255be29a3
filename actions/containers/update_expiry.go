package containers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/containers/carryover"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

const defaultRetention = 7 * 24 * time.Hour

func checkKeep(text string) error {
	if span, err := human.ParseSpan(text); err != nil || span <= 0 {
		return errors.New("use a time such as 12h or 7d")
	}
	return nil
}

func (b *recreateBuilder) retentionOn(e *docker.Engine) time.Duration {
	asked, _ := human.ParseSpan(b.args["keep"]) // 0 if it was not given
	return cmp.Or(asked, e.Spec().Updates.Keep, defaultRetention)
}

// describeKeeping says what becomes of the old container, which is kept under the given name.
func (d *draft) describeKeeping(name string) string {
	text := "the old container is kept as " + name + " for a rollback, for " + human.Span(d.Retain)
	hasVolume := slices.ContainsFunc(d.c.Storage, func(s docker.Storage) bool { return s.Volume != "" })
	if d.c.Project != "" && hasVolume {
		text += "; until then, `docker compose down -v` cannot delete its volumes"
	}
	return text
}

// expired is a container or an image that an earlier update kept, and whose time is over.
type expired struct {
	fleet.Target
	Successor  string `json:"successor,omitempty"`   // of a container, by name
	HandedOver bool   `json:"handed_over,omitempty"` // that one got its files, and may have changed them since
	Serves     bool   `json:"serves,omitempty"`      // that one must be working
	Files      string `json:"files,omitempty"`       // the places that are deleted with the container, for people
	Image      string `json:"image,omitempty"`       // the ID of an image

	FileRule carryover.Rule `json:"start_files,omitzero"`
}

// findExpired returns the containers and images that earlier updates of the chosen containers have kept, and
// whose time is over. An update that stated no time keeps them for ever.
func (b *recreateBuilder) findExpired(ctx context.Context, chosen []*docker.Container) (found []expired) {
	due := map[string][]attempt{} // by engine
	seen := map[string]bool{}     // by the old container's ID
	for _, a := range slices.Backward(b.history) {
		isChosen := slices.ContainsFunc(chosen, func(c *docker.Container) bool {
			isSuccessor := c.Engine == a.Old.Scope && c.Name == a.Old.Name
			return isSuccessor && !a.isWayBackFor(c) && !isHeld(ctx, b.env, c.Target())
		})
		isOver := a.Retain > 0 && b.env.Now().Sub(a.ended) >= a.Retain
		keptOldContainer := a.outcome == installed && !seen[a.Old.ID]
		keptNewImage := a.isRejected()

		if isChosen && isOver && (keptOldContainer || keptNewImage) {
			due[a.Old.Scope] = append(due[a.Old.Scope], a)
		}
		seen[a.Old.ID] = true
	}

	for _, name := range slices.Sorted(maps.Keys(due)) {
		e, _ := b.engines.Engine(name)
		own, err := b.findExpiredOn(ctx, e, due[name])
		if err != nil {
			b.findings = append(b.findings, leadingNote("expired/unread", name, "the old containers from earlier updates are not removed yet: "+fleet.Reason(err)))
		}
		found = append(found, own...)
	}
	return found
}

// works reports whether a container is known to do its job.
func works(c *docker.Container) bool {
	isUnready := c.Health == docker.Unhealthy || c.Health == docker.Starting
	return c.State == docker.Running && !isUnready && !c.IsInCrashLoop(time.Now())
}

// isWayBackFor reports whether the container that an update has kept may still be needed, because its successor does not work.
func (a attempt) isWayBackFor(successor *docker.Container) bool {
	hasNoWorkingOld := a.isRejected() || a.Started.IsZero()
	isFinishedJob := !a.Running && completed(successor)
	return !works(successor) && !hasNoWorkingOld && !isFinishedJob
}

func (b *recreateBuilder) findExpiredOn(ctx context.Context, e *docker.Engine, due []attempt) (found []expired, _ error) {
	ctx, cancel := bound.Silence(ctx, prepareLimit)
	defer cancel()

	// A fast clock on this machine must not delete the way back, so the slower of the two counts.
	theirs, err := e.Now(ctx)
	if err != nil {
		return nil, err
	}
	now := b.env.Now().Add(min(time.Until(theirs), 0).Truncate(time.Minute))
	due = slices.DeleteFunc(due, func(a attempt) bool { return now.Sub(a.ended) < a.Retain })

	images, err := e.Images(ctx, false)
	if err != nil {
		return nil, err
	}

	for _, image := range slices.Concat(images.List, images.Gone) {
		users := len(image.Users)
		for _, c := range image.Users {
			if x, goes := b.isDisposable(ctx, e, c, due); goes {
				found = append(found, x)
				users--
			}
		}

		wasLeft := slices.ContainsFunc(due, func(a attempt) bool {
			if a.isRejected() {
				return image.ID == a.Offered || hasDigest(image.Digests, a.Offered)
			}
			return image.ID == a.OldImage
		})
		spec := e.Spec()
		t := fleet.Target{Kind: fleet.KindImage, Scope: spec.Name, Name: image.Name(), Site: spec.Site, Environment: spec.Environment}
		if wasLeft && users == 0 && !hasOwnTag(image.Tags) && !isHeld(ctx, b.env, t) {
			found = append(found, expired{Target: t, Image: image.ID})
		}
	}
	return found, nil
}

// isDisposable reports whether c was kept by one of the attempts, and has nothing that would be missed.
func (b *recreateBuilder) isDisposable(ctx context.Context, e *docker.Engine, c *docker.Container, due []attempt) (x expired, _ bool) {
	t := c.Target()
	i := slices.IndexFunc(due, func(a attempt) bool { return a.outcome == installed && standsFor(c, a.Old.ID) && c.Name == a.aside() })
	if i < 0 || lives(c) || isHeld(ctx, b.env, t) {
		return x, false
	}

	a := due[i]
	x = expired{Target: t, Successor: a.Old.Name, Serves: a.Running && !a.Job, FileRule: a.FileRule}
	x.HandedOver = a.HandsOver && !a.leftData && c.Started.Before(a.ended)
	err := errors.New("an older Ringside kept it, and it may have the only copy of a file")
	if !a.isUnversioned {
		err = x.checkUnneeded(ctx, e, c)
	}
	if err != nil {
		f := leadingNote("expired/data", t.String(), "has expired, but is not removed: "+err.Error())
		b.findings = append(b.findings, f.Advise("; to delete it, run ", advice.Command("containers remove", t.String())))
		return x, false
	}

	x.Files = b.nameDeletedFiles(ctx, e, c, a)
	return x, true
}

// nameDeletedFiles adds a note of the files that only the kept container c has, and returns their places.
func (b *recreateBuilder) nameDeletedFiles(ctx context.Context, e *docker.Engine, c *docker.Container, a attempt) string {
	files, err := a.FileRule.ReadStaying(ctx, e, c, a.Old.Name, a.stayed)
	places := files.String()
	switch {
	case err != nil:
		places = "its files outside volumes, which could not be listed"
	case places == "":
		return ""
	}

	text := "has expired, and is deleted with " + places + "; to fetch them first: " + carryover.DescribeFetch(c.Name, files.Roots)
	b.findings = append(b.findings, leadingNote("expired/files", c.Target().String(), text))
	b.findings = append(b.findings, findDetails(c.Target(), files)...)
	return places
}

// checkUnneeded returns an error if the kept container c is the last that works, or has files of its own.
func (x expired) checkUnneeded(ctx context.Context, e *docker.Engine, c *docker.Container) error {
	successor, err := e.Get(ctx, x.Successor)
	isHeir := err == nil && succeeds(successor, c) // one that Compose has made got no files
	switch {
	case err != nil:
		return err
	case x.Serves && !works(successor):
		return errors.New(x.Successor + " does not work")
	}
	return x.FileRule.CheckNothingLost(ctx, e, c, successor.ID, x.HandedOver && isHeir)
}

// hasOwnTag reports whether somebody other than Ringside has given an image a name.
func hasOwnTag(tags []string) bool {
	return slices.ContainsFunc(tags, func(tag string) bool { return !docker.IsOwnTag(tag) })
}

// addFreeing puts the removals first, while the successors that they were compared with still have their
// names. They lose no data, so they neither fail the update nor stand in the way of its rollback.
func addFreeing(p *actions.Plan, engines Engines, all []expired) (added int) {
	var steps []actions.Step
	for _, x := range all {
		e, known := engines.Engine(x.Scope)
		if !known {
			continue
		}

		step := x.removeContainer(e)
		if x.Image != "" {
			step = x.removeImage(e)
		}
		step.Key, step.Target, step.Stage = "free", x.Target, len(steps)
		if len(p.Steps) > 0 {
			step.Undo, step.Undone = undoNothing, alwaysTrue
		} else {
			step.Final = "it is deleted"
		}
		step.Expects.Unjudged = true
		steps = append(steps, step)
		p.Targets = append(p.Targets, x.Target)
	}

	for i := range p.Steps {
		p.Steps[i].Stage += len(steps)
	}
	p.Steps = append(steps, p.Steps...)
	return len(steps)
}

func leftOutIf(err error) error {
	if err == nil {
		return nil
	}
	return actions.LeftOut(err)
}

func (x expired) removeContainer(e *docker.Engine) actions.Step {
	isUnneeded := func(ctx context.Context) error {
		c, err := e.Get(ctx, x.ID)
		if err != nil {
			return actions.LeftOut(err)
		}
		if lives(c) || c.Name != x.Name {
			return actions.LeftOut(errors.New("it is in use again"))
		}
		return leftOutIf(x.checkUnneeded(ctx, e, c))
	}

	return actions.Step{Name: "remove " + x.String() + " for good: its time for a rollback is over",
		Requires: []actions.Precondition{{Text: "the container holds no data of its own", Holds: isUnneeded}},
		Done:     holdsFor(e, x.ID, func(c *docker.Container) bool { return c == nil }),
		Do: func(ctx context.Context, pr actions.Progress) error {
			if x.Files != "" { // the verdict has it only if the step succeeds
				pr.Note(actions.Notes{actions.NoteVerdict: {"Deleted with " + x.String() + ": " + x.Files + "."}})
			}
			return leftOutIf(carryover.Remove(ctx, pr, e, x.ID, false, false))
		},
	}
}

func (x expired) removeImage(e *docker.Engine) actions.Step {
	hasNoName := func(ctx context.Context) error {
		tags, err := e.Names(ctx, x.Image)
		if hasOwnTag(tags) {
			err = fmt.Errorf("it has been tagged as %s", tags[0])
		}
		return leftOutIf(err)
	}

	return actions.Step{Name: "remove the unused image " + x.String() + " for good",
		Requires: []actions.Precondition{{Text: "nobody has tagged it", Holds: hasNoName}},
		Done:     func(ctx context.Context) (bool, error) { return e.LacksImage(ctx, x.Image) },
		Do:       func(ctx context.Context, _ actions.Progress) error { return leftOutIf(e.DropImage(ctx, x.Image)) },
	}
}
