package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/views/cli"
	"ringside/views/screen"
)

func runsFollow(a *cli.App) *cobra.Command {
	return &cobra.Command{Use: "follow [RUN]", Short: "Watch a run until it ends, and exit with its code", Args: cobra.MaximumNArgs(1), ValidArgsFunction: a.Complete.Runs,
		Long: `Watch a run until it ends, and exit with its code. Ctrl-c does not stop the run.
Without RUN, follow the run that is in progress, or else the latest one.`,
		RunE: a.Handle(func(ctx context.Context, args []string) error {
			rec, err := findRunToFollow(ctx, a, args)
			if err != nil {
				return cli.Usagef("%w", err)
			}

			a.Complain("run %s, by %s: %s", rec.ID, rec.Actor.User, rec.Title)
			return a.Follow(ctx, rec)
		})}
}

func findRunToFollow(ctx context.Context, a *cli.App, args []string) (none actions.RunRecord, _ error) {
	ctx, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit)
	defer cancel()
	if len(args) == 1 && args[0] != "last" {
		return a.Stores.Ledger().Run(ctx, args[0])
	}

	recent, err := screen.ReadRuns(ctx, a.Stores.Ledger())
	recent = slices.DeleteFunc(recent, func(r actions.RunRecord) bool { return r.IsPoolChange })
	if err != nil || len(recent) == 0 {
		return none, cmp.Or(err, errors.New("there are no runs yet"))
	}

	chosen := recent[0]
	var going []string
	for _, run := range recent {
		if run.Alive && len(args) == 0 {
			chosen = run
			going = append(going, run.ID+"  "+run.Title)
		}
	}
	if len(going) > 1 {
		return none, fmt.Errorf("%d runs are in progress; name one:\n  %s", len(going), strings.Join(going, "\n  "))
	}
	return chosen, nil
}
