package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/store/timeline"
	"ringside/backends/base/human"
	"ringside/backends/fleet/advice"
	"ringside/views/cli"
)

// addOtherAccounts gives people the runs of the machine's other accounts too. Their targets are private, so
// only a title can show that a run is about one of the names.
func addOtherAccounts(ctx context.Context, a *cli.App, q timeline.Query, names []string, entries []timeline.Entry) []timeline.Entry {
	isForPeople := a.Flags.Output == "table" && a.IsTerminal(a.Out)
	leftOut := 0
	for _, run := range slices.Concat(readOtherAccounts(ctx, a, q.Since), readRunningElsewhere(ctx, a)) {
		if !q.Until.IsZero() && run.Created.After(q.Until) {
			continue
		}

		isNamed := len(names) == 0 || slices.ContainsFunc(names, func(name string) bool { return titleNames(run.Title, name) })
		hasRoom := q.Limit == 0 || len(entries) < q.Limit
		if !isForPeople || !isNamed || !hasRoom {
			leftOut++
			continue
		}

		end := timeline.Event{At: run.Created, Kind: timeline.Run, Verb: timeline.Ended, Run: run.ID, By: run.Actor.User, Reason: run.Reason,
			Text: cmp.Or(string(run.Outcome), "ended") + ": " + run.Title}
		if run.Alive {
			end.Verb = timeline.Started
			end.Text = "running: " + run.Title
		}
		place, _ := slices.BinarySearchFunc(entries, end.At, func(e timeline.Entry, at time.Time) int { return e.At.Compare(at) })
		entries = slices.Insert(entries, place, timeline.Entry{Event: end})
	}

	mentionOtherAccounts(a, leftOut)
	return entries
}

// titleNames reports whether a title such as "restart dev/db on h1" has a name in it.
func titleNames(title, name string) bool {
	spaced := strings.NewReplacer("/", " ", ",", " ", ":", " ", "(", " ", ")", " ")
	return strings.Contains(" "+spaced.Replace(title)+" ", " "+spaced.Replace(name)+" ")
}

// readOtherAccounts returns their finished runs. A team has those in its own timeline.
func readOtherAccounts(ctx context.Context, a *cli.App, since time.Time) []actions.RunRecord {
	if a.Stores.TeamLedger != nil || runtime.GOOS != "linux" { // elsewhere, accounts share nothing
		return nil
	}
	ctx, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit)
	defer cancel()

	if why := whyAccountsAreUnknown(ctx, a); why != "" && a.IsTerminal(a.Err) { // cron would mail it
		a.Complain("%s", why)
	}

	runs, _ := a.Stores.Ledger().Runs(ctx, actions.RunQuery{Since: since}) // the caller has reported an unreadable ledger
	return slices.DeleteFunc(runs, func(r actions.RunRecord) bool { return r.Keys == nil || r.Alive })
}

func mentionOtherAccounts(a *cli.App, leftOut int) {
	if leftOut > 0 && a.IsTerminal(a.Err) {
		a.Complain("this does not include %s of other accounts; see %s", human.Count(leftOut, "run"), advice.Command("handover").WithFlag("verbose"))
	}
}

// readRunningElsewhere returns the runs that other accounts have in progress. Only those come without steps.
func readRunningElsewhere(ctx context.Context, a *cli.App) []actions.RunRecord {
	if a.Stores.TeamLedger != nil {
		return nil
	}
	return slices.DeleteFunc(a.Stores.RecentRuns(ctx), func(r actions.RunRecord) bool { return !r.Alive || r.Kind != "" || r.Steps != nil })
}

// whyAccountsAreUnknown returns "" unless the posts of the machine's other accounts cannot be read.
func whyAccountsAreUnknown(ctx context.Context, a *cli.App) string {
	if a.Stores.TeamLedger != nil || runtime.GOOS != "linux" {
		return ""
	}

	_, err := a.Stores.Ledger().Locks(ctx)
	if alone, is := errors.AsType[*actions.AloneError](err); is && alone.Unread {
		return fmt.Sprint("other accounts' runs are unknown: ", alone.Why)
	}
	return ""
}
