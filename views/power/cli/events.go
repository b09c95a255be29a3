package cli

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions/store/timeline"
	"ringside/backends/base/human"
	"ringside/backends/bmc"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/views/cli"
)

// maxSince is the default of --limit with --since. That many entries are read in any case, since only older
// ones show that the BMC's clock has fallen back.
const maxSince = 200

// eventRow is one entry in a system event log.
type eventRow struct {
	Host     string     `json:"host"`
	ID       string     `json:"id"`
	At       *time.Time `json:"at"` // null when the BMC's clock was not set
	Sensor   string     `json:"sensor"`
	Text     string     `json:"text"`
	Raw      string     `json:"raw"`
	Severity string     `json:"severity"` // ok, warning or critical; "" if not reported
}

// eventsCommand is one run of "power sel".
type eventsCommand struct {
	*cli.App
	most  int
	since time.Time

	mu      sync.Mutex
	full    []string
	clocks  map[string][]string // hosts, by what is wrong with their BMC's clock
	cut     []string            // hosts whose log has more entries
	leftOut int
	hitsMax bool
}

func events(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "sel HOST...", Short: "Show the system event log of each host, newest first"}
	choice := &bmcChoice{}
	choice.Flags(a, c)
	most := c.Flags().Int("limit", 20, "maximum entries per host; 200 with --since")
	since := c.Flags().String("since", "", "only entries logged after this `TIME`: 12h, 03:12 or a date")
	_ = c.RegisterFlagCompletionFunc("since", cobra.NoFileCompletions)

	c.RunE = a.Handle(func(ctx context.Context, args []string) (err error) {
		e := &eventsCommand{App: a, most: *most, clocks: map[string][]string{}}
		if e.most < 1 {
			return cli.Usagef("--limit %d: must be at least 1", e.most)
		}
		if c.Flags().Changed("since") {
			if e.since, err = timeline.ParseTime(*since, time.Now()); err != nil {
				return cli.Usagef("--since: %v", err)
			}
			if !c.Flags().Changed("limit") {
				e.most = maxSince
			}
		}

		defer e.printRemarks()
		return readHosts(ctx, a, choice, args, walkLimit, e.read, eventColumns(a))
	})
	return c
}

func (e *eventsCommand) read(ctx context.Context, c *bmc.Controller) (rows []eventRow, err error) {
	wanted := e.most
	if !e.since.IsZero() {
		wanted = max(wanted, maxSince)
	}
	all, err := c.Events(ctx, wanted)
	if err != nil || len(all) == 0 {
		return nil, err
	}

	state, _ := c.EventLogState(ctx) // not every BMC reports it
	list := all
	if !e.since.IsZero() {
		list = bmc.KeepSince(all, e.since, time.Now(), state.Ahead)
	}
	list = list[:min(len(list), e.most)]
	if len(all) < wanted { // that was the whole log, whatever the BMC counts
		state.Entries = len(all)
	}
	e.noteLog(c.Host().Name, state, len(list))

	for _, entry := range list {
		r := eventRow{Host: c.Host().Name, ID: entry.ID, Sensor: entry.Sensor, Text: entry.Text, Raw: entry.Raw, Severity: string(entry.Severity)}
		if !entry.At.IsZero() {
			r.At = &entry.At
		}
		rows = append(rows, r)
	}
	return rows, nil
}

func (e *eventsCommand) noteLog(host string, state bmc.LogState, shown int) {
	e.mu.Lock()
	defer e.mu.Unlock()

	if state.IsFull {
		e.full = append(e.full, host)
	}
	if state.Entries > shown {
		e.cut = append(e.cut, host)
		e.leftOut += state.Entries - shown
		e.hitsMax = e.hitsMax || shown == e.most
	}
	if state.Ahead.Abs() >= bmc.ClockSlack {
		text := describeClock(state.Ahead, time.Now())
		e.clocks[text] = append(e.clocks[text], host)
	}
}

func describeClock(ahead time.Duration, now time.Time) string {
	const year = 365 * 24 * time.Hour

	switch {
	case ahead.Abs() > year:
		return "is in the year " + now.Add(ahead).UTC().Format("2006")
	case ahead > 0:
		return "is " + human.Rounded(ahead) + " ahead"
	}
	return "is " + human.Rounded(ahead) + " behind"
}

func (e *eventsCommand) printRemarks() {
	if e.cut != nil {
		text := human.Count(e.leftOut, "older entry") + " left out"
		if len(e.cut) > 1 {
			text += " in total"
		}
		if e.hitsMax {
			text += "; to see more, raise --limit"
		}
		e.Complain("%s: %s", fleet.Fold(e.cut), text)
	}
	for _, text := range slices.Sorted(maps.Keys(e.clocks)) {
		e.Complain("%s: the BMC's clock %s, so the times of events may be wrong", fleet.Fold(e.clocks[text]), text)
	}
	if e.full != nil {
		e.Complain("%s: the event log is full, so newer events are missing; to save and clear it, run: %s",
			fleet.Fold(e.full), advice.Command("power clear-sel", fleet.Fold(e.full)).Line(e.SameFleet()))
	}
}

func eventColumns(a *cli.App) []cli.Column[eventRow] {
	return []cli.Column[eventRow]{
		{Title: "HOST", Cell: cli.TextCell(func(r eventRow) string { return r.Host })},
		{Title: "WHEN", Cell: cli.TextCell(func(r eventRow) string {
			if r.At == nil {
				return "clock not set"
			}
			return cli.Stamp(r.At)
		})},
		{Title: "SEVERITY", Drop: 1, Cell: func(r eventRow) cli.Cell {
			return cli.Cell{Text: r.Severity, Style: healthStyles[r.Severity]}
		}},
		{Title: "SENSOR", Drop: 2, Cell: cli.TextCell(func(r eventRow) string { return r.Sensor })},
		{Title: "WHAT", Flex: true, Cell: cli.TextCell(func(r eventRow) string { return r.Text })},
	}
}
