package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/running/runner"
	"ringside/actions/running/verdict"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// jobContainer is the container of a job, such as a migration.
type jobContainer struct{ newContainer }

func jobKey(r fleet.Role) string { return services.StepJob + "/" + r.Name }

// createOnceStep is like createStep. The container is the proof that its job has run, so once the run
// has reached the job, the container is neither created again nor removed.
func (o jobContainer) createOnceStep() actions.Step {
	st := o.createStep()
	st.Key = services.StepCreateJob
	if o.place.OwnImage {
		st.Timeout = pullLimit
	}

	create := st.Do
	st.Do = func(ctx context.Context, pr actions.Progress) error {
		run, err := o.env.Ledger.Run(ctx, o.params.Run)
		startedJob := func(s actions.StepRecord) bool {
			return s.Key == jobKey(o.place.Role) && s.Target.Key() == o.target().Key() && !s.Started.IsZero()
		}
		if err == nil && slices.ContainsFunc(run.Steps, startedJob) {
			err = o.errContainerGone()
		}
		if err != nil {
			return actions.NothingDone(err)
		}
		return create(ctx, pr)
	}

	st.Undone = func(ctx context.Context) (bool, error) {
		c, err := o.find(ctx)
		return err == nil && (c == nil || c.State != docker.Created), err
	}
	st.UndoRequires = []actions.Precondition{{Text: "it is not working", Holds: o.checkStopped}}
	return st
}

// errContainerGone returns the error for a job whose container is gone.
func (o jobContainer) errContainerGone() error {
	return actions.Stale(errors.New("not run again: it may have run already, but its container is gone. Check whether it did its work, then deploy again. If the work is done, add --skip-jobs"))
}

// Limits of a job's step.
const (
	jobPace   = 200 * time.Millisecond
	jobSilent = time.Minute // how long its engine may not answer
	jobLines  = 100
)

// runStep starts a job's container, unless it has been started before, and waits for it to exit.
// The engine runs it, so it outlives Ringside.
func (o jobContainer) runStep() actions.Step {
	limit := cmp.Or(o.place.Role.Timeout, time.Hour)
	st := actions.Step{Target: o.target(), Key: jobKey(o.place.Role), Detached: true, Commits: true, Timeout: limit + time.Minute,
		Name:     fmt.Sprintf("run the job %s on %s", o.place.Role.Name, o.place.Engine),
		Effects:  actions.Uses.InManner(actions.ToMigrate, o.params.Stores...),
		Requires: []actions.Precondition{{Text: "no other release's job is running", Holds: o.checkNoOtherJob}},
		Done:     func(context.Context) (bool, error) { return false, nil },
		Do: func(ctx context.Context, pr actions.Progress) error {
			waiting, cancel := context.WithTimeout(ctx, limit)
			defer cancel()
			o.noteRunning(pr)
			c, err := o.startAndAwait(waiting, pr)
			if !errors.Is(err, errMayRun) && waiting.Err() == nil {
				runner.AmendNotes(pr, func(n actions.Notes) actions.Notes { return n.Without(verdict.NoteJobRuns) })
			}
			if c != nil {
				o.logOutput(ctx, pr)
			}
			switch {
			case err != nil && waiting.Err() != nil && ctx.Err() == nil:
				return fmt.Errorf("it has not finished after %s, and was not stopped; resume the run to keep waiting", human.Span(limit))
			case err != nil:
				return err
			case c.State != docker.Exited || c.ExitCode != 0:
				pr.Note(actions.Notes{actions.NoteExitCode: {strconv.Itoa(c.ExitCode)}})
				o.KeepLog(ctx, o.name(), "the job "+o.place.Role.Name)
				return actions.Stale(fmt.Errorf("it exited with code %d, so the release was not started. Fix the cause and deploy again", c.ExitCode))
			}
			return nil
		}}
	left := false // used by a single lane, so no race
	st.Undone = func(context.Context) (bool, error) { return left, nil }
	st.Undo = func(_ context.Context, pr actions.Progress) error {
		pr.Log("a rollback does not stop or undo a job: its changes stay")
		left = true
		return nil
	}
	return st
}

var errMayRun = errors.New("the job may still be running; resume the run to follow it")

// noteRunning records the command that stops the job. Only a person may decide to.
func (o jobContainer) noteRunning(pr actions.Progress) {
	stop := advice.Command("containers stop", o.place.Engine+"/"+o.name())
	runner.AmendNotes(pr, func(n actions.Notes) actions.Notes {
		return n.With(verdict.NoteJobRuns, o.place.Role.Name, stop.String())
	})
}

// checkNoOtherJob fails if the job has yet to start, and runs for another release. A run may be resumed
// long after it was planned.
func (o jobContainer) checkNoOtherJob(ctx context.Context) error {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()
	list, err := o.Labelled(ctx, fleet.LabelService+"="+o.service.Name, fleet.LabelRole+"="+o.place.Role.Name)
	if slices.ContainsFunc(list, func(c *docker.Container) bool { return c.Name == o.name() && c.State == docker.Created }) {
		for _, r := range deployed.RolesOf(o.service.Name, list) {
			if r.Active() {
				return fmt.Errorf("%s is %s", r.Name, r.State)
			}
		}
	}
	return err
}

// startAndAwait starts the job if it has never run, and returns its container once it has ended.
func (o jobContainer) startAndAwait(ctx context.Context, pr actions.Progress) (last *docker.Container, err error) {
	pause := retry.Backoff{Min: jobPace / 4, Max: 5 * jobPace}
	lastAnswer := time.Now()
	hasSentStart := false
	isSilent := false
	for {
		limited, cancel := bound.Silence(ctx, askLimit)
		c, err := o.find(limited)
		isUnstarted := err == nil && c != nil && c.State == docker.Created
		if isUnstarted && !hasSentStart { // never twice: a request without an answer may still arrive
			hasSentStart = true
			err = o.Start(limited, c.ID)
		} else if isUnstarted {
			err = errors.New("it has not started")
		}
		cancel()
		switch {
		case err != nil && isUnstarted:
			return nil, err
		case err != nil && time.Since(lastAnswer) > jobSilent:
			return nil, fmt.Errorf("%w: %w", errMayRun, err)
		case err != nil: // ask again
			if !isSilent && ctx.Err() == nil {
				pr.Log("%s does not answer; waiting for it, since the job may still be running", o.place.Engine)
			}
			isSilent = true
		case c == nil:
			return nil, o.errContainerGone()
		case c.State == docker.Exited || c.State == docker.Dead:
			return c, nil
		default:
			last = c
			isSilent = false
			lastAnswer = time.Now()
		}
		if !pause.Wait(ctx) {
			return last, fmt.Errorf("%w: %w", errMayRun, ctx.Err())
		}
	}
}

// logOutput keeps the end of the job's log with the run.
func (o jobContainer) logOutput(ctx context.Context, pr actions.Progress) {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()
	lines, err := o.LastLog(ctx, o.name(), jobLines, 64<<10)
	for _, l := range lines {
		actions.LogToolOutput(pr, l.Text)
	}
	if err != nil {
		pr.Log("cannot read its output: %v", err)
	}
}
