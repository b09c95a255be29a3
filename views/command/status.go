package command

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/monitoring/notices"
	"ringside/actions/monitoring/rules/hostrules"
	"ringside/actions/monitoring/watcher"
	"ringside/actions/planning/livestate"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/screen"
)

func statusCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{Use: "status", Annotations: cli.Uses("verbose"), Short: "Summarise the fleet and list its problems", Args: cobra.NoArgs,
		Long: `Read the whole fleet once and print the same problems that the console shows. In a pipe, or with
--verbose, also print a table for each system. The exit code is 3 if a source did not
answer. Other problems do not affect the exit code.`,
		RunE: a.Handle(func(ctx context.Context, _ []string) error {
			a.HostList.Wait = livestate.WaitIfOld
			f, err := a.Load()
			if err != nil {
				return err
			}
			if err := some(a, f); err != nil {
				return cli.Usagef("%w", err)
			}
			snap, err := snapshot(ctx, a, f)
			if err != nil {
				return err
			}
			quoteLastErrors(ctx, a, snap)

			var sections []cli.Section
			for _, s := range a.Entries() {
				sections = append(sections, s.Status(snap))
			}
			if err := printStatus(a, snap, sections); err != nil {
				return err
			}
			if a.Flags.Output == "table" && a.IsTerminal(a.Err) { // cron would mail it
				for _, line := range listLeftOut(a, snap) {
					a.Complain("%s", line)
				}
			}
			if slices.ContainsFunc(sections, func(s cli.Section) bool { return s.Partial }) {
				return cli.ExitQuietly(cli.ExitFailed)
			}
			return nil
		})}
}

func quoteLastErrors(ctx context.Context, a *cli.App, snap *screen.Snapshot) {
	lastErrors, w := a.Systems().NewLastErrors(), snap.Picture()
	lastErrors.Read(ctx, w, lastErrors.ListDue(snap.Problems, snap.Now))
	lastErrors.Quote(w, snap.Problems, snap.Now)
}

// listUnwatched names the hosts of which no problem can be known.
func listUnwatched(f *fleet.Fleet) []string {
	if unwatched := f.Unwatched(); unwatched != nil {
		return []string{"not read, because their ssh: setting lacks watch: true: " + fleet.Fold(unwatched)}
	}
	return nil
}

// listLeftOut names what may be broken without being listed as a problem.
func listLeftOut(a *cli.App, snap *screen.Snapshot) []string {
	lines := listUnwatched(a.Fleet)

	var units []string
	for _, r := range hostrules.Reports(a.Survey.Watched(), snap.State, snap.Quiet, snap.Now) {
		for _, unit := range r.FailedEarlier() {
			units = append(units, unit.String())
		}
	}
	if units != nil {
		lines = append(lines, "failed, but not reported as a problem, because Ringside never saw it work: "+cli.SomeNames(units))
	}
	return lines
}

// printStatus gives people the problems, and then only the systems that were not read completely.
func printStatus(a *cli.App, snap *screen.Snapshot, sections []cli.Section) error {
	problems, quietLines := a.ProblemSection(snap.Problems), a.NoticeSection(snap.Notices)
	readSomething := slices.ContainsFunc(sections, func(s cli.Section) bool { return len(s.Rows) > 0 })
	if !a.IsBrief() || !readSomething {
		return printSections(a, append(sections, problems, quietLines))
	}

	partial := slices.DeleteFunc(slices.Clone(sections), func(s cli.Section) bool { return !s.Partial })
	isCalm := len(problems.Rows)+len(partial) == 0
	if isCalm && len(snap.Notices) > 0 {
		a.Printf("No problems, but %s:\n", strings.Join(notices.Count(snap.Notices), ", "))
		return quietLines.Print()
	}
	if isCalm {
		a.Printf("%s No problems. --verbose shows each system.\n", a.Glyphs().Good)
		return nil
	}
	return printSections(a, append([]cli.Section{problems, quietLines}, partial...))
}

// printSections prints a table for each section that has rows, or all rows as one list.
func printSections(a *cli.App, sections []cli.Section) error {
	var rows []any
	for _, s := range sections {
		if len(s.Rows) > 0 && a.Flags.Output == "table" {
			if len(rows) > 0 {
				a.Printf("\n")
			}
			if err := s.Print(); err != nil {
				return err
			}
		}
		rows = append(rows, s.Rows...)
	}
	if len(rows) == 0 { // empty output would suggest that there are no problems
		a.Complain("nothing was read: a host needs a BMC or watch: true, and a registry needs a sync; %s tests the connections", advice.Command("check"))
	}
	if a.Flags.Output == "table" {
		return nil
	}
	return cli.Emit[any](a.Output, rows, nil)
}

// snapshot reads everything once and returns the snapshot the console would draw.
func snapshot(ctx context.Context, a *cli.App, f *fleet.Fleet) (*screen.Snapshot, error) {
	a.JoinTeam()
	systems := a.Systems()
	reading := ctx
	if a.Flags.ReadTimeout > 0 { // otherwise each source uses its own timeout
		var cancel context.CancelFunc
		reading, cancel = context.WithTimeout(ctx, a.Flags.ReadTimeout)
		defer cancel()
	}
	return paint(ctx, reading, a, f, systems, watch.OnceOrTwice(reading, systems.Sources()...))
}

// paint adds the ledger and the timeline to what was read, and records it there. reading limits the questions to engines.
func paint(ctx, reading context.Context, a *cli.App, f *fleet.Fleet, systems screen.Systems, state *watch.State) (*screen.Snapshot, error) {
	env := a.Env(f, func() *watch.State { return state }, "command") // the ledger needs it to recognise other accounts' hosts
	_ = a.Stores.FetchHolds(reading, env)                            // an engine that fails is a problem of its own
	ctx = actions.OneReading(ctx)
	known := screen.Ledger{Runs: a.Stores.RecentRuns(ctx), Holds: a.Stores.Holds(ctx), Acks: a.Stores.Acks(ctx), Missed: a.Stores.MissedSwitches(ctx), Team: a.Stores.TeamState(ctx)}

	limited, cancel := context.WithTimeout(ctx, livestate.ReadLimit)
	defer cancel()
	w := watcher.New(a.Stores.Timeline(), a.Stores.Ledger(), watcher.Command)
	var err error
	known.Memory, err = w.Recall(limited, time.Now())

	snap := screen.NewPainter(f, systems).Paint(state, known, time.Now())
	if err == nil && !a.Flags.ReadOnly && !a.Flags.DryRun {
		err = w.Observe(limited, snap.Moment())
	}
	if err != nil {
		a.Log.Warn("cannot use the timeline", "error", err)
	}
	return &snap, ctx.Err()
}
