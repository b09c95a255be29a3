package command

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions/planning/livestate"
	"ringside/actions/store/timeline"
	"ringside/actions/why"
	"ringside/backends/traffic"
	"ringside/views/cli"
	"ringside/views/screen/whyview"
	searchcli "ringside/views/search/cli"
)

func whyCommand(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "why [TARGET]",
		Short: "Show what is different since the trouble began: changes, logs and graphs",
		Long: `Compare the time since a target's problem began with the hour before, for the target and for what
it needs. List what changed just before, the patterns that are new in the logs, and the graphs that
moved most. Without a problem, compare the last 15 minutes. Without a target, take the worst problem.

TARGET is a service, an endpoint, a container, a project, a host, a range, HOST/UNIT, an engine or
a Swift cluster. Times are local: 12h (ago), 03:12 or 2026-03-01T03:12. Whatever could not be read
is named on stderr, and the exit code is then 3. A terminal gets one screen, and a pipe more.`,
		Example:           "  ringside why\n  ringside why web\n  ringside why web --around 03:12",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: a.Complete.Holdable,
	}
	around := c.Flags().String("around", "", "look at the problem that was open at or near this `TIME`")
	since := c.Flags().String("since", "", "the trouble began at this `TIME`")
	for _, name := range []string{"around", "since"} {
		_ = c.RegisterFlagCompletionFunc(name, cobra.NoFileCompletions)
	}

	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		r, err := parseWhy(strings.Join(args, ""), *around, *since, time.Now())
		if err != nil {
			return cli.Usagef("%w", err)
		}
		if a.HandsOver() && a.Flags.Output == "table" {
			return a.HandOver(r)
		}
		return askWhy(ctx, a, r)
	})
	return c
}

func parseWhy(name, around, since string, now time.Time) (r why.Request, err error) {
	r.Name = name
	switch {
	case around != "" && since != "":
		return r, errors.New("--around cannot be combined with --since")
	case around != "" && name == "":
		return r, errors.New("--around needs a target")
	case around != "":
		r.Around, err = timeline.ParseTime(around, now)
	case since != "":
		r.Since, err = timeline.ParseTime(since, now)
	}
	if err == nil && (r.Around.After(now) || !r.Since.Before(now)) {
		err = errors.New("that time is in the future")
	}
	return r, err
}

func askWhy(ctx context.Context, a *cli.App, r why.Request) error {
	a.HostList.Wait = livestate.WaitIfOld
	f, err := a.Load()
	if err != nil {
		return err
	}
	if isWatched(ctx, a) {
		ctx = traffic.WithGlance(ctx)
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	snap, err := readWhatIsAsked(ctx, a, f, r)
	if err != nil {
		return err
	}
	q, err := whyview.PresentOf(snap).Ask(r)
	if errors.Is(err, why.ErrUnknownTarget) || errors.Is(err, why.ErrNoProblem) {
		return cli.Usagef("%w", err)
	} else if err != nil {
		return err
	}

	inquiry := &why.Inquiry{Question: q, Searcher: searchcli.NewSearcher(a), Graphs: a.GraphReader(nil)}
	if inquiry.Run(ctx); ctx.Err() != nil {
		return ctx.Err()
	}
	return printWhy(a, whyview.Sheet{Question: q, Report: inquiry.Report()})
}

// isWatched reports whether serve or a console records problems in this timeline.
func isWatched(ctx context.Context, a *cli.App) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	beats, _, err := a.Stores.Timeline().Observations(ctx, 0, timeline.WatchingKey)
	return err == nil && len(beats) > 0 && timeline.IsWatched(beats[0], time.Now())
}

func printWhy(a *cli.App, s whyview.Sheet) error {
	if a.Flags.Output != "table" {
		if err := cli.Emit(a.Output, s.ListRows(), nil); err != nil {
			return err
		}
	} else {
		for _, line := range drawWhy(a, s) {
			a.Printf("%s\n", strings.TrimRight(line, " "))
		}
	}

	for _, text := range s.ListGaps() {
		a.Complain("%s", text)
	}
	if len(s.Report.Unread) > 0 {
		return cli.ExitQuietly(cli.ExitFailed)
	}
	return nil
}

// drawWhy fills at most one screen of a terminal, so that the most telling entries do not scroll away.
func drawWhy(a *cli.App, s whyview.Sheet) []string {
	const withoutTerminal, leastRows, promptRows = 120, 16, 2

	width, height := a.Width(), a.Height()
	if width <= 0 || height <= 0 {
		return s.Draw(a.Theme(), cmp.Or(width, withoutTerminal))
	}
	for _, text := range s.ListGaps() {
		height -= 1 + len("ringside: "+text)/width
	}
	return s.DrawWithin(a.Theme(), width, max(leastRows, height-promptRows))
}
