package inplace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// listLive returns the containers that users may have written to, among those that a release stops. Jobs are left out.
func (now state) listLive(live string, to, adopted *record.Layout) []*docker.Container {
	if live == "" && now.Change.Run != "" && adopted == nil { // no release has worked yet
		return nil
	}

	return slices.DeleteFunc(findReplaced(now, to, now.layoutOf(live), adopted), func(c *docker.Container) bool {
		run := c.Labels[fleet.LabelRun]
		isOfOtherRelease := run != "" && run != live
		isOfUnopenedRelease := now.Change.IsUnfinished() && now.Change.To != live && c.Created.After(now.Change.Since)
		isJob := c.Labels[fleet.LabelRoleKind] == string(fleet.Job) || to.Member(c.Service).Job || now.layoutOf(live).Member(c.Service).Job
		return isOfOtherRelease || isOfUnopenedRelease || isJob
	})
}

// keepsContainer reports whether Compose only starts a container again. m must have its image.
func (srv server) keepsContainer(c *docker.Container, m record.Member) bool {
	isAlwaysNew := m.Name == srv.service.Compose.Service || c.Labels[labelAttempt] != ""
	return m.Frozen || (m.Name != "" && !isAlwaysNew && c.Labels[labelPart] == identityOf(m))
}

func (srv server) newDiscardCheck(plan *params, now state) data.DiscardCheck {
	return data.DiscardCheck{Service: srv.service, Project: plan.Project, History: now.History, IsWayBack: plan.isRollback()}
}

// checkDiscarded begins to read the containers that a release replaces. doc returns its Compose file.
func (srv server) checkDiscarded(ctx context.Context, check data.DiscardCheck, containers []*docker.Container, doc func() compose.Document) (wait func() services.Findings) {
	var replaced []data.Replaced
	for _, c := range containers {
		part := c.Service
		if c.Labels[fleet.LabelService] != "" {
			part = cmp.Or(c.Labels[fleet.LabelRole], srv.service.Compose.Service)
		}
		replaced = append(replaced, data.Replaced{Engine: srv.engine, Container: c, Part: part, Mounts: func() []docker.Storage { return doc().Storage(part) }})
	}
	return check.Begin(ctx, replaced)
}

// checkDiscardedByDeploy leaves out a container whose fate depends on its pull or its build. The run asks again
// before it closes the site.
func (p *planner) checkDiscardedByDeploy(ctx context.Context, d *definition, movedTags []string) {
	mayStay := func(c *docker.Container) bool {
		m := p.plan.Layout.Member(c.Service)
		if m.Image == "" {
			live := p.now.layoutOf(p.plan.Was.Run).Member(m.Name)
			isBuiltLikeWeb := d.part(m.Name).Built && slices.Contains(d.part(m.Name).Twins, p.service.Compose.Service)
			if m.Named == live.Named && !isBuiltLikeWeb && !slices.Contains(movedTags, m.Name) {
				m.Image = live.Image
			}
		}
		return p.keepsContainer(c, m)
	}

	replaced := slices.DeleteFunc(p.now.listLive(p.plan.Was.Run, &p.plan.Layout, p.adopted), mayStay)
	doc := d.Document.Clone()
	check := p.newDiscardCheck(&p.plan, p.now)
	check.KeepsUsers = p.args["swap"] != "true"
	p.awaitDiscarded = p.checkDiscarded(ctx, check, replaced, func() compose.Document { return doc })
}

// checkDiscardedByStored is for a swap and a rollback.
func (p *planner) checkDiscardedByStored(ctx context.Context) {
	reader := newRun(p.server, p.plan)
	doc := sync.OnceValue(func() compose.Document {
		defer reader.store.release()
		_, release, err := reader.store.loadRelease(ctx, reader.plan.Will.Run)
		if err != nil { // then no volume has the files
			return compose.Document{}
		}
		return release.doc
	})
	p.awaitDiscarded = p.checkDiscarded(ctx, p.newDiscardCheck(&p.plan, p.now), p.listDiscarded(p.now, p.plan.Was.Run, &p.plan.Layout), doc)
}

// listDiscarded returns the live containers that a stored release replaces or drops.
func (srv server) listDiscarded(now state, live string, to *record.Layout) []*docker.Container {
	return slices.DeleteFunc(now.listLive(live, to, nil), func(c *docker.Container) bool { return srv.keepsContainer(c, to.Member(c.Service)) })
}

// checkNothingDiscarded finds what users have written since the plan, and the containers that only the new images
// show to be replaced. A site that is down does not wait for it.
func (r *run) checkNothingDiscarded(ctx context.Context, now state, to *storedRelease) error {
	if r.plan.isRollback() || now.Change.IsUnfinished() || actions.IsAccepted(ctx, data.FindingDiscarded) {
		return nil
	}

	var errs []error
	replaced := r.listDiscarded(now, r.plan.Was.Run, to.Layout)
	for _, f := range r.checkDiscarded(ctx, r.newDiscardCheck(r.plan, now), replaced, func() compose.Document { return to.doc })() {
		if f.Level == actions.Warn {
			errs = append(errs, errors.New(f.Line()))
		}
	}
	if errs == nil {
		return nil
	}
	return fmt.Errorf("to lose data outside volumes, add %s to --accept. %w", data.FindingDiscarded, errors.Join(errs...))
}
