package command

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/backends/fleet/cron"
	"ringside/backends/fleet/retry"
	"ringside/backends/registry"
	"ringside/backends/watch"
)

// keepGoing adds --watch to `sync run`.
func (a *app) keepGoing(c *cobra.Command) {
	once := c.RunE
	keep := c.Flags().Bool("watch", false, "keep running and sync on schedule until stopped")
	every := c.Flags().Duration("every", 0, "with --watch: interval for syncs that set neither every nor schedule")
	c.Long = c.Short + `.

With --watch it runs as a service, for example under systemd. Each sync runs at startup
and then on its schedule. It cannot ask for confirmation, so it needs --yes, and
--reason for production. Failed runs are reported and retried. A signal stops the
current copy and exits with 0; the next start copies only what is missing.`
	c.RunE = func(c *cobra.Command, args []string) error {
		if !*keep {
			return once(c, args)
		}
		return a.run(func(ctx context.Context, args []string) error { return a.watchSyncs(ctx, c, args, *every) })(c, args)
	}
}

// duty is a sync that runs repeatedly.
type duty struct {
	*registry.Sync
	every    time.Duration
	schedule cron.Schedule // used when every is 0
	next     time.Time
	back     retry.Backoff
}

// watchSyncs runs syncs until ctx is done.
func (a *app) watchSyncs(ctx context.Context, c *cobra.Command, args []string, every time.Duration) error {
	x, _ := a.registry.Get("sync.run")
	values := actions.Args{}
	for _, arg := range x.Args {
		if f := c.Flags().Lookup(arg.Name); f.Changed {
			values[arg.Name] = f.Value.String()
		}
	}
	if err := checkArgs(c, x, args, values); err != nil {
		return err
	}
	if !a.flags.yes {
		return usage("--watch cannot ask for confirmation: add --yes, and --reason WHY for production; nothing was started")
	}
	picked, err := a.pickSyncs(args)
	if err != nil {
		return err
	}
	duties, err := dutiesOf(picked, every)
	if err != nil {
		return err
	}
	for ctx.Err() == nil {
		d := soonest(duties)
		if !waitUntil(ctx, d.next) {
			break
		}
		err := a.onDuty(ctx, x, d, values)
		var c *coded
		if errors.As(err, &c) && c.code == ExitUsage {
			return err // retrying would not help
		}
		d.plan(time.Now(), err == nil)
		if err != nil && ctx.Err() == nil {
			a.complain("sync %s: %v; retrying at %s", d.Spec().Name, err, d.next.Local().Format(time.TimeOnly))
		}
	}
	return nil
}

func dutiesOf(picked []*registry.Sync, every time.Duration) ([]*duty, error) {
	var out []*duty
	for _, s := range picked {
		d := &duty{Sync: s, every: s.Spec().Every, back: retry.Backoff{Min: 10 * time.Second, Max: 10 * time.Minute}}
		if text := s.Spec().Schedule; text != "" {
			schedule, err := cron.Parse(text)
			if err != nil {
				return nil, usage("sync %s: %w", s.Spec().Name, err)
			}
			d.schedule = schedule
		} else if d.every == 0 {
			d.every = every
		}
		if d.every == 0 && s.Spec().Schedule == "" {
			return nil, usage("sync %s has neither every nor schedule: set one, or add --every 5m", s.Spec().Name)
		}
		out = append(out, d)
	}
	return out, nil
}

// plan schedules the next run: as configured, or sooner after a failure.
func (d *duty) plan(now time.Time, worked bool) {
	if d.every > 0 {
		d.next = now.Add(d.every)
	} else {
		d.next = d.schedule.Next(now)
	}
	if worked {
		d.back.Reset()
	} else if again := now.Add(d.back.Next()); again.Before(d.next) {
		d.next = again
	}
}

func soonest(duties []*duty) *duty {
	first := duties[0]
	for _, d := range duties {
		if d.next.Before(first.next) {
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

// onDuty runs one sync once.
func (a *app) onDuty(ctx context.Context, x actions.Action, d *duty, values actions.Args) error {
	targets := syncTargets(a.fleet, []*registry.Sync{d.Sync})
	state, err := a.whatRuns(ctx, values["delete-extra"] == "true")
	if err != nil {
		return err
	}
	env := a.env(a.fleet, func() *watch.State { return state }, "command")
	if a.flags.readOnly {
		return withCode(actions.ErrReadOnly)
	}
	plan, err := a.registry.Build(a.tellWaits(ctx), env, x.ID, targets, values)
	if errors.Is(err, actions.ErrNothingToDo) {
		a.log.Info("nothing to do", "sync", d.Spec().Name)
		return nil
	}
	if err != nil {
		return err
	}
	return withCode(a.carryOut(ctx, env, job{plan: plan, asked: targets}))
}
