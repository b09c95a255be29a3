package command

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/store/timeline"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/views/cli"
	"ringside/views/kit"
)

// eventRow is one entry of the timeline.
type eventRow struct {
	ID       string     `json:"id"`
	At       time.Time  `json:"at"`
	Kind     string     `json:"kind"`
	Verb     string     `json:"verb"`
	Subject  string     `json:"subject"`
	Targets  []string   `json:"targets"`
	Text     string     `json:"text"`
	Severity string     `json:"severity"`
	By       string     `json:"by"`
	Reason   string     `json:"reason"`
	Run      string     `json:"run"`
	Problem  string     `json:"problem"`
	Before   string     `json:"before"`
	Since    *time.Time `json:"since"` // the start of a gap or a problem; null: unknown
	Count    int        `json:"count"` // of the events that are folded into it
	Last     time.Time  `json:"last"`
}

func historyCommand(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "history [TARGET...]", Short: "Show what happened: problems, runs, holds and outside changes", ValidArgsFunction: a.Complete.Holdable,
		Long: `Show the timeline, oldest first: problems, runs, holds, acknowledgements, approvals,
changes that Ringside did not make, and the times without monitoring.

TARGET is a name, a range of hosts, or KIND:NAME such as rack:r3 or service:web. A host's
history includes its units, engines and containers. Times are local: 12h (ago), 03:12
or 2026-03-01T03:12. If the timeline is incomplete, stderr says why.`,
		Example: "  ringside history\n  ringside history sw017 --since 2d\n  ringside history --around 03:12 --output json"}
	since := c.Flags().String("since", "", "start at this `TIME` (default 12h)")
	until := c.Flags().String("until", "", "end at this `TIME`")
	around := c.Flags().String("around", "", "show the 30 minutes before and after this `TIME`")
	limit := c.Flags().Int("limit", 200, "list only this many of the newest matches (0 for all)")
	for _, name := range []string{"since", "until", "around", "limit"} {
		_ = c.RegisterFlagCompletionFunc(name, cobra.NoFileCompletions)
	}

	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		q, err := timeline.ParseRange(*since, *until, *around, shift, time.Now())
		if err != nil {
			return cli.Usagef("%w", err)
		}
		if q.Limit = *limit; q.Limit < 0 {
			return cli.Usagef("--limit must not be negative")
		}
		if q.Subjects, err = findSubjects(a, args); err != nil {
			return err
		}

		answer, err := readTimeline(ctx, a, q)
		if err != nil {
			return err
		}
		for _, why := range answer.Partial {
			a.Complain("this answer is partial: %s", why)
		}
		answer.Entries = addOtherAccounts(ctx, a, q, args, answer.Entries)
		mentionUnwatched(a, q.Subjects)
		if len(args) > 0 && !slices.ContainsFunc(answer.Entries, func(e timeline.Entry) bool { return len(e.Targets) > 0 || e.Run != "" }) {
			a.Complain("no event in this period mentions %s; check the name, or widen --since", sanitize.Line(strings.Join(args, " or ")))
		}
		return printEntries(a, answer.Entries)
	})
	return c
}

// mentionUnwatched tells people of the hosts, among the subjects if there are any, whose problems nobody records.
func mentionUnwatched(a *cli.App, subjects []string) {
	if a.Flags.Output != "table" || !a.IsTerminal(a.Err) { // cron would mail it
		return
	}
	f, err := a.Load()
	if err != nil { // the timeline needs no configuration
		return
	}

	isSubject := func(host string) bool { return subjects == nil || slices.Contains(subjects, fleet.KindHost+":"+host) }
	if slices.ContainsFunc(f.Unwatched(), isSubject) {
		a.Complain("%s", listUnwatched(f)[0])
	}
}

func readTimeline(ctx context.Context, a *cli.App, q timeline.Query) (timeline.Answer, error) {
	ctx, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit)
	defer cancel()

	team := a.Stores.TeamState(ctx) // it also uploads the journal
	if !a.Flags.ReadOnly {
		_ = a.Stores.Timeline().Record(ctx) // the holds that have expired; a later call can add them
	}

	answer, err := timeline.Read(ctx, a.Stores.Timeline(), q, time.Now())
	if r := team.Restore; r != nil && len(r.Missing) > 0 {
		answer.Partial = append(answer.Partial, "the team's database was reset to an earlier state; "+r.Lacks())
	}

	if a.Stores.TeamLedger == nil && a.Flags.Output == "table" { // scripts keep the text that is stored
		answer.LimitGapsToAccount()
	}
	return answer, err
}

// findSubjects returns the timeline's subjects for names, or nil without any. It asks no system,
// since the targets may be down or gone.
func findSubjects(a *cli.App, names []string) (subjects []string, err error) {
	if len(names) == 0 {
		return nil, nil
	}
	f, err := a.Load()
	if err != nil {
		return nil, err
	}

	kinds := []string{fleet.KindRack, fleet.KindSite, fleet.KindUnit, fleet.KindProxy, fleet.KindRun}
	for _, s := range a.Systems() {
		kinds = append(kinds, s.Kinds...)
	}
	for _, name := range names {
		subjects = append(subjects, name)
		for _, kind := range kinds {
			subjects = append(subjects, kind+":"+name)
		}

		hosts, _, _ := cli.FindHosts(f, []string{strings.TrimPrefix(name, "host:")}) // it may be no host
		for host, chosen := range hosts {
			if chosen {
				subjects = append(subjects, fleet.KindHost+":"+host)
			}
		}
	}
	return timeline.Around(f, subjects), nil
}

// joinRuns drops the entry for the end of a run that went well, and adds its result to the start.
func joinRuns(entries []timeline.Entry) (joined []timeline.Entry) {
	starts := map[string]int{}
	for _, e := range entries {
		start, hasStart := starts[e.Run]
		switch {
		case e.Kind != timeline.Run:
		case e.Verb != timeline.Ended:
			starts[e.Run] = len(joined)
		case hasStart && e.Value == string(actions.Succeeded):
			joined[start].Text += ": " + e.Value
			continue
		}
		joined = append(joined, e)
	}
	return joined
}

func printEntries(a *cli.App, entries []timeline.Entry) error {
	if a.IsBrief() {
		entries = joinRuns(entries)
	}
	if a.Flags.Output == "table" {
		now := time.Now()
		styles := map[string]kit.Style{"critical": cli.BadStyle, "warning": cli.WarnStyle, "cleared": cli.GoodStyle}
		return cli.Emit(a.Output, entries, cli.FoldTargets(a.Output, []cli.Column[timeline.Entry]{
			{Title: "TIME", Cell: cli.TextCell(func(e timeline.Entry) string { return timeline.Clock(e.At, now) })},
			{Title: "KIND", Cell: func(e timeline.Entry) cli.Cell { return cli.Cell{Text: e.Label(), Style: styles[e.Label()]} }},
			{Title: "TARGET", Flex: true, Cell: cli.TextCell(func(e timeline.Entry) string { return timeline.Names(e.Targets) })},
			{Title: "WHAT", Flex: true, Wrap: true, Cell: cli.TextCell(timeline.Entry.Says)},
			{Title: "WHO", Cell: cli.TextCell(func(e timeline.Entry) string { return e.By })},
			{Title: "RUN", Drop: 1, Cell: cli.TextCell(func(e timeline.Entry) string { return e.Run })},
		}))
	}

	var rows []eventRow
	for _, e := range entries {
		r := eventRow{ID: e.ID, At: e.At, Kind: string(e.Kind), Verb: e.Verb, Subject: timeline.Names(e.Targets), Targets: []string{}, Text: e.Text, Severity: e.Severity,
			By: e.By, Reason: e.Reason, Run: e.Run, Problem: e.Problem, Before: e.Before, Since: timeOrNil(e.Since), Count: e.Count, Last: e.Last}
		for _, t := range e.Targets {
			r.Targets = append(r.Targets, timeline.Subject(t))
		}
		rows = append(rows, r)
	}
	return cli.Emit(a.Output, rows, nil)
}
