package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"ringside/actions/monitoring/rules/powerrules"
	"ringside/backends/base/safe"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/views/cli"
)

// SweepParallel is the number of BMCs whose details are read at a time.
const SweepParallel = 64

// These timeouts allow for BMCs that take seconds per reply; a BMC that never replies times
// out much sooner. Reading sensors or an event log takes hundreds of commands.
const (
	bmcLimit  = 45 * time.Second
	walkLimit = 3 * time.Minute
)

// readHosts calls read for the selected hosts in parallel and prints the rows in fleet
// order. A BMC that does not answer is reported and does not delay the others.
func readHosts[T any](ctx context.Context, a *cli.App, choice *bmcChoice, args []string, limit time.Duration,
	read func(context.Context, *bmc.Controller) ([]T, error), columns []cli.Column[T]) error {
	return readFolded(ctx, a, choice, args, limit, read, func(all []T) []T { return all }, columns)
}

// readFolded is like readHosts, but aggregates the rows with fold before printing.
func readFolded[T, R any](ctx context.Context, a *cli.App, choice *bmcChoice, args []string, limit time.Duration,
	read func(context.Context, *bmc.Controller) ([]T, error), fold func([]T) []R, columns []cli.Column[R]) error {
	picked, err := choice.Choose(a, args)
	if err != nil {
		return err
	}
	rows, errs := make([][]T, len(picked)), make([]error, len(picked))
	safe.Each("read a BMC", picked, SweepParallel, func(i int, h fleet.Host) {
		ctx, cancel := a.Flags.WithReadLimit(ctx, limit)
		defer cancel()
		c, _ := a.BMCs.Controller(h.Name)
		rows[i], errs[i] = read(ctx, c)
	})
	var all []T
	failed, unread := 0, gaps{}
	for i := range picked {
		all = append(all, rows[i]...)
		if skipped, ok := errors.AsType[*bmc.SkippedError](errs[i]); ok {
			unread.add(skipped.Gap, picked[i].Name)
		} else if errs[i] != nil {
			failed++
			a.Complain("%v", errs[i])
		}
	}
	if err := cli.Emit(a.Output, fold(all), columns); err != nil {
		return err
	}
	unread.report(a)
	if err := ctx.Err(); err != nil {
		return err
	}
	if failed > 0 {
		return cli.ExitQuietly(cli.ExitFailed)
	}
	return nil
}

// gaps has the hosts whose hardware was not all read.
type gaps map[bmcstate.Gap][]string

func (g gaps) add(gap bmcstate.Gap, host string) {
	if gap != "" {
		g[gap] = append(g[gap], host)
	}
}

// describe returns one line for each remedy.
func (g gaps) describe() (lines []string) {
	for _, gap := range slices.Sorted(maps.Keys(g)) {
		lines = append(lines, fmt.Sprintf("%s: not fully read: %s", powerrules.NameOrCount(g[gap]), powerrules.DescribeGap(gap)))
	}
	return lines
}

func (g gaps) report(a *cli.App) {
	for _, line := range g.describe() {
		a.Complain("%s", line)
	}
}
