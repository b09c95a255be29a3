package inplace

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/ssh"
)

// findUnfinished returns the change that a run has left halfway. Its From is the last release that has worked, so
// the rollback of a release that was never live counts as that release's own change.
func (now state) findUnfinished() record.Change {
	c := now.Change
	if left := now.Release(c.From); !now.IsRollingBack() || left == nil || left.Kept {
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
	if c.Phase != record.Started || c.Private {
		return c.Phase == record.Opened
	}
	if door := s.OwnProxy.Part; door != "" {
		return now.layoutOf(c.To).Member(door).Late && slices.ContainsFunc(now.containersOf(door), services.IsActive)
	}

	awaitsStart := func(m record.Member) bool {
		return m.Late && !m.Job && !slices.ContainsFunc(now.containersOf(m.Name), services.IsActive)
	}
	return routed == c.Colour && !slices.ContainsFunc(now.membersOf(c.To), awaitsStart)
}

// loadLimit is how long a plan waits for Traefik to load its file. Traefik itself waits 2 s between changes.
const loadLimit = 10 * time.Second

// awaitTraefik reads the present. A run that died in its switch may have written a file that Traefik is about
// to load, and that decides whether its release has opened. A rollback needs no answer to that, and never waits.
func (l *planner) awaitTraefik(ctx context.Context, read func() services.Present) {
	limited, cancel := context.WithTimeout(ctx, loadLimit)
	defer cancel()

	isLoading := func(p deployed.ProxyState) bool { return p.Kind == "traefik" && p.View != nil && !p.View.Agrees() }
	pause := retry.Backoff{Max: time.Second}

	l.present = read()
	for !l.Back && slices.ContainsFunc(l.present.Proxies, isLoading) && pause.Wait(limited) {
		l.present = read()
	}
}

func (now state) membersOf(release string) []record.Member {
	if layout := now.layoutOf(release); layout != nil {
		return layout.Members
	}
	return nil
}

// listJobs returns the names of the jobs that the change may have started: all, those that run, and those that
// Compose has yet to start.
func (now state) listJobs() (all, running, ahead []string) {
	c := now.Change
	isStarting := c.Phase == record.Shipped || c.Phase == record.Started
	if !isStarting || c.Back || now.IsRollingBack() {
		return nil, nil, nil
	}

	for _, m := range now.membersOf(c.To) {
		if !m.Job || m.Late {
			continue
		}
		job := cmp.Or(now.containersOf(m.Name)...)
		hasStarted := job != nil && job.State != docker.Created && strings.HasPrefix(job.Labels[labelAttempt], c.To+"-")
		mayBePruned := job == nil && c.Phase == record.Started

		switch {
		case hasStarted && services.IsActive(job) && job.State != docker.Restarting:
			running = append(running, m.Name)
		case hasStarted, mayBePruned:
		case c.Job != "":
			ahead = append(ahead, m.Name)
		default:
			continue
		}
		all = append(all, m.Name)
	}
	return all, running, ahead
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

// checkJobsMayRun fails if they would run for a second time on the same data.
func (now state) checkJobsMayRun(s fleet.Service) error {
	c := now.Change
	jobs, _, _ := now.listJobs()
	if wasStopped := c.WasCut || c.Halted != nil; wasStopped && jobs == nil {
		jobs = c.Migrated
	}
	hadData := c.Saved != "" || c.Unsaved != nil
	if jobs == nil || !hadData || now.findCopyToRestore(s) != "" {
		return nil
	}

	why := "users may have changed the data since it was saved"
	if c.Unsaved != nil {
		why = "the saved copy lacks " + human.Few(c.Unsaved, 3)
	}
	skip := advice.Command("deploy", s.Name).WithFlag("swap").WithFlag("skip-jobs")
	back := advice.Action(rollbackID, s.Target()).WithFlag(withDataArg.Name)
	hasNoCopy := c.Saved == "" || c.From == ""

	switch {
	case c.Halted != nil && (hasNoCopy || c.Back):
		return advice.Errorf("run %s stopped %s before it finished, so the data may be partly changed. If that job is safe to run twice, add --override. If you have finished its work by hand, run: %s", c.Run, human.Few(c.Halted, 3), skip)
	case c.Halted != nil:
		return advice.Errorf("run %s stopped %s before it finished, so the data may be partly changed. Ringside will not restore it automatically: %s. To restore it, run: %s; or, if you have finished the job's work by hand: %s", c.Run, human.Few(c.Halted, 3), why, back, skip)
	case hasNoCopy:
		return advice.Errorf("run %s started %s, and there is no copy of the data. If that job is safe to run twice, add --override. If you have checked that it finished, run: %s", c.Run, human.Few(jobs, 3), skip)
	}
	return advice.Errorf("run %s started %s, and Ringside will not restore the data automatically: %s. To restore it, run: %s; or, if you have checked that the job finished: %s", c.Run, human.Few(jobs, 3), why, back, skip)
}

func (l *planner) judgeJobsOf(now state) {
	switch err, last := now.checkJobsMayRun(l.s), now.Change; {
	case l.p.SkipJobs && last.Halted != nil:
		l.Add("job/halted", actions.Warn, l.s.Name, "may run on partly changed data: run %s stopped %s before it finished", last.Run, human.Few(last.Halted, 3))
	case l.p.SkipJobs:
	case err != nil:
		l.Add("job/unfinished", actions.Block, l.s.Name, "%v", err)
	case last.Migrated != nil: // a warning would stop the script that deploys the fix
		l.Lead("job/again", l.s.Name, "%s runs again, on data that it has already changed; --skip-jobs skips it", human.Few(last.Migrated, 3))
	}
}

// unfinished is another run's change, which a deploy or a swap ends before it begins its own.
type unfinished struct {
	Run      string `json:"run"`
	Accepts  bool   `json:"accepts,omitempty"` // its release stays; otherwise it goes back
	WasFirst bool   `json:"was_first,omitempty"`
}

// planEnding says how the unfinished change ends.
func (l *planner) planEnding() string {
	now := l.now
	l.p.Unfinished = &unfinished{Run: now.Change.Run, Accepts: now.hasOpened(l.s, l.present.Live), WasFirst: now.Change.From == ""}
	if l.p.Unfinished.Accepts {
		return "First Ringside accepts " + l.p.oldName() + ", which an unfinished run has opened to users."
	}

	now.Change = now.findUnfinished()
	l.judgeJobsOf(now)

	text := "First Ringside ends an unfinished run: it "
	if _, running, ahead := now.listJobs(); len(running)+len(ahead) > 0 {
		text += "waits for " + human.Few(append(running, ahead...), 3) + ", and "
	}
	switch {
	case l.p.Was.Run == "":
		return text + "stops what that run started."
	case now.findCopyToRestore(l.s) != "":
		return text + "goes back to " + l.p.oldName() + ", with its data."
	}
	return text + "goes back to " + l.p.oldName() + ". The data stays as it is."
}

func (r *run) endingStep() actions.Step {
	hasEnded := func(now state) bool { return now.Change.Run != r.Unfinished.Run || !now.Change.IsUnfinished() }
	step := r.step(stepEndUnfinished, "end the unfinished run "+r.Unfinished.Run, hasEnded, r.endUnfinished)
	if !r.Unfinished.Accepts {
		step.Effects = slices.Concat(r.starts(), actions.Uses.InManner(actions.ToMigrate, r.targets(r.Databases)...))
	}
	return step
}

func (r *run) endUnfinished(ctx context.Context, pr actions.Progress) error {
	now, err := r.read(ctx)
	if err != nil {
		return err
	}
	if r.Unfinished.Accepts {
		return r.standInFor(now).finish(ctx, pr)
	}

	now.Change = now.findUnfinished()
	earlier := r.standInFor(now)
	if err := earlier.amend(ctx, func(c *record.Change) { *c = now.Change }); err != nil {
		return err
	}
	if now, err = earlier.awaitJobs(ctx); err != nil {
		return err
	}
	if err := now.checkJobsMayRun(r.s); err != nil && !r.SkipJobs && !actions.IsOverridden(ctx) {
		return actions.NothingDone(actions.Stale(err))
	}
	err = earlier.abandon(ctx, pr, now)
	r.downSince = earlier.downSince
	return err
}

// standInFor returns the run of the server's change, as far as that is needed to end it.
func (r *run) standInFor(now state) *run {
	c := now.Change
	p := params{Kind: swapID, Run: c.Run, Service: r.Service, Project: r.Project, Directory: r.Directory, Ways: r.Ways, Colours: r.Colours}
	p.move = move{From: c.Colour.Other(), To: c.Colour, Was: describe(now.Release(c.From)), Will: describe(now.Release(c.To))}

	if now.IsRollingBack() || c.From == c.To {
		p.Kind = rollbackID
	} else if to := now.Release(c.To); to != nil {
		p.Migration = to.Contract
	}
	if layout := now.layoutOf(c.To); layout != nil {
		p.Directory = layout.Directory
	}

	earlier := newRun(r.server, p)
	earlier.env = r.env
	earlier.isStandIn = true
	return earlier
}

// awaitJobs lets the change's jobs come to their end, also those that its Compose is about to start.
func (r *run) awaitJobs(ctx context.Context) (state, error) {
	for composeRuns := true; ; {
		now, err := r.read(ctx)
		_, awaited, ahead := now.listJobs()
		if composeRuns {
			awaited = append(awaited, ahead...)
		}
		if err != nil || awaited == nil {
			return now, err
		}

		actions.ReportWait(ctx, "the job "+awaited[0]+" has not ended")
		if err := retry.Sleep(ctx, watchPace); err != nil {
			return now, err
		}
		if ahead != nil {
			limited, cancel := context.WithTimeout(ctx, askLimit)
			job, err := ssh.Job{Host: r.shell, ID: now.Change.Job}.State(limited)
			cancel()
			if err != nil {
				return now, err
			}
			composeRuns = job.Phase == ssh.Running
		}
	}
}

// abandon is goBack before a further release, which an old one that does not start must not hold up.
func (r *run) abandon(ctx context.Context, pr actions.Progress, now state) error {
	saved := now.findCopyToRestore(r.s)
	keepsNewData := saved == "" && now.Change.Phase >= record.Shipped
	if err := r.withdraw(ctx, pr, now, saved); err != nil {
		return err
	}

	err := r.requireOldImages(ctx, now)
	if r.Migration && keepsNewData {
		err = errors.New("the previous release cannot run after the contract migration")
	} else {
		err = errors.Join(err, r.reopen(ctx, pr, now.layoutOf(r.Was.Run))) // without its images, it still gets its files back
	}
	if err != nil && ctx.Err() == nil {
		r.downSince = now.Change.Since
		pr.Log("warning: the site stays down until the new release is open, since %s does not work: %v", r.oldName(), err)
	}
	return r.conclude(ctx, pr, r.Was.Run, record.Returned)
}

// keepCopy saves the data from before the last change's jobs from being pruned with this one. It returns its path, or "".
func (r *run) keepCopy(ctx context.Context, pr actions.Progress, last record.Change) (string, error) {
	const script = `[ ! -e "saved/$1" ] || { mkdir -p displaced; rm -rf "displaced/$1"; cp -al "saved/$1" displaced/; }`
	if last.Migrated == nil || last.Saved == "" || r.isRollback() {
		return "", nil
	}

	kept := r.store.path("displaced", last.Saved)
	pr.Note(actions.Notes{actions.NoteVerdict: {"The data from before the job of run " + last.Run + " stays in " + kept + "."}})
	return kept, r.store.open(ctx, nil, func(w workshop) error {
		_, err := w.run(ctx, script, "", last.Saved)
		return err
	})
}

// mayInheritData reports whether a first release starts on data that a removed service or Compose has left.
func (r *run) mayInheritData(ctx context.Context) (bool, error) {
	now, release, err := r.load(ctx, r.Will.Run)
	if err != nil {
		return false, err
	}
	if isFirstAttempt := now.Change.Attempt == 0; !isFirstAttempt {
		return slices.ContainsFunc(now.Outcomes, func(o record.Outcome) bool { return o.Trial == record.Watch && !o.Failed }), nil
	}

	var names []string
	for _, volume := range release.doc.Volumes {
		names = append(names, volume.Text("name"))
	}
	missing, err := r.engine.LacksVolumes(ctx, names...)
	return len(missing) < len(names), err
}
