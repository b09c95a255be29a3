package cli

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/running/schedule"
	"ringside/backends/registry"
	"ringside/backends/watch"
	"ringside/views/cli"
)

// keepGoing adds --watch to `sync run`.
func keepGoing(a *cli.App, c *cobra.Command) {
	once := c.RunE
	keep := c.Flags().Bool("watch", false, "keep running and sync on schedule until stopped")
	every := c.Flags().Duration("every", 0, "with --watch: interval for syncs that set neither every nor schedule")
	c.Long = c.Short + `.

With --watch it runs as a service, for example under systemd. Each sync runs at startup
and then on its schedule. It cannot ask for confirmation, so it needs --yes, and
--reason for production. Failed runs are reported and retried. A signal stops the
current copy and exits with 0; the next start copies only what is missing. If a tag
has a warning that is not accepted, Ringside skips the tag and reports a problem.`
	c.RunE = func(c *cobra.Command, args []string) error {
		if !*keep {
			return once(c, args)
		}
		return a.Handle(func(ctx context.Context, args []string) error { return watchSyncs(ctx, a, c, args, *every) })(c, args)
	}
}

// watchSyncs runs syncs until ctx is done.
func watchSyncs(ctx context.Context, a *cli.App, c *cobra.Command, args []string, every time.Duration) error {
	x, _ := a.Actions.Get("sync.run")
	values := actions.Args{}
	for _, arg := range x.Args {
		if f := c.Flags().Lookup(arg.Name); f.Changed {
			values[arg.Name] = f.Value.String()
		}
	}
	if err := cli.CheckArgs(c, x, args, values); err != nil {
		return err
	}
	if !a.Flags.Yes {
		return cli.Usagef("--watch cannot ask for confirmation: add --yes, and --reason WHY for production; nothing was started")
	}
	picked, err := pickSyncs(a, args)
	if err != nil {
		return err
	}
	duties, err := schedule.Syncs(picked, every)
	if err != nil {
		return cli.Usagef("%w", err)
	}
	return schedule.Run(ctx, duties, func(d *schedule.Duty) error { return onDuty(ctx, a, x, d, values) }, func(d *schedule.Duty, err error) error {
		var c *cli.CodedError
		if errors.As(err, &c) && c.Code == cli.ExitUsage {
			return err // retrying would not help
		}
		if ctx.Err() == nil {
			a.Complain("sync %s: %v; retrying at %s", d.Spec().Name, err, d.Next.Local().Format(time.TimeOnly))
		}
		return nil
	})
}

// onDuty runs one sync once.
func onDuty(ctx context.Context, a *cli.App, x actions.Action, d *schedule.Duty, values actions.Args) error {
	targets := syncTargets(a.Fleet, []*registry.Sync{d.Sync})
	state, err := whatRuns(ctx, a, values["delete-extra"] == "true")
	if err != nil {
		return err
	}
	env := a.Env(a.Fleet, func() *watch.State { return state }, "command")
	if a.Flags.ReadOnly {
		return cli.WithCode(actions.ErrReadOnly)
	}
	plan, err := a.PlanUnattended(ctx, env, actions.Order{Action: x.ID, Targets: targets, Args: values}, a.UnattendedRule())
	if errors.Is(err, schedule.ErrAllSkipped) {
		a.Complain("sync %s: %v", d.Spec().Name, err)
		return nil
	}
	if errors.Is(err, actions.ErrNothingToDo) {
		a.Log.Info("nothing to do", "sync", d.Spec().Name)
		return nil
	}
	if err != nil {
		return err
	}
	return cli.WithCode(a.CarryOut(ctx, env, cli.Job{Plan: plan, Asked: targets}))
}
