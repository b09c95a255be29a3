package command

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/planning/unreverted"
	"ringside/actions/running/runner"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/runs"
)

func runsDismiss(a *cli.App) *cobra.Command {
	return &cobra.Command{Use: "dismiss RUN", Annotations: cli.Uses("dry-run", "yes", "reason", "as"), Short: "End a run that nobody will finish", Args: cobra.ExactArgs(1), ValidArgsFunction: a.Complete.Runs,
		Long: `End a run that nobody will finish. It is no longer listed as a problem.
The holds of its last wave are removed. Nothing is undone: anything that the run drained
or stopped stays that way.`,
		RunE: a.Handle(func(ctx context.Context, args []string) error {
			if a.Flags.ReadOnly {
				return actions.ErrReadOnly
			}
			rec, err := a.Stores.Ledger().Run(ctx, args[0])
			if err != nil {
				return cli.Usagef("%w", err)
			}

			gaveUp := (rec.Status == actions.Failed || rec.Status == actions.Cancelled) && !rec.Dismissed()
			switch {
			case rec.Alive:
				return cli.Exitf(cli.ExitBlocked, "run %s is in progress; to stop it: %s", rec.ID, advice.Command("runs cancel", rec.ID))
			case !rec.Unfinished() && !gaveUp:
				a.Complain("run %s has ended; nothing to do", rec.ID)
			default:
				rec, err = dismissRun(ctx, a, rec)
			}
			if err != nil && !a.Flags.DryRun {
				return err
			}
			return cmp.Or(cli.Emit(a.Output, runs.FullRows([]actions.RunRecord{rec}, time.Now()), a.RunColumns()), err)
		})}
}

func dismissRun(ctx context.Context, a *cli.App, rec actions.RunRecord) (actions.RunRecord, error) {
	left := unreverted.Describe(actions.LeftBy(&rec))
	if unreverted.StoppedWhileOverwriting(rec) {
		a.Complain("if the service's data is only half restored, starting the service stays blocked; to accept that data, back up the service with --override")
	}
	if left != "" {
		a.Complain("run %s may have left %s; dismissing it does not undo that", rec.ID, left)
	}

	switch {
	case a.Flags.DryRun:
		return rec, cli.ExitQuietly(cli.ExitPlanned)
	case left == "", a.Flags.Yes:
	case !a.Prompt.CanAsk():
		return rec, cli.Usagef("add --yes to dismiss it")
	default:
		if answer, _ := a.Prompt.Ask(ctx, "dismiss it? [y/N] "); !slices.Contains([]string{"y", "yes"}, strings.ToLower(answer)) {
			return rec, cli.Exitf(cli.ExitCancelled, "not dismissed")
		}
	}

	f, err := a.Load()
	if err != nil {
		return rec, err
	}
	if err := runner.Dismiss(ctx, a.Env(f, watch.NewStore().State, "command"), rec, a.Flags.Reason); err != nil {
		return rec, err
	}
	return a.Stores.Ledger().Run(ctx, rec.ID)
}
