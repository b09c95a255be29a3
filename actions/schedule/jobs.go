package schedule

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/actions/runner"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
)

// Job is a plan that "ringside serve" runs again and again, with nobody to confirm it.
type Job struct {
	Name   string // "sync/tyo-sha"
	Reason string // recorded with its runs
	Duty   *Duty
	// Plan returns actions.ErrNothingToDo if nothing is due.
	Plan func(ctx context.Context, env *actions.Env, reg *actions.Registry, services []impact.Service) (*actions.Plan, error)
}

// Idle is the answer of a Plan that has looked and has nothing to do, for reasons that belong in the log.
type Idle struct{ Why error }

func (i Idle) Error() string { return i.Why.Error() }
func (i Idle) Unwrap() error { return i.Why }

// Every returns the duty of a job that has a fixed interval.
func Every(interval time.Duration) *Duty {
	return &Duty{every: interval, back: retry.Backoff{Min: 10 * time.Second, Max: 10 * time.Minute}}
}

// Turn returns how long one copy's start of the duty keeps other copies from starting it.
func (d *Duty) Turn() time.Duration { return max(d.every, time.Minute) }

// Do runs the job once, and returns its run, which has no ID if nothing was due. If ctx ends
// first, the run stops at a safe point, for which it has the time of grace.
func (j Job) Do(ctx context.Context, env *actions.Env, reg *actions.Registry, services []impact.Service, grace time.Duration) (rec actions.RunRecord, err error) {
	plan, err := j.Plan(ctx, env, reg, services)
	isSkipped := errors.Is(err, ErrAllSkipped) // a problem, which no retry would help
	if errors.As(err, new(Idle)) || isSkipped {
		rec.Findings = []actions.Finding{{Level: actions.Note, Text: err.Error(), Leads: true}}
	}
	if errors.Is(err, actions.ErrNothingToDo) || isSkipped {
		return rec, nil
	} else if err != nil {
		return rec, err
	}
	runner := runner.New(env, reg, runner.Options{}) // of its own, since a runner remembers its runs
	id, err := runner.Start(ctx, plan, actions.Approval{Confirmed: true, Reason: j.Reason})
	if errors.Is(err, actions.ErrNothingToDo) {
		return rec, nil
	} else if err != nil {
		return rec, err
	}
	if rec, err = runner.Wait(ctx, id); err != nil {
		stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), grace)
		defer cancel()
		return rec, runner.Interrupt(stopping)
	}

	rec.Findings = plan.Findings // the record does not say which notes lead
	if rec.Status == actions.Failed {
		return rec, fmt.Errorf("run %s failed: %s%s", rec.ID, describeFailures(rec), rec.Error)
	}
	if rec.Paused() != nil {
		return rec, fmt.Errorf("run %s: %s", rec.ID, rec.Error)
	}
	return rec, nil
}

// describeFailures returns a sentence with the targets and causes, since a log shows no table of steps.
func describeFailures(rec actions.RunRecord) string {
	var causes []string
	for _, s := range rec.Steps {
		if s.Status == actions.Failed {
			causes = append(causes, s.Target.String()+": "+s.Why())
		}
	}
	if causes == nil {
		return ""
	}
	return human.Few(causes, 3) + ". "
}
