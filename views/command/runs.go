package command

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/planning/approval"
	"ringside/actions/planning/livestate"
	"ringside/actions/running/runner"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/kit"
	"ringside/views/runs"
	teamcli "ringside/views/team/cli"
)

// runsCommand returns the `runs` command.
func runsCommand(a *cli.App) *cobra.Command {
	c := cli.Group("runs", "Run history: list, follow, cancel, resume, roll back", "run")
	c.AddCommand(runsList(a), runsShow(a), runsFollow(a), runsCancel(a), runsDismiss(a),
		runsAgain(a, "resume RUN", "Resume an unfinished run", false),
		runsAgain(a, "rollback RUN", "Undo a run, as far as possible", true))
	c.AddCommand(teamcli.RequestCommands(a)...)
	return c
}

func runsShow(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "show RUN", Short: "Show a run with its steps and their output", Args: cobra.ExactArgs(1), ValidArgsFunction: a.Complete.Runs,
		Long: `Show a run with its steps and their output. --output json or yaml lists the steps.
A run saves the last lines of the log of a build, a failed program or a removed container.
--logs shows them; JSON always includes them. RUN may be "last".`}
	logs := c.Flags().Bool("logs", false, "show the saved logs of builds, failed programs and removed containers")
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		ctx, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit)
		defer cancel()
		if args[0] == "last" || args[0] == "latest" {
			if newest, _ := a.Stores.Ledger().Runs(ctx, actions.RunQuery{Limit: 1}); len(newest) > 0 { // Run reports any error
				args[0] = newest[0].ID
			}
		}
		r, err := a.Stores.Ledger().Run(ctx, args[0])
		if err != nil && a.Stores.Team() != nil {
			if q, none := approval.FindRequest(ctx, a.Stores.Team(), args[0]); none == nil {
				r, err = approval.AsRun(q), nil
			}
		}
		if err != nil {
			return cli.Usagef("%w", err)
		}
		if a.Flags.Output != "table" {
			return cli.Emit[runs.Step](a.Output, runs.Steps(r, time.Now()), nil)
		}
		if !*logs {
			for i := range r.Steps {
				r.Steps[i].Log = nil
			}
		}
		theme := &kit.Theme{Glyph: a.Glyphs()}
		if a.Colours() {
			theme.Good, theme.Warn, theme.Bad, theme.Busy, theme.Dim, theme.Off, theme.Strong = cli.GoodStyle, cli.WarnStyle, cli.BadStyle, cli.WarnStyle, cli.DimStyle, cli.DimStyle, cli.BoldStyle
		}
		var holds []actions.Hold
		if r.HasOtherVersion() {
			if holds, err = a.Stores.Ledger().Holds(ctx); err != nil {
				a.Complain("the holds that it has left are unknown: %v", err)
			}
		}
		for _, line := range runs.Describe(theme, a.Names(), r, holds, time.Now(), runs.Commands(r.ID)) {
			a.Sayf("%s\n", line)
		}
		return nil
	})
	return c
}

// runsAgain builds the `resume` and `rollback` commands. The plan is rebuilt from the
// record, checked again and confirmed like any other.
func runsAgain(a *cli.App, use, short string, undo bool) *cobra.Command {
	return &cobra.Command{Use: use, Annotations: cli.RunsPlans(), Short: short, Args: cobra.ExactArgs(1), ValidArgsFunction: a.Complete.Runs,
		RunE: a.Handle(func(ctx context.Context, args []string) error {
			if a.Flags.ReadOnly {
				return actions.ErrReadOnly
			}
			if err := a.Stores.NeedLedger(ctx); err != nil {
				return err
			}
			rec, err := a.Stores.Ledger().Run(ctx, args[0])
			if err != nil {
				return cli.Usagef("%w", err)
			}
			a.Planning = rec.Kind
			if rec.Alive && !rec.Status.Final() {
				return cli.Exitf(cli.ExitBlocked, "run %s is still in progress, started by %s on %s (pid %d); nothing was started", rec.ID, rec.Actor.User, rec.Actor.Host, rec.Actor.PID)
			}
			if err := rec.Again(undo); errors.Is(err, actions.ErrNothingToDo) {
				a.Complain("%v", err)
				return a.PrintResults(cli.SkippedRows(rec.Targets))
			} else if err != nil {
				return err
			}
			state, err := a.ReadAround(ctx, rec.Targets)
			if err != nil {
				return err
			}
			env := a.Env(a.Fleet, func() *watch.State { return state }, "command")
			plan, err := runner.Rebuild(ctx, env, a.Actions, rec, undo)
			if err != nil {
				return err
			}
			return a.CarryOut(ctx, env, cli.Job{Plan: plan, Run: rec.ID, Undo: undo, Was: plan.Recorded})
		})}
}
