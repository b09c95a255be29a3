package inplace

import (
	"cmp"
	"context"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/ssh"
)

// listJobs returns the names of the jobs that the change may have started: all, those that run, and those that
// Compose has yet to start.
func (now state) listJobs() (all, running, ahead []string) {
	c := now.Change
	isStarting := c.Phase == record.Shipped || c.Phase == record.Started
	if !isStarting || c.Back {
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
			// It has ended.
		case c.Job != "":
			ahead = append(ahead, m.Name)
		default:
			continue
		}
		all = append(all, m.Name)
	}
	return all, running, ahead
}

// checkJobsMayRun fails if they would run for a second time on the same data.
func (now state) checkJobsMayRun(s fleet.Service) error {
	c := now.Change
	jobs, _, _ := now.listJobs()
	wasStopped := c.WasCut || c.Halted != nil
	if wasStopped && jobs == nil {
		jobs = c.Migrated
	}
	hadData := c.Saved != "" || c.Unsaved != nil
	if jobs == nil || !hadData || now.findCopyToRestore(s) != "" {
		return nil
	}

	why := describeWhyKept(c)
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

// judgeJobsOf says what the jobs of the last change mean for those of this plan.
func (p *planner) judgeJobsOf(now state) {
	last := now.Change
	if p.plan.SkipJobs {
		if last.Halted != nil {
			p.Add("job/halted", actions.Warn, p.service.Name, "may run on partly changed data: run %s stopped %s before it finished", last.Run, human.Few(last.Halted, 3))
		}
		return
	}

	isClosed := p.plan.Unfinished != nil && !now.isReopened(p.service)
	canReopen := isClosed && p.plan.Was.Run != "" && !now.isOneWay()
	if err := now.checkJobsMayRun(p.service); err != nil && canReopen { // a block would leave the site down
		p.Lead("job/unfinished", p.service.Name, "the site is reopened, but nothing is deployed without --override: %v", err)
	} else if err != nil {
		p.Add("job/unfinished", actions.Block, p.service.Name, "%v", err)
	} else if last.Migrated != nil { // a warning would stop the script that deploys the fix
		p.Lead("job/again", p.service.Name, "%s runs again, on data that it has already changed; --skip-jobs skips it", human.Few(last.Migrated, 3))
	}
}

// awaitJobs lets the change's jobs come to their end, also those that its Compose is about to start.
func (srv server) awaitJobs(ctx context.Context) (state, error) {
	for composeRuns := true; ; {
		now, err := srv.read(ctx)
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
			job, err := ssh.Job{Host: srv.shell, ID: now.Change.Job}.State(limited)
			cancel()
			if err != nil {
				return now, err
			}
			composeRuns = job.Phase == ssh.Running
		}
	}
}

// describeJobs names what Compose runs within the start, and so has no step of its own.
func describeJobs(layout record.Layout) string {
	var jobs []string
	for _, m := range layout.Members {
		if m.Job {
			jobs = append(jobs, m.Name)
		}
	}
	if jobs == nil {
		return ""
	}
	return "Starting the release runs " + human.Few(jobs, 3) + ", which may change the data."
}
