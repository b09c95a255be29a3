package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"sync/atomic"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/running/runner"
	"ringside/actions/running/schedule"
	"ringside/backends/base/safe"
	"ringside/views/cli"
)

// startJobs starts each system's unattended work. Every job has a goroutine, so none waits for another.
func (s *server) startJobs(ctx context.Context, a *cli.App, env *actions.Env, workers *safe.Group, busy *atomic.Int32) {
	holder, tending := "serve "+rand.Text(), a.NewRunner(env, nil)
	s.runners.Store("tend", tending)

	for _, system := range a.Entries() {
		if system.Tend != nil {
			workers.Go("tend "+system.Name, func() { system.Tend(ctx, env, a.Actions, tending.Start) })
		}
		for _, j := range system.Jobs {
			s.metrics.failures.WithLabelValues(j.Name)
			j.Track = func(r *runner.Runner) { s.runners.Store(j.Name, r) }
			turn := &turn{name: "job/" + j.Name, holder: holder, length: j.Duty.Turn()}
			if a.Stores.TeamLedger != nil {
				turn.claim = a.Stores.TeamLedger.DB.Claim
			}

			do := func(*schedule.Duty) error {
				if mine, err := turn.take(ctx); !mine {
					return err
				}

				busy.Add(1)
				defer busy.Add(-1)
				unconcluded := s.concludeRuns(ctx, a, env, j)
				return errors.Join(unconcluded, s.do(ctx, a, env, j))
			}
			workers.Go("job "+j.Name, func() {
				defer turn.giveBack(ctx)
				_ = schedule.Run(ctx, []*schedule.Duty{j.Duty}, do, func(_ *schedule.Duty, err error) error { // it fails only if this does
					s.reportFailure(ctx, j, err)
					return nil
				})
			})
		}
	}
}

func (s *server) listRunners() (all cli.Runners) {
	for _, r := range s.runners.Range {
		all = append(all, r.(*runner.Runner))
	}
	return all
}

func (s *server) reportFailure(ctx context.Context, j schedule.Job, err error) {
	if ctx.Err() != nil {
		return
	}

	s.metrics.failures.WithLabelValues(j.Name).Inc()
	if errors.As(err, new(schedule.Postponed)) {
		s.say("%s: %v", j.Name, err)
	} else {
		s.say("%s: %v; retrying at %s", j.Name, err, j.Duty.Next.Local().Format(time.TimeOnly))
	}
}

// concludeRuns ends what the job has left unfinished before a restart.
func (s *server) concludeRuns(ctx context.Context, a *cli.App, env *actions.Env, j schedule.Job) error {
	if j.Unfinished == nil {
		return nil
	}

	runs, failures := j.Unfinished(ctx, env)
	for _, run := range runs {
		s.say("%s: ending the unfinished run %s", j.Name, run.ID)
		if rec, err := j.Conclude(ctx, env, a.Actions, run, stopGrace); rec.ID == "" {
			failures = errors.Join(failures, err)
		} else {
			s.say("%s: run %s %s: %s", j.Name, rec.ID, rec.Status, cmp.Or(rec.Error, rec.Title))
		}
	}
	return failures
}

func (s *server) do(ctx context.Context, a *cli.App, env *actions.Env, j schedule.Job) error {
	var services []deployed.Service
	if snap := s.snap.Load(); snap != nil {
		services = snap.Services
	}
	rec, err := j.Do(ctx, env, a.Actions, services, stopGrace)
	for _, f := range rec.Findings {
		if f.Level == actions.Warn || f.Leads {
			s.say("%s: %s: %s", j.Name, f.Level, f.Line())
		}
	}
	if err == nil {
		s.metrics.succeeded.WithLabelValues(j.Name).SetToCurrentTime()
	}
	if err == nil && rec.ID != "" {
		s.say("%s: run %s %s: %s", j.Name, rec.ID, rec.Status, cmp.Or(rec.Error, rec.Title))
	} else if rec.ID != "" && ctx.Err() != nil {
		s.say("%s: %v", j.Name, err)
	}
	return err
}

// listJobs prints the jobs that would be started.
func listJobs(a *cli.App) error {
	type row struct {
		Job string `json:"job"`
	}
	var rows []row
	for _, system := range a.Entries() {
		for _, j := range system.Jobs {
			if !a.Flags.ReadOnly {
				rows = append(rows, row{j.Name})
			}
		}
	}
	return cli.Emit(a.Output, rows, []cli.Column[row]{{Title: "JOB", Cell: cli.TextCell(func(r row) string { return r.Job })}})
}
