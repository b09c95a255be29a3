package schedule

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/running/runner"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
)

// Job is a plan that "ringside serve" runs again and again, with nobody to confirm it.
type Job struct {
	Name   string // "sync/tyo-sha"
	Reason string // recorded with its runs
	Duty   *Duty
	// Plan returns actions.ErrNothingToDo if nothing is due.
	Plan func(ctx context.Context, env *actions.Env, reg *actions.Registry, services []deployed.Service) (*actions.Plan, error)

	// The rest is optional.
	Unfinished func(context.Context, *actions.Env) ([]actions.RunRecord, error) // the runs for Conclude
	Ended      func(*actions.Env, actions.RunRecord, error) (outlook string)    // says what follows, if not what Duty has
	Track      func(*runner.Runner)                                             // gets each runner before it starts
}

// Postponed is the error of a job that decides by itself when it tries again, and says so.
type Postponed struct{ error }

func (p Postponed) Unwrap() error { return p.error }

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
func (j Job) Do(ctx context.Context, env *actions.Env, reg *actions.Registry, services []deployed.Service, grace time.Duration) (actions.RunRecord, error) {
	rec, err := j.planAndRun(ctx, env, reg, services, grace)
	if j.Ended == nil {
		return rec, err
	}

	switch outlook := j.Ended(env, rec, err); {
	case outlook == "", ctx.Err() != nil:
	case err != nil:
		err = Postponed{fmt.Errorf("%w (%s)", err, outlook)}
	default:
		rec.Findings = append(rec.Findings, actions.Finding{Level: actions.Note, Text: outlook, Leads: true})
	}
	return rec, err
}

// Conclude ends a run that an earlier process has left unfinished. Its result is like that of Do.
func (j Job) Conclude(ctx context.Context, env *actions.Env, reg *actions.Registry, run actions.RunRecord, grace time.Duration) (actions.RunRecord, error) {
	plan, err := runner.Rebuild(ctx, env, reg, run, false)
	if err != nil {
		return actions.RunRecord{}, err
	}

	rec, err := j.run(ctx, runner.New(env, reg, runner.Options{Concludes: true, ReconnectLimit: runner.DefaultReconnectLimit}), plan, grace)
	if rec.Status == actions.Failed && j.Ended != nil {
		j.Ended(env, rec, err)
	}
	return rec, err
}

func (j Job) planAndRun(ctx context.Context, env *actions.Env, reg *actions.Registry, services []deployed.Service, grace time.Duration) (rec actions.RunRecord, err error) {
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
	return j.run(ctx, runner.New(env, reg, runner.Options{ReconnectLimit: runner.DefaultReconnectLimit}), plan, grace) // of its own, since a runner remembers its runs
}

func (j Job) run(ctx context.Context, runner *runner.Runner, plan *actions.Plan, grace time.Duration) (rec actions.RunRecord, _ error) {
	if j.Track != nil {
		j.Track(runner)
	}

	id, err := runner.Start(ctx, plan, actions.Approval{Confirmed: true, Reason: j.Reason})
	if errors.Is(err, actions.ErrNothingToDo) {
		return rec, nil
	} else if err != nil {
		return rec, err
	}
	if rec, err = runner.Wait(ctx, id); err != nil {
		stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), grace)
		defer cancel()
		if err := runner.Interrupt(stopping); err != nil {
			return rec, err
		}
		rec, _ = runner.Wait(stopping, id) // it has ended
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
