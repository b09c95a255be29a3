package cli

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"ringside/actions/graphs"
	"ringside/actions/store/series"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/swift"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/screen/graphview"
)

type printer struct {
	*cli.App
	reader graphs.Reader
	now    time.Time
}

func (p printer) isForPeople() bool { return p.Flags.Output == "table" }

func (p printer) width() int {
	const withoutTerminal = 80
	if p.Width() <= 0 {
		return withoutTerminal
	}
	return p.Width()
}

// countColumns gives a program every point that is kept.
func (p printer) countColumns(length time.Duration) int {
	if p.isForPeople() {
		return graphview.CellsIn(p.width())
	}
	return int(length/time.Minute) + 1
}

func (p printer) printGraphs(ctx context.Context, names []string, within series.Range) error {
	targets, err := p.reader.Find(ctx, names, within)
	if err != nil {
		return err
	}
	a, err := p.reader.Read(ctx, targets, within)
	if err != nil {
		return err
	}

	if !p.isForPeople() {
		err = cli.Emit(p.Output, listSeries(a), nil)
	} else if len(a.Graphs) > 0 {
		p.draw(a, targets)
	}
	if err != nil {
		return err
	}
	return p.finish(a.Origin)
}

func (p printer) draw(a graphs.Answer, targets []graphs.Target) {
	const rows, maxMarks = 3, 10
	t := p.Theme()
	chart := graphview.Chart{Answer: a, Theme: t, Fleet: p.Fleet, Width: p.width(), HasHeadings: len(targets) > 1, Cursor: a.Columns - 1}

	lines := []string{fmt.Sprintf(" %s, from %s; values: %s", t.Strong.Paint(graphview.Title(p.Fleet, targets)), a.From, chart.DescribeColumn(p.now))}
	for i := range a.Graphs {
		lines = append(lines, chart.Draw(i, rows)...)
	}
	lines = append(lines, chart.DrawAxis()...)
	if earlier := len(a.Marks) - maxMarks; earlier > 0 {
		lines = append(lines, t.Dim.Paint(fmt.Sprintf(" %d earlier; \"ringside history\" lists all", earlier)))
	}
	for _, m := range a.Marks[max(0, len(a.Marks)-maxMarks):] {
		lines = append(lines, " "+graphview.DescribeMark(t, m, p.now))
	}

	for _, line := range lines {
		p.Printf("%s\n", strings.TrimRight(line, " "))
	}
}

// finish says what the answer lacks.
func (p printer) finish(o graphs.Origin) error {
	for _, note := range o.Notes {
		p.Complain("%s", note)
	}
	if o.IsPartial {
		return cli.ExitQuietly(cli.ExitFailed)
	}
	return nil
}

// seriesRow is one series in JSON.
type seriesRow struct {
	Subject     string      `json:"subject"`
	Metric      string      `json:"metric"`
	Part        string      `json:"part"`
	Unit        series.Unit `json:"unit"`
	StepSeconds int         `json:"step_seconds"`
	Points      []point     `json:"points"` // a gap has none
}

type point struct {
	At   time.Time `json:"at"`
	Mean float64   `json:"mean"`
	Peak float64   `json:"peak"`
}

func listSeries(a graphs.Answer) (rows []seriesRow) {
	for _, g := range a.Graphs {
		for _, s := range g.Parts {
			row := seriesRow{Subject: s.Subject, Metric: s.Metric, Part: s.Part, Unit: g.Metric.Unit, StepSeconds: int(a.Step.Seconds())}
			for column, peak := range s.Peak {
				if !math.IsNaN(peak) {
					row.Points = append(row.Points, point{At: a.StartOf(column).UTC(), Mean: s.Mean[column], Peak: peak})
				}
			}
			rows = append(rows, row)
		}
	}
	return rows
}

// rankRow is one line of the ranking.
type rankRow struct {
	Subject     string      `json:"subject"`
	Metric      string      `json:"metric"`
	Part        string      `json:"part"`
	SwiftDisk   string      `json:"swift_disk"`
	Unit        series.Unit `json:"unit"`
	Mean        float64     `json:"mean"`
	PeersMedian float64     `json:"peers_median"`
	Peers       int         `json:"peers"`
	Factor      float64     `json:"factor"`

	title string
}

func (p printer) printRanking(ctx context.Context, within series.Range) error {
	const maxRows = 20 // for people
	ranking, err := p.reader.Rank(ctx, within)
	if err != nil {
		return err
	}

	state := p.readSwiftDisks(ctx, ranking.Ranks[:min(len(ranking.Ranks), maxRows)])
	clusters := swift.LatestOfAll(p.Fleet, state, p.now)

	var rows []rankRow
	for _, r := range ranking.Ranks {
		row := rankRow{Subject: r.Subject, Metric: r.Metric, Part: r.Part, Mean: r.Mean, PeersMedian: r.Median, Peers: r.Peers, Factor: r.Factor}
		row.Unit = series.MetricNamed(r.Metric).Unit
		row.title = r.Title(p.Fleet, state, clusters)
		if disk, _ := r.SwiftDisk(state, clusters); disk != nil {
			row.SwiftDisk = disk.Label()
		}
		rows = append(rows, row)
	}
	if p.isForPeople() {
		p.Printf("%s\n", graphview.Conclude(ranking))
		if rows = rows[:min(len(rows), maxRows)]; len(rows) == 0 {
			return p.finish(ranking.Origin)
		}
	}

	if err := cli.Emit(p.Output, rows, rankColumns); err != nil {
		return err
	}
	return p.finish(ranking.Origin)
}

// readSwiftDisks reads the rings, and the mounts of the monitored hosts that have a disk among the ranks.
// A disk whose host or ring does not answer in time keeps the kernel's name.
func (p printer) readSwiftDisks(ctx context.Context, ranks []graphs.Rank) *watch.State {
	const timeout = 5 * time.Second
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	hasRankedDisk := map[string]bool{}
	for _, r := range ranks {
		if r.Metric == series.DiskLatency {
			hasRankedDisk[r.Target().Name()] = true
		}
	}
	hosts := slices.DeleteFunc(p.Survey.Watched(), func(h *survey.Host) bool { return !hasRankedDisk[h.Spec().Name] })
	store := watch.NewStore()
	if len(hosts) == 0 || len(p.Fleet.Clusters) == 0 {
		return store.State()
	}

	var reads safe.Group
	reads.Go("read mounts", func() { survey.ReadAll(ctx, hosts, store.Put) })
	for _, c := range p.Swift.All() {
		reads.Go("read rings", func() {
			if rings, err := c.ReadRings(ctx); err == nil {
				store.Put(fleet.Reading{Source: swift.RingsSource(c.Spec().Name), At: p.now, Facts: rings})
			}
		})
	}
	reads.Wait()
	return store.State()
}

var rankColumns = []cli.Column[rankRow]{
	{Title: "NAME", Cell: cli.TextCell(func(r rankRow) string { return r.title })},
	{Title: "METRIC", Cell: cli.TextCell(func(r rankRow) string { return series.MetricNamed(r.Metric).Title })},
	{Title: "MEAN", Right: true, Cell: cli.TextCell(func(r rankRow) string { return r.Unit.Format(r.Mean) })},
	{Title: "MEDIAN", Right: true, Cell: cli.TextCell(func(r rankRow) string { return r.Unit.Format(r.PeersMedian) })},
	{Title: "PEERS", Right: true, Cell: cli.NumberCell(func(r rankRow) int { return r.Peers })},
	{Title: "FACTOR", Right: true, Cell: cli.TextCell(func(r rankRow) string { return fmt.Sprintf("%.1f", r.Factor) })},
}
