package cli

import (
	"context"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/planning/approval"
	"ringside/actions/running/runner"
	"ringside/backends/watch"
	"ringside/views/cli"
)

// RequestCommands returns the subcommands of `runs` for requests.
func RequestCommands(a *cli.App) []*cobra.Command {
	command := func(use, short string, flags map[string]string, do func(context.Context, *cli.App, actions.Request) error) *cobra.Command {
		return &cobra.Command{Use: use, Annotations: flags, Short: short, Args: cobra.ExactArgs(1), ValidArgsFunction: cobra.NoFileCompletions,
			RunE: a.Handle(func(ctx context.Context, args []string) error {
				if a.Flags.ReadOnly {
					return actions.ErrReadOnly
				}
				if _, err := a.Load(); err != nil {
					return err
				}
				if a.Stores.Team() == nil {
					return cli.Usagef("there are no requests without a team: section in the configuration")
				}
				q, err := approval.FindRequest(ctx, a.Stores.Team(), args[0])
				if err != nil {
					return err
				}
				return do(ctx, a, q)
			})}
	}
	return []*cobra.Command{
		command("approve REQUEST", "Approve a colleague's request, after showing its plan", cli.Uses("dry-run", "yes", "reason"), approve),
		command("decline REQUEST", "Decline a colleague's request, or withdraw your own", cli.Uses("dry-run", "reason"), decline),
		command("start REQUEST", "Start your own request, once it is approved", cli.RunsPlans(), start),
	}
}

func approve(ctx context.Context, a *cli.App, q actions.Request) error {
	if !q.Mine && q.State == actions.Waiting || a.Flags.DryRun { // otherwise the database says why not
		if err := a.Review(ctx, q); err != nil {
			return err
		}
	}
	if err := a.Stores.Team().Answer(ctx, q, true, a.Flags.Reason); err != nil {
		return err
	}
	a.Complain("approved request %s; %s can now start it", q.ID, q.Requester)
	return nil
}

func decline(ctx context.Context, a *cli.App, q actions.Request) error {
	if a.Flags.DryRun {
		return a.Review(ctx, q)
	}
	done, err := approval.Decline(ctx, a.Stores.Team(), q, a.Flags.Reason)
	if err == nil {
		a.Complain("%s", done)
	}
	return err
}

func start(ctx context.Context, a *cli.App, q actions.Request) error {
	if a.Flags.Override != "" && a.Flags.Override != q.Run.Override {
		return cli.Usagef("--override differs from the approved request; make the plan again with this override")
	}
	if err := a.Stores.NeedLedger(ctx); err != nil {
		return err
	}
	state, err := a.ReadAround(ctx, q.Run.Targets)
	if err != nil {
		return err
	}
	a.Planning, a.Flags.Override = q.Run.Kind, q.Run.Override
	if a.Flags.Reason == "" {
		a.Flags.Reason = q.Run.Reason
	}
	env := a.Env(a.Fleet, func() *watch.State { return state }, "command")
	plan, err := runner.Reopen(ctx, env, a.Actions, q)
	if err != nil && !a.Flags.DryRun {
		err = approval.VoidChanged(ctx, env.Team, err)
	}
	if err != nil {
		return err
	}

	job := cli.Job{Plan: plan, Was: plan.Recorded}
	if q.Undoes {
		job.Run, job.Undo = q.Run.ID, true
	}
	return a.CarryOut(ctx, env, job)
}
