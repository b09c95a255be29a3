package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/running/schedule"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/backends/base/cron"
	"ringside/backends/fleet"
)

// Jobs returns one for each service that has a schedule of backups.
func Jobs(w services.World, f *fleet.Fleet) (jobs []schedule.Job) {
	for _, s := range f.Services {
		times, err := cron.Parse(s.Backups.Schedule)
		if err != nil { // the configuration has no other error than an empty schedule
			continue
		}

		t := &timetable{world: w, service: s, times: times}
		jobs = append(jobs, schedule.Job{
			Name:   "backup/" + s.Name,
			Reason: "its schedule",
			Duty:   schedule.Every(time.Minute),
			Plan:   t.plan,
			Ended:  t.noteEnd,
		})
	}
	return jobs
}

// timetable makes one service's scheduled backups, and repeats the copies that have failed.
type timetable struct {
	world   services.World
	service fleet.Service
	times   cron.Schedule

	waitingSince time.Time     // for a service that has no record yet
	due          time.Time     // by the server's clock; the record is not read before
	serverAhead  time.Duration // of this machine's clock, when the record was last read

	failure *setback // nil if the last attempt has worked
}

// setback is a failed attempt.
type setback struct {
	at         time.Time
	pause      time.Duration // it doubles, since each attempt may load the live database
	lackedCopy bool
}

const longestPause = 30 * time.Minute

func (t *timetable) plan(ctx context.Context, env *actions.Env, reg *actions.Registry, all []deployed.Service) (*actions.Plan, error) {
	now := env.Now()
	if t.isFixedByHand(all, now) {
		t.failure = nil
		return nil, schedule.Idle{Why: fmt.Errorf("%w: another run has already done this", actions.ErrNothingToDo)}
	}
	if t.isPausing(now) {
		return nil, actions.ErrNothingToDo
	}

	isDue, err := t.isDue(ctx, now)
	if err != nil {
		return nil, err
	}

	args := actions.Args{"verify": strconv.FormatBool(t.service.Backups.Verify)}
	if !isDue && !t.lacksCopy() {
		return nil, actions.ErrNothingToDo
	} else if !isDue {
		args = actions.Args{argCopyOnly: "true"}
	}

	plan, err := reg.Build(ctx, env, BackupID, []fleet.Target{t.service.Target()}, args)
	if errors.Is(err, data.ErrNotDeployed) {
		t.waitingSince = now
		return nil, schedule.Idle{Why: fmt.Errorf("%w: %w", actions.ErrNothingToDo, err)}
	}
	return plan, err
}

// isPausing never delays the next scheduled backup.
func (t *timetable) isPausing(now time.Time) bool {
	if t.failure == nil {
		return false
	}
	next := t.times.Next(t.toServerTime(t.failure.at))
	return now.Before(t.failure.at.Add(t.failure.pause)) && t.toServerTime(now).Before(next)
}

func (t *timetable) toServerTime(own time.Time) time.Time { return own.Add(t.serverAhead).Local() }

// isDue asks the service's record, which also knows the backups of other machines.
func (t *timetable) isDue(ctx context.Context, now time.Time) (bool, error) {
	if t.waitingSince.IsZero() {
		t.waitingSince = now
	}
	if t.toServerTime(now).Before(t.due) {
		return false, nil
	}

	estate, err := services.ReadReachableEstate(ctx, t.world, t.service)
	if err != nil {
		return false, err
	}
	serverTime, err := readServerTime(ctx, t.world, estate.Service)
	if err != nil {
		return false, err
	}

	t.serverAhead = serverTime.Sub(now)
	t.due = t.times.Next(findScheduleStart(estate.History, t.toServerTime(t.waitingSince), serverTime).Local())
	return !t.due.IsZero() && !serverTime.Before(t.due), nil
}

// findScheduleStart returns the time after which the next scheduled one counts. A new record waits, since
// a rebuilt server has no data before its restore. An incomplete backup counts: a second would lack the
// same data, and many would fill the disk.
func findScheduleStart(h record.History, withoutRecord, serverTime time.Time) time.Time {
	h.DropBackupsAhead(serverTime)
	last := h.Backup
	wasCutShort := last.Verification == record.Verifying
	if !last.Began.IsZero() && !last.BeforeMigration && !wasCutShort {
		return last.Began
	}
	if good := h.LastRegularBackup(); !good.IsZero() {
		return good
	}

	if built := findFirstDeploy(h); !built.IsZero() && !record.IsAhead(built, serverTime) {
		return built
	}
	return withoutRecord
}

func (t *timetable) lacksCopy() bool {
	home, _ := findHome(t.service) // then there is no backup either
	return t.service.Backups.Offsite != nil && slices.ContainsFunc(listCopyable(t.service, home), func(e Entry) bool { return e.awaitsCopy })
}

func (t *timetable) isFixedByHand(all []deployed.Service, now time.Time) bool {
	if t.failure == nil {
		return false
	}
	if t.failure.lackedCopy {
		return !t.lacksCopy()
	}

	return slices.ContainsFunc(all, func(s deployed.Service) bool {
		s.History.DropBackupsAhead(t.toServerTime(now))
		return s.Name == t.service.Name && s.History.LastRegularBackup().After(t.toServerTime(t.failure.at))
	})
}

// noteEnd implements schedule.Job.Ended.
func (t *timetable) noteEnd(env *actions.Env, run actions.RunRecord, err error) (outlook string) {
	if err == nil {
		if run.ID != "" {
			t.failure = nil
		}
		return ""
	}

	pause := time.Minute
	if t.failure != nil {
		pause = min(2*t.failure.pause, longestPause)
	}
	t.failure = &setback{at: env.Now(), pause: pause, lackedCopy: t.lacksCopy()}
	return "if the backup or its copy is still due, retrying after " + env.Now().Add(pause).Local().Format(time.TimeOnly)
}
