package cli

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions/planning/livestate"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/views/cli"
)

// journalLine is one line in structured output.
type journalLine struct {
	Host string `json:"host"`
	Unit string `json:"unit"`
	Text string `json:"text"`

	at time.Time // of a line that continues a message, that of its start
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
		err = printJournals(ctx, a, journals)
		for *follow && retry.Rest(ctx, time.Second, nil) {
			err = printJournals(ctx, a, journals)
		}
		return err
	})
	return c
}

// journal is one unit's journal, and how far it was read.
type journal struct {
	unit    fleet.Target
	host    *survey.Host
	query   survey.JournalQuery
	failing bool // its error has been reported
}

func openJournals(ctx context.Context, a *cli.App, args []string, query survey.JournalQuery) (journals []*journal, err error) {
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
			journals = append(journals, &journal{unit: fleet.Target{Scope: h.Name, Name: "*"}, host: a.Survey.Host(h.Name), query: query})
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
		journals = append(journals, &journal{unit: t, host: host, query: query})
	}
	return journals, err
}

// printJournals prints what is new in the journals, in time order. Each line names its host.
func printJournals(ctx context.Context, a *cli.App, journals []*journal) error {
	limited, cancel := a.Flags.WithReadLimit(ctx, survey.ReadLimit)
	defer cancel()

	texts, errs := make([][]string, len(journals)), make([]error, len(journals))
	var wg safe.Group
	for i, j := range journals {
		wg.Go("read the journal of "+j.unit.String(), func() {
			var cursor string
			if texts[i], cursor, errs[i] = j.host.Journal(limited, j.query); errs[i] == nil {
				j.query.After = cursor
			}
		})
	}
	if wg.Wait(); ctx.Err() != nil {
		return ctx.Err()
	}

	var lines []journalLine
	for i, j := range journals {
		if errs[i] != nil && !j.failing {
			a.Complain("%v", errs[i])
		} else if len(texts[i]) == mostJournalLines {
			a.Complain("%s: these are only the last %d lines", j.unit, mostJournalLines)
		}
		j.failing = errs[i] != nil

		var at time.Time
		for _, text := range texts[i] {
			if own, _, hasTime := survey.CutJournalTime(text); hasTime && own.After(at) { // a journal keeps its order if its clock goes back
				at = own
			}
			lines = append(lines, journalLine{Host: j.unit.Scope, Unit: j.unit.Name, Text: text, at: at})
		}
	}
	slices.SortStableFunc(lines, func(x, y journalLine) int { return x.at.Compare(y.at) })

	if a.Flags.Output == "table" {
		for _, line := range lines {
			a.Printf("%s\n", line.Text)
		}
	} else if err := cli.Emit(a.Output, lines, nil); err != nil {
		return err
	}
	if errors.Join(errs...) != nil {
		return cli.ExitQuietly(cli.ExitFailed)
	}
	return nil
}
