package command

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/planning/approval"
	"ringside/actions/store/timeline"
	"ringside/views/cli"
	"ringside/views/runs"
)

// maxSearched bounds the runs that a filter is applied to.
const maxSearched = 10_000

func runsList(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List runs: running, unfinished, then most recent", Args: cobra.NoArgs}
	limit := c.Flags().Int("limit", 50, "maximum number to list (0 for all)")
	unfinished := c.Flags().Bool("unfinished", false, "only runs that were killed halfway")
	filter := c.Flags().StringArray("filter", nil, "`QUERY`: words, ~fuzzy, !not, target: user: host: status: kind: id: (repeatable)")
	since := c.Flags().String("since", "", "only runs that started or ended after this `TIME`: 12h, 03:12 or a date")
	target := c.Flags().StringArray("target", nil, "only runs on this `TARGET`, named as for ringside history (repeatable)")
	_ = c.RegisterFlagCompletionFunc("since", cobra.NoFileCompletions)
	_ = c.RegisterFlagCompletionFunc("target", a.Complete.Holdable)

	c.RunE = a.Handle(func(ctx context.Context, _ []string) (err error) {
		var partial error
		q := actions.RunQuery{Unfinished: *unfinished, Partial: func(why error) { partial = why }}
		if *since != "" {
			if q.Since, err = timeline.ParseTime(*since, time.Now()); err != nil {
				return cli.Usagef("--since: %w", err)
			}
		}
		subjects, err := findSubjects(a, strings.Fields(strings.Join(*target, " ")))
		if err != nil {
			return err
		}

		ctx, cancel := a.Flags.WithReadLimit(ctx, time.Minute)
		defer cancel()
		team := a.Stores.TeamState(ctx)
		matches := runs.NewMatcher(*filter...)
		misses := func(r actions.RunRecord) bool {
			onlyPosted := r.Keys != nil && !r.Alive // another account's, of which little is known
			return onlyPosted || !isOnSubjects(r, subjects) || !matches(runs.Rows([]actions.RunRecord{r}, time.Now())[0])
		}
		list, err := searchRuns(ctx, a, q, *limit, misses)
		if err != nil {
			return err
		}
		a.Stores.WarnIfAlone(actions.TeamState{Err: cmp.Or(team.Err, partial)}, "runs from other workstations are missing")

		if !*unfinished && a.IsTerminal(a.Err) {
			mentionOtherAccounts(a, len(readOtherAccounts(ctx, a, cmp.Or(q.Since, time.Now().Add(-shift)))))
		}
		if !*unfinished {
			list = approval.WithRequests(list, slices.DeleteFunc(slices.Clone(team.Requests), func(r actions.Request) bool { return r.Run.Created.Before(q.Since) || misses(approval.AsRun(r)) }))
		}
		return cli.Emit(a.Output, runs.FullRows(list, time.Now()), a.RunColumns())
	})
	return c
}

// isOnSubjects reports whether a run has one of the sorted subjects. Any run is on nil.
func isOnSubjects(run actions.RunRecord, subjects []string) bool {
	return subjects == nil || slices.ContainsFunc(timeline.SubjectsOf(timeline.TargetsOf(run)), func(subject string) bool {
		_, found := slices.BinarySearch(subjects, subject)
		return found
	})
}

// searchRuns returns the newest matches. It reads further back until it has enough, and says if there may be more.
func searchRuns(ctx context.Context, a *cli.App, q actions.RunQuery, limit int, misses func(actions.RunRecord) bool) ([]actions.RunRecord, error) {
	if limit > 0 {
		q.Limit = limit + 1
	}

	for ; ; q.Limit = min(10*q.Limit, maxSearched) {
		list, err := a.Stores.Ledger().Runs(ctx, q)
		sawAll := q.Limit == 0 || len(list) < q.Limit
		list = slices.DeleteFunc(list, misses)

		switch {
		case limit > 0 && len(list) > limit:
			a.Complain("this list is partial: it has only the newest %d; --limit 0 lists all", limit)
			return list[:limit], err
		case err != nil || sawAll:
			return list, err
		case q.Limit >= maxSearched:
			a.Complain("this list is partial: only the newest %d runs were searched; --limit 0 searches all", q.Limit)
			return list, nil
		}
	}
}
