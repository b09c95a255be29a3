package command

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/store/ledger"
	"ringside/backends/fleet/advice"
	"ringside/views/cli"
	"ringside/views/runs"
)

func runsCancel(a *cli.App) *cobra.Command {
	return &cobra.Command{Use: "cancel RUN", Annotations: cli.Uses("dry-run"), Short: "Cancel a run that is in progress", Args: cobra.ExactArgs(1), ValidArgsFunction: a.Complete.Runs,
		Long: `Cancel a run that this account started on this machine, in a console or with a command.
As with ctrl-c in its terminal, running steps are interrupted and no new step starts.
The command waits until the run has ended. You can then resume the run or roll it back.`,
		RunE: a.Handle(func(ctx context.Context, args []string) error {
			if a.Flags.ReadOnly {
				return actions.ErrReadOnly
			}
			rec, err := a.Stores.Ledger().Run(ctx, args[0])
			if err != nil {
				return cli.Usagef("%w", err)
			}
			self, who := ledger.SelfAs("command", ""), rec.Actor
			switch {
			case !rec.Alive:
				a.Complain("run %s is not in progress; nothing to do", rec.ID)
			case !ledger.IsHere(who) || account(who) != account(self):
				return cli.Exitf(cli.ExitBlocked, "run %s was not cancelled: only %s on %s can cancel it", rec.ID, who.User, who.Host)
			case a.Flags.DryRun:
				err = cli.ExitQuietly(cli.ExitPlanned)
			default:
				rec, err = cancelRun(ctx, a, rec)
			}
			if failed := cli.Emit(a.Output, runs.FullRows([]actions.RunRecord{rec}, time.Now()), a.RunColumns()); failed != nil {
				return failed
			}
			return err
		})}
}

// account returns an actor's login, without the person who uses it.
func account(who actions.Actor) string {
	login, _, _ := strings.Cut(who.User, " (")
	return login
}

// cancelRun asks a run's process to cancel it, and returns the run once it has ended.
func cancelRun(ctx context.Context, a *cli.App, rec actions.RunRecord) (actions.RunRecord, error) {
	asking, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit)
	defer cancel()
	heard, err := a.CancelRequests().Ask(asking, rec)
	for end := time.Now().Add(cli.SafePoint); err == nil; time.Sleep(100 * time.Millisecond) {
		now, err := a.Stores.Ledger().Run(ctx, rec.ID)
		switch {
		case err != nil:
			return rec, err
		case !now.Alive && now.Status == actions.Cancelled:
			a.Complain("%v", cli.RunVerdict(now))
			return now, nil
		case !now.Alive:
			a.Complain("run %s ended before it could be cancelled", rec.ID)
			return now, nil
		case !heard:
			return now, cli.Exitf(cli.ExitFailed, "run %s was not cancelled: its process, pid %d, did not answer; it may be suspended, an older version or ringside serve", rec.ID, rec.Actor.PID)
		case time.Now().After(end):
			return now, cli.Exitf(cli.ExitFailed, "run %s is being cancelled, but has not ended yet; see %s", rec.ID, advice.Command("runs show", rec.ID))
		}
	}
	return rec, err
}
