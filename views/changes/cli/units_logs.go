package cli

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions/planning/livestate"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/logs"
	"ringside/backends/ssh/survey"
	"ringside/views/cli"
	"ringside/views/screen/logview"
)

// journalLine is one line in structured output.
type journalLine struct {
	Host string `json:"host"`
	Unit string `json:"unit"`
	Text string `json:"text"`
}

const mostJournalLines = 10000

func unitsLogs(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "logs HOSTS[/UNIT]...", Short: "Print the journal of systemd services, or of whole hosts", GroupID: "look", ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  ringside units logs web1/nginx --since 1h\n  ringside units logs 'web[1-3]/app' --follow"}
	tail := c.Flags().Int("tail", 100, "number of recent lines to show for each unit")
	since := c.Flags().String("since", "", "only lines newer than this, such as 10m or 2h")
	follow := c.Flags().BoolP("follow", "f", false, "keep printing new lines")

	c.RunE = a.Handle(func(ctx context.Context, args []string) (err error) {
		query := survey.JournalQuery{Lines: *tail}
		if *since != "" {
			query.Since, err = human.ParseSpan(*since)
			if !c.Flags().Changed("tail") {
				query.Lines = mostJournalLines
			}
		}
		switch {
		case err != nil:
			return cli.Usagef("--since must be a duration such as 10m or 2h")
		case *tail < 1 || *tail > mostJournalLines:
			return cli.Usagef("--tail must be from 1 to %d", mostJournalLines)
		case *follow && a.Flags.Output != "table":
			return cli.Usagef("--follow prints only text; leave out --output")
		}

		journals, err := openJournals(ctx, a, args, query)
		if err != nil {
			return err
		}
		if a.HandsOver() && a.Flags.Output == "table" {
			return a.HandOver(describeForConsole(journals, query))
		}
		return printJournals(ctx, a, journals, *follow)
	})
	return c
}

// journal is that of one unit, or of a host if the unit's name is "*".
type journal struct {
	unit fleet.Target
	feed *logs.JournalFeed
}

func newJournal(a *cli.App, unit fleet.Target, query survey.JournalQuery) journal {
	limit := func(ctx context.Context) (context.Context, context.CancelFunc) {
		return a.Flags.WithReadLimit(ctx, survey.ReadLimit)
	}
	return journal{unit, &logs.JournalFeed{Host: a.Survey.Host(unit.Scope), Query: query, Limit: limit}}
}

func describeForConsole(journals []journal, query survey.JournalQuery) logview.Followed {
	followed := logview.Followed{Lines: query.Lines}
	if query.Since > 0 {
		followed.Since = time.Now().Add(-query.Since)
	}
	for _, j := range journals {
		if j.feed.Query.Unit == "" {
			j.unit = j.feed.Log().Of
		}
		followed.Subjects = append(followed.Subjects, j.unit)
	}
	return followed
}

func openJournals(ctx context.Context, a *cli.App, args []string, query survey.JournalQuery) (journals []journal, err error) {
	if err := (unitChoice{}).Check(args); err != nil {
		return nil, err
	}
	a.HostList.Wait = livestate.WaitIfOld
	f, err := a.Load()
	if err != nil {
		return nil, err
	}
	if queries, _ := parseUnits(f, args); len(queries) == 1 && queries[0].units == nil {
		hosts, err := (&cli.HostChoice{Ssh: true}).Pick(a, args)
		for _, h := range hosts {
			journals = append(journals, newJournal(a, fleet.Target{Scope: h.Name, Name: "*"}, query))
		}
		return journals, err
	}
	units, err := pickUnits(ctx, a, args)

	listed := f.UnitsByHost()
	for _, t := range units {
		host := a.Survey.Host(t.Scope)
		if query.Unit = fleet.UnitNamed(listed[t.Scope], t.Name).Systemd; query.Unit == "" || host == nil {
			return nil, cli.Usagef("%s has no journal: it is not a systemd service on a host with an SSH address", t)
		}
		journals = append(journals, newJournal(a, t, query))
	}
	return journals, err
}

// printJournals prints the journals in time order. Each line names its host.
func printJournals(ctx context.Context, a *cli.App, journals []journal, follows bool) error {
	var feeds []logs.Feed
	units, counts := map[*logs.Log]fleet.Target{}, map[*logs.Log]int{}
	for _, j := range journals {
		feeds = append(feeds, j.feed)
		units[j.feed.Log()] = j.unit
	}

	var rows []journalLine
	printLine := func(l logs.Line) error {
		if l.IsNote {
			a.Complain("note: %s", l.Text)
			return nil
		}
		counts[l.Log]++
		if a.Flags.Output == "table" {
			a.Printf("%s\n", l.Text)
		} else {
			rows = append(rows, journalLine{Host: units[l.Log].Scope, Unit: units[l.Log].Name, Text: l.Text})
		}
		return nil
	}
	unread, _ := logs.Merge(ctx, feeds, printLine) // printLine has no error
	if ctx.Err() != nil {
		return ctx.Err()
	}

	for i, j := range journals {
		if unread[i] != nil && !follows { // or else the follower reports it
			a.Complain("%v", unread[i])
		} else if counts[j.feed.Log()] == mostJournalLines {
			a.Complain("%s: these are only the last %d lines", j.unit, mostJournalLines)
		}
	}
	if follows {
		return followJournals(ctx, a, feeds, printLine)
	}

	if a.Flags.Output != "table" {
		if err := cli.Emit(a.Output, rows, nil); err != nil {
			return err
		}
	}
	if errors.Join(unread...) != nil {
		return cli.ExitQuietly(cli.ExitFailed)
	}
	return nil
}

// followJournals goes on until it is cancelled. A host that fails is reported once, and asked again.
func followJournals(ctx context.Context, a *cli.App, feeds []logs.Feed, printLine func(logs.Line) error) error {
	follower := logs.Follower{
		Each:   printLine,
		Select: func(context.Context) logs.Selection { return logs.Selection{Feeds: feeds} },
		Report: func(e logs.Event) {
			if e.Change == logs.Lost {
				a.Complain("%v", e.Err)
			}
		},
	}
	return cmp.Or(follower.Run(ctx, feeds), cli.ExitQuietly(cli.ExitCancelled))
}
