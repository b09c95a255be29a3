package cli

import (
	"bufio"
	"fmt"
	"runtime"
	"slices"
	"time"

	"github.com/charmbracelet/x/ansi"

	"ringside/backends/base/human"
	"ringside/backends/base/redact"
	"ringside/backends/base/safe"
	"ringside/backends/logs"
	"ringside/views/cli"
	"ringside/views/kit"
	"ringside/views/screen/logview"
)

// lineRow is one line. With --output json, each is an object on a line of its own.
type lineRow struct {
	At        time.Time `json:"at"`
	Source    string    `json:"source"`
	Kind      string    `json:"kind"` // container, journal, file, bmc, timeline
	Host      string    `json:"host"`
	Engine    string    `json:"engine"`
	Container string    `json:"container"`
	File      string    `json:"file"`
	Text      string    `json:"text"`
	CutBytes  int       `json:"cut_bytes"`
	IsContext bool      `json:"context"`
}

// groupRow is one pattern.
type groupRow struct {
	Count   int       `json:"count"`
	First   time.Time `json:"first"`
	Sources []string  `json:"sources"`
	Pattern string    `json:"pattern"`
}

type printer struct {
	*cli.App
	answer  logs.Answer
	reveals bool
}

func (p printer) mask(text string) string {
	if p.reveals {
		return text
	}
	return redact.Log(text)
}

func (p printer) printLines(isLimited bool) error {
	a := p.answer
	format := p.newTextFormat()
	if p.Flags.Output == "json" {
		format = p.formatJSON
	} else {
		p.printHead()
	}

	const batch = 500 // masking is what takes the time
	batches := slices.Collect(slices.Chunk(a.Lines, batch))
	texts := make([][]byte, len(batches))
	safe.Each("mask lines", batches, runtime.GOMAXPROCS(0), func(i int, lines []logs.Line) {
		for _, l := range lines {
			if p.reveals {
				l = l.Revealed()
			}
			texts[i] = append(append(texts[i], format(l)...), '\n')
		}
	})

	out := bufio.NewWriter(p.Out)
	for _, text := range texts {
		_, _ = out.Write(text) // Flush reports it
	}
	if err := out.Flush(); err != nil {
		return err
	}

	if a.Dropped > 0 && !isLimited {
		p.answer.Gaps = append(a.Gaps, logs.Gap{Log: human.Count(a.Dropped, "older line"), Why: "beyond --limit; raise that, narrow the search, or add --patterns"})
	}
	return p.finish()
}

func (p printer) newTextFormat() func(logs.Line) string {
	const widest = 28

	t, width := p.Theme(), 0
	for _, l := range p.answer.Lines {
		width = min(max(width, kit.Width(l.Log.Name)), widest)
	}
	layout := logview.TimeLayout(p.answer.Query, time.Now())
	return func(l logs.Line) string {
		head := fmt.Sprintf("%s %-*s", l.At.Local().Format(layout), width, l.Log.Name)
		if p.Colours() {
			head = t.Dim.Paint(head)
		}
		if l.IsContext {
			return head + " - " + p.mask(l.Message())
		}
		return head + " | " + p.mask(l.Message())
	}
}

func (p printer) formatJSON(l logs.Line) string {
	row := lineRow{At: l.At, Source: l.Log.Name, Kind: l.Log.Kind, Host: p.Fleet.HostOf(l.Log.Of), File: l.Log.Path, Text: p.mask(l.Text), CutBytes: l.Cut, IsContext: l.IsContext}
	if l.Log.Kind == logs.KindContainer {
		row.Engine = l.Log.Of.Scope
		row.Container = l.Log.Of.Name
	}
	text, _ := cli.PlainJSON(row) // it has only strings and numbers
	return string(text)
}

// printHead gives people the picture, and pipes only the lines.
func (p printer) printHead() {
	a := p.answer
	if !p.IsTerminal(p.Out) {
		return
	}
	for _, sentence := range logs.DescribeTransaction(a) {
		p.Printf("%s\n", sentence)
	}
	if a.Matches < 2 {
		return
	}

	t := p.Theme()
	lines := logview.Histogram{Answer: a, Columns: logview.FitColumns(p.Width())}.Draw(t, 2)
	if legend := logview.DescribeMarks(t, a.Marks); legend != "" {
		lines = append(lines, kit.Cut(legend, p.Width(), t.Glyph.Ellipsis))
	}
	for _, line := range lines {
		if !p.Colours() {
			line = ansi.Strip(line)
		}
		p.Printf("%s\n", line)
	}
}

func (p printer) printGroups() error {
	rows := []groupRow{}
	for _, g := range p.answer.Groups {
		rows = append(rows, groupRow{Count: g.Count, First: g.First, Sources: g.Logs, Pattern: p.mask(g.Pattern)})
	}
	if len(rows) == 0 && p.Flags.Output == "table" {
		return p.finish()
	}

	layout := logview.TimeLayout(p.answer.Query, time.Now())
	err := cli.Emit(p.Output, rows, []cli.Column[groupRow]{
		{Title: "LINES", Cell: cli.NumberCell(func(r groupRow) int { return r.Count })},
		{Title: "FIRST", Cell: cli.TextCell(func(r groupRow) string { return r.First.Local().Format(layout) })},
		{Title: "SOURCES", Cell: cli.TextCell(func(r groupRow) string { return logview.DescribeLogs(r.Sources) })},
		{Title: "PATTERN", Flex: true, Wrap: true, Cell: cli.TextCell(func(r groupRow) string { return r.Pattern })},
	})
	if err != nil {
		return err
	}
	return p.finish()
}

// finish says what the answer covers, and what it lacks.
func (p printer) finish() error {
	a := p.answer
	isForPeople := p.Flags.Output == "table" && p.IsTerminal(p.Out)
	if !isForPeople {
		for _, sentence := range logs.DescribeTransaction(a) {
			p.Complain("%s", sentence)
		}
	}
	if isForPeople || a.Matches == 0 {
		p.Complain("%s, %s", logview.DescribeCount(a), logview.DescribeRange(a.Query, time.Now()))
	}
	for _, remark := range a.Remarks {
		p.Complain("note: %s", remark)
	}

	for _, gap := range logview.DescribeGaps(a.Gaps, len(a.Gaps)) {
		p.Complain("incomplete: %s", gap)
	}
	if len(a.Gaps) > 0 {
		return cli.ExitQuietly(cli.ExitFailed)
	}
	return nil
}
