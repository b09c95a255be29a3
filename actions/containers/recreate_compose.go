package containers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ringside/actions"
	"ringside/actions/containers/carryover"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// Compose takes a kept container for one of the project's: "start" runs it beside its successor, and
// "up" removes it. Labels cannot be changed, so the container gives way to a copy without Compose's
// labels. A rollback copies that again, with them.

// labelCopies counts how often the container has been copied. The lowest number is the complete one.
const labelCopies = "ringside.copies"

func isHidden(c *docker.Container) bool { return c.Labels[docker.LabelCopyOf] != "" && c.Project == "" }

func standsFor(c *docker.Container, id string) bool {
	return c.ID == id || c.Labels[docker.LabelCopyOf] == id
}

func timesCopied(c *docker.Container) int {
	n, _ := strconv.Atoi(c.Labels[labelCopies]) // 0 for an original
	return n
}

func (d *draft) keepsImageName() bool { return d.Ref == d.c.Image+":"+d.c.Tag && !d.c.Pinned }

// planForCompose decides whether the old container is hidden from Compose.
func (d *draft) planForCompose(ctx context.Context, behind carryover.Legacy, replaced []*docker.Container) error {
	if d.c.Project == "" {
		return nil
	}

	d.Compose = d.keepsImageName() && d.c.Labels[docker.LabelComposeImage] != ""
	if d.c.Labels[docker.LabelComposeImage]+d.c.Labels["com.docker.compose.config-hash"] == "" {
		return nil // Compose built only its image, and ignores the container
	}

	all, err := d.e.ListAround(ctx, "[project]", func(all []*docker.Container) []*docker.Container {
		return sharing.Picture{Containers: all}.Where(func(c *docker.Container) bool { return c.Project == d.c.Project })
	})
	if err != nil {
		return err
	}

	var obstacle string
	switch {
	case hasLastingTie(d.c, all, replaced):
		obstacle = "it shares a link or a namespace with another container"
	case d.old.ImageGone():
		obstacle = "the engine no longer has its image"
	case behind.Uncopyable != nil:
		obstacle = behind.Uncopyable.Error()
	default:
		d.Hides = true
		return nil
	}

	level, err := d.gradeRunningTwice(ctx)
	if err != nil {
		return err
	}
	d.tell(findingVisible, level, "`docker compose restart` would run the old container beside the new one. Ringside cannot hide the old one from Compose, since "+obstacle+"; update it with Compose")
	return nil
}

const findingVisible = "compose/visible"

// gradeRunningTwice returns the level of the harm if the old container ran beside the new one.
func (d *draft) gradeRunningTwice(ctx context.Context) (actions.Level, error) {
	if len(sharing.Picture{}.WrittenThrough(d.c.Storage...)) == 0 {
		return actions.Note, nil
	}

	successor := *d.c
	successor.ID = d.Token
	server, err := sharing.SecondServer(ctx, d.e, d.c, []*docker.Container{&successor})
	if server != nil {
		return actions.Block, nil
	}
	return actions.Warn, err
}

// hasLastingTie reports whether a copy of c, with its new ID, would break a link or a shared namespace.
// A rollback mends only the shared network of a container that is itself replaced.
func hasLastingTie(c *docker.Container, all, replaced []*docker.Container) bool {
	isReplaced := func(ref string) bool {
		return slices.ContainsFunc(replaced, func(o *docker.Container) bool { return o.Is(ref) })
	}
	canBeMended := func(guest *docker.Container) bool {
		onlyNetwork := guest.Links == nil && guest.Joins.PID == "" && guest.Joins.IPC == ""
		return onlyNetwork && (guest.ID == c.ID || isReplaced(guest.ID))
	}

	if isGuest := c.Links != nil || c.Joins != (docker.Joins{}); isGuest && !canBeMended(c) {
		return true
	}
	return slices.ContainsFunc(all, func(o *docker.Container) bool { return sharing.IsTiedTo(o, c) && !isHidden(o) && !canBeMended(o) })
}

// checkNoGuestIsLeft returns an error if a container that was not hidden still needs the ID of old.
func (x recreating) checkNoGuestIsLeft(ctx context.Context, old *docker.Container) error {
	all, err := x.e.Brief(ctx)
	if i := slices.IndexFunc(all, func(o *docker.Container) bool { return sharing.IsTiedTo(o, old) && !isHidden(o) }); i >= 0 {
		return errors.New(all[i].Name + " shares its network")
	}
	return err
}

// rejoinRestored ties a restored container to its owner, which has been restored before it.
func (x recreating) rejoinRestored(ctx context.Context, spec *docker.Spec) error {
	for _, o := range x.Owners {
		owner, err := recreating{recreation: recreation{Old: fleet.Target{ID: o.ID}}, e: x.e}.old(ctx)
		if err != nil {
			return err
		}
		spec.Join(o.Kind, owner.ID)
	}
	return nil
}

// warnOfCompose makes a step log that Compose still sees the old container, since --yes prints no notes.
func (x recreating) warnOfCompose(step actions.Step) actions.Step {
	if do := step.Do; x.Compose && !x.Hides {
		step.Do = func(ctx context.Context, pr actions.Progress) error {
			pr.Log("Compose may start the old container beside the new one; before you use Compose, run: %s", advice.Command("containers remove", x.Old.Scope+"/"+x.aside()))
			return do(ctx, pr)
		}
	}
	return step
}

// copies returns the copies of the old container. There are two while one is being made from the other.
func (x recreating) copies(ctx context.Context) ([]*docker.Container, error) {
	list, err := x.e.Labelled(ctx, docker.LabelCopyOf+"="+x.Old.ID)
	slices.SortFunc(list, func(a, b *docker.Container) int { return timesCopied(a) - timesCopied(b) })
	return list, err
}

// copyName is the name of a copy until the container that it was made from is gone.
func (x recreating) copyName() string { return docker.KeptName(x.Old.Name+"-copy", x.Old.ID) }

func (x recreating) hide() actions.Step {
	return actions.Step{Key: "hide", Name: "keep the old container as a copy that Compose does not see", Timeout: pullLimit,
		Done: is(x.old, func(c *docker.Container) bool { return isHidden(c) && c.Name != x.copyName() }),
		Do: func(ctx context.Context, pr actions.Progress) error {
			err := x.exchangeOld(ctx, pr, isHidden)
			if errors.Is(err, actions.ErrNothingDone) {
				return fmt.Errorf("%w; resume the run before you use Compose, which would start %s too", err, x.aside())
			}
			if err != nil {
				return err
			}
			return x.retagForCompose(ctx)
		},
		UndoRequires: []actions.Precondition{x.unclaimed()},
		Undo: func(ctx context.Context, pr actions.Progress) error {
			if _, err := x.fresh(ctx); err != nil {
				return actions.NothingDone(err)
			}
			return x.exchangeOld(ctx, pr, func(c *docker.Container) bool { return !isHidden(c) })
		},
		Undone: func(ctx context.Context) (bool, error) {
			if _, err := x.e.Get(ctx, x.copyName()); !docker.IsNotFound(err) {
				return false, err
			}
			return is(x.old, func(c *docker.Container) bool { return !isHidden(c) })(ctx)
		},
	}
}

// exchangeOld replaces the old container with its opposite, unless it is as wanted. It can be killed
// and called again at any point.
func (x recreating) exchangeOld(ctx context.Context, pr actions.Progress, wanted func(*docker.Container) bool) error {
	old, err := x.settleCopy(ctx, pr)
	if err != nil || wanted(old) {
		return err
	}
	if lives(old) {
		return actions.NothingDone(errors.New(old.Name + " is running"))
	}

	if err := x.copyOld(ctx, old); err != nil {
		_, left := x.settleCopy(ctx, pr)
		return cmp.Or(left, actions.NothingDone(err))
	}
	if err := carryover.Remove(ctx, pr, x.e, old.ID, false, false); err != nil {
		return err
	}
	_, err = x.settleCopy(ctx, pr)
	return err
}

// settleCopy names a finished copy, or removes an unfinished one. It returns the old container.
func (x recreating) settleCopy(ctx context.Context, pr actions.Progress) (*docker.Container, error) {
	old, err := x.old(ctx)
	if err != nil {
		return nil, err
	}

	switch made, err := x.e.Get(ctx, x.copyName()); {
	case docker.IsNotFound(err):
		return old, nil
	case err != nil:
		return nil, err
	case !standsFor(made, x.Old.ID):
		return nil, fmt.Errorf("another container has the name %s", made.Name)
	case made.ID == old.ID:
		return old, x.e.Rename(ctx, old.ID, x.aside())
	default:
		return old, carryover.Remove(ctx, pr, x.e, made.ID, false, false)
	}
}

func (x recreating) copyOld(ctx context.Context, old *docker.Container) error {
	original, err := x.e.Original(ctx, old.ID)
	if err != nil {
		return err
	}

	spec := original.Successor(old.ImageID, nil)
	if spec.IsNamedAfter(old.ID) { // a kept copy may have its own ID as its host name
		spec.Config.Hostname = fmt.Sprintf("%.12s", x.Old.ID)
	}
	spec.SetLabel(docker.LabelCopyOf, x.Old.ID)
	spec.SetLabel(labelCopies, strconv.Itoa(timesCopied(old)+1))
	x.FileRule.LabelConfigs(&spec)
	needsTag := false
	if isHidden(old) {
		if err := x.rejoinRestored(ctx, &spec); err != nil {
			return err
		}

		// The container must have its image by name again, and Compose must not update it once more.
		spec.Config.Image = cmp.Or(x.OldRef, x.Ref)
		needsTag = !strings.Contains(spec.Config.Image, "@") && !namesID(spec.Config.Image, old.ImageID)
		spec.ShowToCompose()
	} else {
		if err := x.checkNoGuestIsLeft(ctx, old); err != nil {
			return err
		}
		spec.HideFromCompose()
	}

	var id string
	if needsTag {
		id, err = x.createUnderTag(ctx, old, spec)
	} else {
		id, _, err = x.e.Create(ctx, x.copyName(), spec)
	}
	if err != nil {
		return err
	}
	made, err := x.e.Get(ctx, id)
	if err != nil {
		return err
	}
	if err := x.e.Attach(ctx, made, spec); err != nil {
		return err
	}
	return carryover.CopyWhole(ctx, x.e, old, id)
}

// namesID reports whether ref is an image's ID, or the beginning of it.
func namesID(ref, id string) bool {
	return len(ref) >= 12 && strings.HasPrefix(strings.TrimPrefix(id, "sha256:"), strings.TrimPrefix(ref, "sha256:"))
}
