package cli

import (
	"context"
	"crypto/rand"
	"sync/atomic"
	"time"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/actions/schedule"
	"ringside/backends/base/safe"
	"ringside/views/cli"
)

// startJobs starts each system's unattended work. Every job has a goroutine, so none waits for another.
func (s *server) startJobs(ctx context.Context, a *cli.App, env *actions.Env, workers *safe.Group, busy *atomic.Int32) {
	holder, runner := "serve "+rand.Text(), a.NewRunner(env, nil)
	for _, system := range a.Entries() {
		if system.Tend != nil {
			workers.Go("tend "+system.Name, func() { system.Tend(ctx, env, a.Actions, runner.Start) })
		}
		for _, j := range system.Jobs {
			s.metrics.failures.WithLabelValues(j.Name)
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
				return s.do(ctx, a, env, j)
			}
			workers.Go("job "+j.Name, func() {
				defer turn.giveBack(ctx)
				_ = schedule.Run(ctx, []*schedule.Duty{j.Duty}, do, func(d *schedule.Duty, err error) error { // it fails only if this does
					if ctx.Err() == nil {
						s.metrics.failures.WithLabelValues(j.Name).Inc()
						s.say("%s: %v; retrying at %s", j.Name, err, d.Next.Local().Format(time.TimeOnly))
					}
					return nil
				})
			})
		}
	}
}

func (s *server) do(ctx context.Context, a *cli.App, env *actions.Env, j schedule.Job) error {
	var services []impact.Service
	if snap := s.snap.Load(); snap != nil {
		services = snap.Services
	}
	rec, err := j.Do(ctx, env, a.Actions, services, cli.SafePoint)
	for _, f := range rec.Findings {
		if f.Level == actions.Warn || f.Leads {
			s.say("%s: %s: %s", j.Name, f.Level, f.Line())
		}
	}
	if err == nil {
		s.metrics.succeeded.WithLabelValues(j.Name).SetToCurrentTime()
	}
	if err == nil && rec.ID != "" {
		s.say("%s: run %s %s: %s", j.Name, rec.ID, rec.Status, rec.Title)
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
