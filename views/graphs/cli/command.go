// Package cli is the command "graph".
package cli

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions/graphs"
	"ringside/actions/planning/livestate"
	"ringside/actions/store/series"
	"ringside/actions/store/timeline"
	"ringside/views/cli"
	"ringside/views/screen/graphview"
)

const defaultRange = 24 * time.Hour

// options are the command's flags.
type options struct{ since, until, around string }

// Command returns "ringside graph".
func Command(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "graph [TARGET...]",
		Short: "Draw the last 14 days of hosts, containers and services, or rank them by peers",
		Long: `Draw the graphs of the targets on one time axis, with their runs and problems. The default is the
last 24 hours. With --output json, print their points. Without a target, rank the hosts, disks and
links by how much they differ from their peers.

TARGET is a host, a range, rack:NAME, HOST/DISK, HOST/LINK, a container, a service, an endpoint,
a Swift cluster or a sync. Times are local: 12h (ago), 03:12 or 2026-03-01T03:12.

"ringside serve" records the numbers, and so does an open console. With a Prometheus under "graphs:",
they come from there. If a source does not answer, the exit code is 3.`,
		Example: `  ringside graph web --since 3h
  ringside graph sw001/sdb --around 03:12 --output json
  ringside graph --since 1h`,
		ValidArgsFunction: a.Complete.Holdable,
	}

	var o options
	c.Flags().StringVar(&o.since, "since", "", "start at this `TIME` (default 24h)")
	c.Flags().StringVar(&o.until, "until", "", "end at this `TIME`")
	c.Flags().StringVar(&o.around, "around", "", "show the 30 minutes before and after this `TIME`")
	for _, name := range []string{"since", "until", "around"} {
		_ = c.RegisterFlagCompletionFunc(name, cobra.NoFileCompletions)
	}

	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		now := time.Now()
		since, until, err := o.parse(now)
		if err != nil {
			return cli.Usagef("%w", err)
		}
		a.HostList.Wait = max(a.HostList.Wait, livestate.WaitIfOld)
		if _, err := a.Load(); err != nil {
			return err
		}

		p := printer{App: a, reader: a.GraphReader(nil), now: now}
		if len(args) == 0 {
			return p.printRanking(ctx, graphview.RankingRange(since, until, now))
		}
		err = p.printGraphs(ctx, args, series.NewRange(since, until, now, p.countColumns(until.Sub(since))))
		if errors.Is(err, graphs.ErrUnknownTarget) || errors.Is(err, series.ErrTooLarge) {
			return cli.Usagef("%w", err)
		}
		return err
	})
	return c
}

// parse ends the range at the last minute that has been recorded.
func (o options) parse(now time.Time) (since, until time.Time, err error) {
	q, err := timeline.ParseRange(o.since, o.until, o.around, defaultRange, now)
	if err != nil {
		return since, until, err
	}
	if q.Since.Before(now.Add(-series.Keep - time.Hour)) {
		return since, until, errors.New("graphs reach back 14 days; choose a later start")
	}

	until = graphs.LatestMinute(now)
	if q.Until.IsZero() {
		return until.Add(-now.Sub(q.Since).Round(time.Minute)), until, nil
	}
	if q.Until.Before(until) {
		until = q.Until
	}
	return q.Since, until, nil
}
