package inplace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/containers/remains"
	"ringside/actions/planning/guards"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// keptReleases is how many releases keep their files and images, unless keep_images says otherwise.
const keptReleases = 5

func (r *run) finish(ctx context.Context, pr actions.Progress) error {
	now, _ := r.read(ctx) // conclude reports a failure
	verdict := describeRestarting(r.s, now.members)
	if r.loginAdvice != "" {
		verdict = append(verdict, r.loginAdvice)
	}
	if verdict != nil {
		pr.Note(actions.Notes{actions.NoteVerdict: verdict})
	}
	return r.conclude(ctx, pr, r.Will.Run, record.Finished)
}

// describeRestarting names the parts that the engine keeps starting again. One that exits with 0
// fails no release, since some are written to repeat that way.
func describeRestarting(s fleet.Service, members []*docker.Container) (lines []string) {
	for _, c := range members {
		if c.State == docker.Restarting {
			logs := advice.Command("services logs", s.Name).With("role", c.Service)
			lines = append(lines, fmt.Sprintf("%s does not stay up: it exits with code %d, and is restarted. To see why, run: %s", c.Service, c.ExitCode, logs))
		}
	}
	return lines
}

// conclude records which release is live, and then removes what nothing needs any more.
func (r *run) conclude(ctx context.Context, pr actions.Progress, live string, end record.Phase) error {
	defer r.store.release()
	now, err := r.read(ctx)
	if err != nil {
		return err
	}

	err = r.amendHistory(ctx, func(h *record.History) {
		h.Change.Phase = end
		if now.layoutOf(live) != nil {
			r.markLive(h, now, live)
			r.forgetOld(h, live)
		}
		now.History = *h
	})
	if err != nil || now.layoutOf(live) == nil {
		return err
	}

	if err := cmp.Or(r.removeLeftovers(ctx, pr, now, live), r.prune(ctx, now, live)); err != nil {
		pr.Log("warning: cleanup failed, and the next release will try again: %v", err)
	}
	return nil
}

func (r *run) markLive(h *record.History, now state, live string) {
	for i, release := range h.Releases {
		h.Releases[i].Kept = release.Run == live
	}

	release := h.Release(live)
	layout := *release.Layout // histories share it
	release.Layout = &layout
	release.Colour = r.From
	if h.Change.Phase == record.Finished {
		release.Colour = r.To
	}
	if h.Change.Phase == record.Finished && !r.isRollback() {
		layout.Previous = r.Was.Run
		layout.Saved = h.Change.Saved
	}

	release.Needs = nil
	layout.Members = slices.Clone(layout.Members)
	for i, m := range layout.Members {
		switch {
		case m.Name == r.s.Compose.Service:
		case slices.ContainsFunc(now.containersOf(m.Name), services.IsActive):
			release.Needs = append(release.Needs, record.Need{Engine: r.s.Engines[0], Part: m.Name})
		case h.Change.Phase == record.Finished && !r.isStandIn: // the watch has seen it exit with 0
			layout.Members[i].Job = true
		}
	}
}

// forgetOld drops the layouts of all but the newest releases, and any copy of data but the live one's.
func (r *run) forgetOld(h *record.History, live string) {
	previous := h.Release(live).Layout.Previous
	for i, release := range h.Releases {
		switch {
		case release.Run == live, release.Layout == nil:
		case i >= cmp.Or(r.s.KeepImages, keptReleases) && release.Run != previous:
			h.Releases[i].Layout = nil
		default:
			layout := *release.Layout
			layout.Saved = ""
			h.Releases[i].Layout = &layout
		}
	}
}

// removeLeftovers removes the containers of dropped parts, and blue-green's once they are no way back. Their volumes stay.
func (r *run) removeLeftovers(ctx context.Context, pr actions.Progress, now state, live string) (err error) {
	layout := now.layoutOf(live)
	for _, c := range slices.Concat(now.members, now.colours) {
		isDropped := c.Labels[labelPart] != "" && layout.Member(c.Service).Name == ""
		isOldColour := slices.Contains(now.colours, c) && c.Labels[fleet.LabelRun] != layout.Previous
		if (isDropped || isOldColour) && !services.IsActive(c) {
			err = errors.Join(err, remains.Remove(ctx, pr, r.engine, c.ID, false, false))
		}
	}
	return err
}

func (r *run) prune(ctx context.Context, now state, live string) error {
	kept := []string{now.Change.Saved, now.layoutOf(live).Saved}
	var images []string
	for _, release := range now.Releases {
		if release.Layout != nil {
			kept = append(kept, release.Run)
			for _, m := range release.Layout.Members {
				images = append(images, m.Image)
			}
		}
	}

	err := r.store.open(ctx, nil, func(w workshop) error {
		_, err := w.run(ctx, pruneScript, "", kept...)
		return err
	})
	return errors.Join(err, r.pruneImages(ctx, images))
}

// pruneImages removes the service's pinned names, except the kept ones. With keep_images, it also
// removes the name that an image was pulled by, which would keep it on the disk.
func (r *run) pruneImages(ctx context.Context, kept []string) error {
	found, err := r.engine.Images(ctx, false)
	if err != nil {
		return err
	}

	for _, image := range found.List {
		for _, name := range image.Tags {
			switch {
			case !strings.HasPrefix(name, r.imagePrefix()), slices.Contains(kept, name), r.isHeld(ctx, image):
			case r.s.KeepImages > 0 && r.isOnlyFor(image, name):
				err = errors.Join(err, r.engine.DropImage(ctx, image.ID))
			default:
				err = errors.Join(err, r.engine.Untag(ctx, name))
			}
		}
	}
	return err
}

// isOnlyFor reports whether an image has no container, and no name but a pinned one and its origin.
func (at server) isOnlyFor(image *docker.Image, pinned string) bool {
	isOther := func(tag string) bool {
		return tag != pinned && at.pinnedName(image.ID, record.Member{Named: tag}) != pinned
	}
	return len(image.Users) == 0 && len(image.Tags) <= 2 && !slices.ContainsFunc(image.Tags, isOther)
}

func (r *run) isHeld(ctx context.Context, image *docker.Image) bool {
	var targets []fleet.Target
	for _, name := range append([]string{services.Short(image.ID)}, image.Tags...) {
		targets = append(targets, fleet.Target{Kind: fleet.KindImage, Scope: r.engine.Spec().Name, Name: name, Environment: r.s.Environment})
	}
	return guards.Held(ctx, r.env, targets) != nil
}
