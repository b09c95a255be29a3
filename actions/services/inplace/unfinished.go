package inplace

import (
	"cmp"
	"context"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// findUnfinished returns the change that a run has left halfway. Its From is the last release that has worked, so
// the rollback of a release that was never live counts as that release's own change.
func (now state) findUnfinished() record.Change {
	c := now.Change
	if left := now.Release(c.From); !now.Change.IsRollingBack() || left == nil || left.Kept {
		return c
	}

	c.From, c.To = c.To, c.From
	c.Colour = c.Colour.Other()
	c.Back = false
	if c.Phase < record.Shipped {
		c.Phase = record.Shipped
	} else {
		c.Phase = record.Returning
	}
	return c
}

// hasOpened reports whether users have been given the release of the change. Its run may have died between the switch and its record.
func (now state) hasOpened(s fleet.Service, routed fleet.Colour) bool {
	c := now.Change
	if now.isOpenedByHand(s, routed) {
		return true
	}
	if c.Phase != record.Started || c.Private {
		return c.Phase == record.Opened
	}
	if proxyPart := s.OwnProxy.Part; proxyPart != "" {
		return now.layoutOf(c.To).Member(proxyPart).Late && slices.ContainsFunc(now.containersOf(proxyPart), services.IsActive)
	}

	awaitsStart := func(m record.Member) bool {
		return m.Late && !m.Job && !slices.ContainsFunc(now.containersOf(m.Name), services.IsActive)
	}
	return routed == c.Colour && !slices.ContainsFunc(now.membersOf(c.To), awaitsStart)
}

// isOpenedByHand reports whether somebody has led the proxy to a release whose run had only started it.
func (now state) isOpenedByHand(s fleet.Service, routed fleet.Colour) bool {
	c := now.Change
	isStarting := c.Phase == record.Shipped || c.Phase == record.Started
	if !isStarting || !c.Private || s.Traffic == nil || routed != c.Colour {
		return false
	}

	_, running, ahead := now.listJobs()
	isDown := func(m record.Member) bool {
		return !m.Job && !slices.ContainsFunc(now.containersOf(m.Name), services.IsActive)
	}
	return len(running)+len(ahead) == 0 && !now.isReopened(s) && !slices.ContainsFunc(now.membersOf(c.To), isDown)
}

// isStillPrivate reports whether no user can have written since the data was saved. That includes a run
// that died after it had recorded the opening, but before it began that. In any doubt it is false.
func (srv server) isStillPrivate(ctx context.Context, now state) bool {
	c := now.Change
	web := cmp.Or(now.containersOf(srv.service.Compose.Service)...)
	if c.Opener == "" || c.Phase != record.Started || web == nil {
		return c.Private
	}

	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	if job, err := (ssh.Job{Host: srv.shell, ID: c.Opener}).State(ctx); err != nil || job.Phase != ssh.Absent {
		return false
	}

	// Another account does not see the job, and a person may have opened the site by hand.
	mayHaveRun := func(listed *docker.Container) bool {
		part, err := srv.engine.Get(ctx, listed.ID)
		return err != nil || services.IsActive(part) || part.Started.After(web.Created)
	}
	return !slices.ContainsFunc(now.membersOf(c.To), func(m record.Member) bool {
		return m.Late && slices.ContainsFunc(now.containersOf(m.Name), mayHaveRun)
	})
}

// loadLimit is how long a plan waits for Traefik to load its file. Traefik itself waits 2 s between changes.
const loadLimit = 10 * time.Second

// awaitTraefik reads the present. A run that died in its switch may have written a file that Traefik is about
// to load, and that decides whether its release has opened. A rollback needs no answer to that, and never waits.
func (p *planner) awaitTraefik(ctx context.Context, read func() services.Present) {
	limited, cancel := context.WithTimeout(ctx, loadLimit)
	defer cancel()

	isLoading := func(proxy deployed.ProxyState) bool {
		return proxy.Kind == "traefik" && proxy.View != nil && !proxy.View.Agrees()
	}
	pause := retry.Backoff{Max: time.Second}

	p.present = read()
	for !p.Back && slices.ContainsFunc(p.present.Proxies, isLoading) && pause.Wait(limited) {
		p.present = read()
	}
}

func (now state) membersOf(release string) []record.Member {
	if layout := now.layoutOf(release); layout != nil {
		return layout.Members
	}
	return nil
}

// findCopyToRestore returns the saved data that goes back unasked with the change, or "".
func (now state) findCopyToRestore(s fleet.Service) string {
	c := now.Change
	mayHaveChanged := c.Phase >= record.Shipped || c.Restoring != "" || c.Back
	if mayHaveChanged && c.MayRestore() && !now.isReopened(s) {
		return c.Saved
	}
	return c.Restoring
}

// unfinished is another run's change, which a deploy or a swap ends before it begins its own.
type unfinished struct {
	Run      string `json:"run"`
	Accepts  bool   `json:"accepts,omitempty"` // its release stays; otherwise it goes back
	WasFirst bool   `json:"was_first,omitempty"`
}

// planEnding says how the unfinished change ends.
func (p *planner) planEnding(ctx context.Context) string {
	now := p.now
	p.plan.Unfinished = &unfinished{Run: now.Change.Run, Accepts: now.hasOpened(p.service, p.present.Live), WasFirst: now.Change.From == ""}
	if p.plan.Unfinished.Accepts {
		if !now.isUnproven() {
			return "First Ringside accepts " + p.plan.oldName() + ", which an unfinished run has made live."
		}
		text := "First Ringside watches " + p.plan.oldName() + ", which an unfinished run has made live, and rolls it back if it fails."
		if p.plan.Kind == deployID && !p.plan.Repeats && now.hasSameDefinition(now.Change.To, p.plan.Layout) {
			text += " If the images are still the same, it deploys nothing new."
		}
		return text
	}

	now.Change.Private = p.isStillPrivate(ctx, now)
	now.reviewCopy(p.service, p.routes())
	now.Change = now.findUnfinished()
	p.judgeJobsOf(now)

	text := "First Ringside ends an unfinished run: it "
	if _, running, ahead := now.listJobs(); len(running)+len(ahead) > 0 {
		text += "waits for " + human.Few(append(running, ahead...), 3) + ", and "
	}
	switch {
	case p.plan.Was.Run == "":
		return text + "stops what that run started."
	case now.findCopyToRestore(p.service) != "":
		return text + "goes back to " + p.plan.oldName() + ", with its data."
	}
	return text + "goes back to " + p.plan.oldName() + ". The data stays as it is."
}

func (r *run) endingStep() actions.Step {
	hasEnded := func(now state) bool {
		if r.unproven.fault != nil { // the step's own result counts
			return false
		}
		return now.Change.Run != r.plan.Unfinished.Run || !now.Change.IsUnfinished()
	}
	step := r.newStep(stepEndUnfinished, "end the unfinished run "+r.plan.Unfinished.Run, hasEnded, r.endUnfinished)
	step.Commits = true
	if !r.plan.Unfinished.Accepts {
		step.Effects = slices.Concat(r.startEffects(), actions.Uses.InManner(actions.ToMigrate, r.containerTargets(r.plan.Databases)...))
	}
	return step
}

func (r *run) endUnfinished(ctx context.Context, pr actions.Progress) error {
	now, err := r.read(ctx)
	if err != nil {
		return err
	}
	if r.plan.Unfinished.Accepts {
		return r.endOpened(ctx, pr, now)
	}

	now.Change.Private = r.isStillPrivate(ctx, now)
	if err := r.readAndReviewCopy(ctx, &now); err != nil {
		return err
	}
	now.Change = now.findUnfinished()
	earlier := r.standInFor(now)
	if err := earlier.journal.amend(ctx, func(c *record.Change) { *c = now.Change }); err != nil {
		return err
	}
	if now, err = earlier.awaitJobs(ctx); err != nil {
		return err
	}
	if err := r.readAndReviewCopy(ctx, &now); err != nil { // the job may have taken long
		return err
	}
	obstacle := r.checkJobs(ctx, now)
	if obstacle != nil && (r.plan.Was.Run == "" || now.isOneWay()) { // there is nothing to reopen the site with
		return actions.NothingDone(obstacle)
	}

	pr.Note(actions.Notes{actions.NoteVerdict: {now.describeAbandoned(r.service)}}) // shown only if the step succeeds
	wasClosed := !now.isReopened(r.service)
	r.downSince, err = earlier.wayBack.abandon(ctx, pr, now)
	if earlier.wayBack.lacksRoom {
		pr.Note(actions.Notes{actions.NoteVerdict: {"Rolled the unfinished run " + now.Change.Run + " back first, without restoring data, since " + errNoRoomToKeep.Error() + "."}})
	}
	if earlier.launcher.visitor.loginAdvice != "" { // the plan could not ask a closed site
		r.plan.Logins = logins{AtWeb: true, AtOwnProxy: true}
	}
	if wasClosed && r.downSince.IsZero() {
		r.wayBack.earlierDowntime = time.Since(now.Change.Since)
	}
	if err == nil && r.downSince.IsZero() && obstacle != nil {
		pr.Log("the site is open again, with %s", r.plan.oldName())
	}
	return err
}

// checkJobs fails if the run's jobs would start on data that those of the last change have changed.
func (r *run) checkJobs(ctx context.Context, now state) error {
	if err := now.checkJobsMayRun(r.service); err != nil && !r.plan.SkipJobs && !actions.IsOverridden(ctx) {
		return actions.Stale(err)
	}
	return nil
}

// describeAbandoned returns a line for the verdict, since a script's log does not show the plan.
func (now state) describeAbandoned(s fleet.Service) string {
	text := "Rolled the unfinished run " + now.Change.Run + " back first"
	if now.findCopyToRestore(s) != "" {
		return text + ", and restored the data from before it."
	}
	return text + ", without restoring data."
}

// standInFor returns the run of the server's change, as far as that is needed to end it.
func (r *run) standInFor(now state) *run {
	c := now.Change
	p := params{Kind: swapID, Run: c.Run, Service: r.plan.Service, Project: r.plan.Project, Directory: r.plan.Directory, Ways: r.plan.Ways, Colours: r.plan.Colours}
	p.SkipsHome = r.plan.SkipsHome
	p.Open = r.plan.Open
	p.move = now.describeMove()

	if now.Change.IsRollingBack() || c.From == c.To {
		p.Kind = rollbackID
	} else {
		p.Migration = now.isOneWay()
	}
	if layout := now.layoutOf(c.To); layout != nil {
		p.Directory = layout.Directory
	}

	earlier := newRun(*r.server, p)
	earlier.finisher.env = r.finisher.env
	earlier.finisher.isStandIn = true
	earlier.launcher.visitor.isWayBack = true
	return earlier
}
