package inplace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/containers/carryover"
	"ringside/actions/planning/guards"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// keptReleases is how many releases keep their files and images, unless keep_images says otherwise.
const keptReleases = 5

// finisher ends a change, in either direction: it records the live release, and cleans up.
type finisher struct {
	*server
	plan    *params
	env     *actions.Env
	store   *store
	journal journal
	visitor *siteVisitor

	isStandIn bool // it only ends the change of a run that has died
	homeWorks bool // see describeFrontPage

	keepsLastGood bool // no request has shown that the release of a way back can use the data
}

func (f *finisher) finish(ctx context.Context, pr actions.Progress) error {
	now, err := f.read(ctx)
	if err != nil {
		return err
	}

	var verdict []string
	if f.plan.isRollback() && !f.isStandIn {
		if verdict, err = f.checkReturnServes(ctx, now); err != nil {
			return err
		}
	}
	if !f.isStandIn { // a further release may replace those parts
		verdict = append(verdict, describeRestarting(f.service, now.members)...)
	}
	verdict = append(verdict, f.describeFrontPage(ctx)...)
	verdict = append(verdict, f.describeBrokenRoutes(ctx)...)
	if f.visitor.loginAdvice != "" {
		verdict = append(verdict, f.visitor.loginAdvice)
	}
	if !f.plan.isRollback() && !f.isStandIn && now.isSameRelease(f.plan.Was.Run, f.plan.Will.Run) {
		verdict = append(verdict, "This release was live already, so the previous release and its saved data stay as they were.")
	}
	if verdict != nil {
		pr.Note(actions.Notes{actions.NoteVerdict: verdict})
	}
	return f.conclude(ctx, pr, f.plan.Will.Run, record.Finished)
}

// checkReturnServes keeps a rollback unfinished if its release fails, so that the copy for --with-data stays.
func (f *finisher) checkReturnServes(ctx context.Context, now state) (verdict []string, _ error) {
	release := f.asUsersGetIt(f.plan.To)
	release.HomeWorked = f.plan.homeWorkedIn(now, f.plan.Will.Run)
	release.Proxies = nil // the watch has had their counts

	found := f.plan.servingTest(f.service).Test(ctx, release)
	if found.Serves() {
		return nil, nil
	}
	if line := found.DescribeUnreached(f.plan.newName()); line != "" {
		f.keepsLastGood = true
		return []string{line}, nil
	}

	err := fmt.Errorf("users are back on %s, but it fails: %s", f.plan.newName(), found.Fault())
	if f.plan.Restore == "" {
		err = f.adviseWithData(err)
	}
	return nil, actions.NothingDone(actions.Stale(err))
}

// describeRestarting names the parts that the engine keeps starting again. One that exits with 0
// fails no release, since some are written to repeat that way.
func describeRestarting(s fleet.Service, members []*docker.Container) (lines []string) {
	for _, c := range members {
		if c.State == docker.Restarting {
			logs := advice.Command("services logs", s.Name).With("part", c.Service)
			lines = append(lines, fmt.Sprintf("%s does not stay up: it exits with code %d, and is restarted. To see why, run: %s", c.Service, c.ExitCode, logs))
		}
	}
	return lines
}

// conclude records which release is live, and then removes what nothing needs any more.
func (f *finisher) conclude(ctx context.Context, pr actions.Progress, live string, end record.Phase) error {
	defer f.store.release()
	now, err := f.read(ctx)
	if err != nil {
		return err
	}

	err = f.journal.amendHistory(ctx, func(h *record.History) {
		h.Change.Phase = end
		if now.layoutOf(live) != nil {
			f.markLive(h, now, live)
			f.forgetOld(h, live)
		}
		if h.Change.Fault == "" && !f.keepsLastGood {
			h.Change.LastGood = ""
		}
		if end == record.Finished {
			h.Change.Fault = ""
		}
		now.History = *h
	})
	if err != nil || now.layoutOf(live) == nil {
		return err
	}

	if err := f.setDefaultPolicies(ctx, live); err != nil {
		pr.Log("warning: a reboot may leave the site stopped, since its restart policies could not be set: %v", err)
	}

	unremoved := f.removeLeftovers(ctx, pr, now, live)
	unpruned := f.prune(ctx, now, live)
	if err := cmp.Or(unremoved, unpruned); err != nil {
		pr.Log("warning: cleanup failed, and the next release will try again: %v", err)
	}
	return nil
}

func (f *finisher) markLive(h *record.History, now state, live string) {
	for i, release := range h.Releases {
		h.Releases[i].Kept = release.Run == live
	}

	release := h.Release(live)
	layout := *release.Layout // histories share it
	release.Layout = &layout
	release.Colour = f.plan.From
	if h.Change.Phase == record.Finished {
		release.Colour = f.plan.To
		release.HomeWorked = release.HomeWorked || f.homeWorks
	}
	if !f.plan.isRollback() {
		f.setWayBack(&layout, &h.Change, now)
	}

	release.Needs = nil
	layout.Members = slices.Clone(layout.Members)
	for i, m := range layout.Members {
		switch {
		case m.Name == f.service.Compose.Service:
			continue
		case slices.ContainsFunc(now.containersOf(m.Name), services.IsActive):
			release.Needs = append(release.Needs, record.Need{Engine: f.service.Engines[0], Part: m.Name})
		case h.Change.Phase == record.Finished && !f.isStandIn: // the watch has seen it exit with 0
			layout.Members[i].Job = true
		}
	}
}

// setWayBack says where a rollback from the live release leads. A deploy of the same release again changes
// neither that nor the saved data; its own copy was only for its own failure.
func (f *finisher) setWayBack(live *record.Layout, change *record.Change, now state) {
	isRepeat := now.isSameRelease(f.plan.Was.Run, f.plan.Will.Run)
	hasSucceeded := change.Phase == record.Finished

	switch {
	case isRepeat && hasSucceeded:
		was := now.layoutOf(f.plan.Was.Run)
		live.Previous = was.Previous
		live.Saved = cmp.Or(was.Saved, live.Saved)
		change.Saved = ""
	case isRepeat: // the rollback of a finished run returns the copy
		live.Saved = cmp.Or(live.Saved, now.layoutOf(f.plan.Will.Run).Saved)
	case hasSucceeded:
		live.Previous = f.plan.Was.Run
		live.Saved = cmp.Or(change.LastGood, change.Saved)
	}
}

// forgetOld drops the layouts of all but the newest releases and the newest good ones, and any copy of data but the live one's.
func (f *finisher) forgetOld(h *record.History, live string) {
	previous := h.Release(live).Layout.Previous
	limit := cmp.Or(f.service.KeepImages, keptReleases)
	good := 1 // the live one
	for i, release := range h.Releases {
		isKept := i < limit || release.Run == previous
		if release.Run != live && good < limit && h.IsGood(release) {
			isKept = true
			good++
		}

		switch {
		case release.Run == live, release.Layout == nil:
			continue
		case !isKept:
			h.Releases[i].Layout = nil
		default:
			layout := *release.Layout
			layout.Saved = ""
			h.Releases[i].Layout = &layout
		}
	}
}

// removeLeftovers removes the containers of dropped parts, and blue-green's once they are no way back. Their volumes stay.
func (f *finisher) removeLeftovers(ctx context.Context, pr actions.Progress, now state, live string) (err error) {
	layout := now.layoutOf(live)
	for _, c := range slices.Concat(now.members, now.colours) {
		isDropped := c.Labels[labelPart] != "" && layout.Member(c.Service).Name == ""
		isOldColour := slices.Contains(now.colours, c) && c.Labels[fleet.LabelRun] != layout.Previous
		if (isDropped || isOldColour) && !services.IsActive(c) {
			err = errors.Join(err, carryover.Remove(ctx, pr, f.engine, c.ID, false, false))
		}
	}
	return err
}

func (f *finisher) prune(ctx context.Context, now state, live string) error {
	kept := []string{now.Change.Saved, now.Change.LastGood, now.layoutOf(live).Saved}
	var images []string
	for _, release := range now.Releases {
		if release.Layout != nil {
			kept = append(kept, release.Run)
			for _, m := range release.Layout.Members {
				images = append(images, m.Image)
			}
		}
	}

	err := f.store.open(ctx, nil, func(tools toolContainer) error {
		_, err := tools.run(ctx, pruneScript, "", kept...)
		return err
	})
	return errors.Join(err, f.pruneImages(ctx, images))
}

// pruneImages removes the service's pinned names, except the kept ones. With keep_images, it also
// removes the name that an image was pulled by, which would keep it on the disk.
func (f *finisher) pruneImages(ctx context.Context, kept []string) error {
	found, err := f.engine.Images(ctx, false)
	if err != nil {
		return err
	}

	for _, image := range found.List {
		for _, name := range image.Tags {
			switch {
			case !strings.HasPrefix(name, f.imagePrefix()), slices.Contains(kept, name), f.isHeld(ctx, image):
				continue
			case f.service.KeepImages > 0 && f.isOnlyFor(image, name):
				err = errors.Join(err, f.engine.DropImage(ctx, image.ID))
			default:
				err = errors.Join(err, f.engine.Untag(ctx, name))
			}
		}
	}
	return err
}

// isOnlyFor reports whether an image has no container, and no name but a pinned one and its origin.
func (srv server) isOnlyFor(image *docker.Image, pinned string) bool {
	isOther := func(tag string) bool {
		return tag != pinned && srv.pinnedName(image.ID, record.Member{Named: tag}) != pinned
	}
	return len(image.Users) == 0 && len(image.Tags) <= 2 && !slices.ContainsFunc(image.Tags, isOther)
}

func (f *finisher) isHeld(ctx context.Context, image *docker.Image) bool {
	var targets []fleet.Target
	for _, name := range append([]string{services.Short(image.ID)}, image.Tags...) {
		targets = append(targets, fleet.Target{Kind: fleet.KindImage, Scope: f.engine.Spec().Name, Name: name, Environment: f.service.Environment})
	}
	return guards.Held(ctx, f.env, targets) != nil
}
