// Package schedule runs unattended work again and again.
package schedule

import (
	"context"
	"fmt"
	"time"

	"ringside/backends/base/cron"
	"ringside/backends/base/retry"
	"ringside/backends/registry"
)

// Run does each duty at once and then whenever it is due, one at a time, until ctx is done. After
// a failure it calls failed, with the retry already planned, and ends if that returns an error.
func Run(ctx context.Context, duties []*Duty, do func(*Duty) error, failed func(*Duty, error) error) error {
	for d := soonest(duties); waitUntil(ctx, d.Next); d = soonest(duties) {
		err := do(d)
		if d.plan(time.Now(), err == nil); err != nil {
			if err := failed(d, err); err != nil {
				return err
			}
		}
	}
	return nil
}

// Duty is the timetable of something that runs repeatedly.
type Duty struct {
	*registry.Sync // nil for other work
	every          time.Duration
	schedule       cron.Schedule // used when every is 0
	Next           time.Time     // when it runs again
	back           retry.Backoff
}

// Syncs returns the duties of some syncs. every applies to those that have no schedule of their own.
func Syncs(picked []*registry.Sync, every time.Duration) ([]*Duty, error) {
	var out []*Duty
	for _, s := range picked {
		d := &Duty{Sync: s, every: s.Spec().Every, back: retry.Backoff{Min: 10 * time.Second, Max: 10 * time.Minute}}
		if text := s.Spec().Schedule; text != "" {
			schedule, err := cron.Parse(text)
			if err != nil {
				return nil, fmt.Errorf("sync %s: %w", s.Spec().Name, err)
			}
			d.schedule = schedule
		} else if d.every == 0 {
			d.every = every
		}
		if d.every == 0 && s.Spec().Schedule == "" {
			return nil, fmt.Errorf("sync %s has neither every nor schedule: set one, or add --every 5m", s.Spec().Name)
		}
		out = append(out, d)
	}
	return out, nil
}

// plan schedules the next run: as configured, or sooner after a failure.
func (d *Duty) plan(now time.Time, worked bool) {
	if d.every > 0 {
		d.Next = now.Add(d.every)
	} else {
		d.Next = d.schedule.Next(now)
	}
	if worked {
		d.back.Reset()
	} else if again := now.Add(d.back.Next()); again.Before(d.Next) {
		d.Next = again
	}
}

func soonest(duties []*Duty) *Duty {
	first := duties[0]
	for _, d := range duties {
		if d.Next.Before(first.Next) {
			first = d
		}
	}
	return first
}

// waitUntil waits until the given time and reports whether ctx is still active. It checks
// the wall clock every minute, because timers stop while the machine is suspended.
func waitUntil(ctx context.Context, at time.Time) bool {
	for {
		left := time.Until(at)
		if left <= 0 {
			return ctx.Err() == nil
		}
		if !retry.Rest(ctx, min(left, time.Minute), nil) {
			return false
		}
	}
}
