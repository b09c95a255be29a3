// Package graphview draws graphs on one time axis, and the ranking of peers: as a page of the console, and for
// the command line.
package graphview

import (
	"math"
	"slices"
	"strings"
	"time"

	"ringside/actions/graphs"
	"ringside/actions/store/timeline"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen"
)

// Chart draws an answer.
type Chart struct {
	graphs.Answer
	Theme *kit.Theme
	Fleet *fleet.Fleet
	Width int

	HasHeadings bool // it is of several targets

	Cursor      int // the column whose values are shown
	ShowsCursor bool
	IsSlowLink  bool // only the axis shows the cursor
}

// margin is the width of what stands left of the graphs. At 80 columns, it leaves one for each minute of an hour.
func margin(width int) int {
	if width < 100 {
		return 20
	}
	return 28
}

// CellsIn returns the width of the graphs on a screen.
func CellsIn(width int) int { return max(10, width-margin(width)) }

func (c Chart) cellOf(column int) int {
	cells := CellsIn(c.Width)
	return min(cells-1, (column*cells+c.Columns-1)/c.Columns)
}

func (c Chart) startsSubject(index int) bool {
	return c.HasHeadings && (index == 0 || c.Graphs[index-1].Subject != c.Graphs[index].Subject)
}

// Draw returns the lines of one graph. The first of each subject may get a heading.
func (c Chart) Draw(index, rows int) (lines []string) {
	t, g := c.Theme, c.Graphs[index]
	if c.startsSubject(index) {
		target := graphs.Target{Subject: g.Subject}
		lines = append(lines, " "+t.Strong.Paint(target.Title(c.Fleet))+" "+t.Dim.Paint(target.Kind()))
	}

	bars := screen.GraphBars(t, g, CellsIn(c.Width))
	if c.ShowsCursor && !c.IsSlowLink {
		bars[c.cellOf(c.Cursor)].Style = t.Selected
	}
	top := g.Top()
	labels := c.listLabels(g, top)
	for row, plot := range t.Plot(bars, rows, top) {
		label := ""
		if row < len(labels) {
			label = labels[row]
		}
		lines = append(lines, kit.Fit(label, margin(c.Width)-1, false, "")+t.Border.Paint(t.Glyph.V)+plot)
	}
	return lines
}

// listLabels returns the peak at the cursor, the part that has it beside the scale, and the mean.
func (c Chart) listLabels(g graphs.Graph, top float64) []string {
	t, unit, p := c.Theme, g.Metric.Unit, g.At(c.Cursor)
	join := func(left, right string) string { return kit.Join(left, right, margin(c.Width)-1, t.Glyph.Ellipsis) }

	part := sanitize.Line(p.Part)
	if p.IsPartial && !math.IsNaN(p.Peak) {
		part = "partial"
	}
	scale := "0-" + unit.Format(top)
	part = kit.Middle(part, max(1, margin(c.Width)-4-len(scale)), t.Glyph.Ellipsis)

	labels := []string{join(" "+g.Metric.Title, t.Strong.Paint(unit.Format(p.Peak))), t.Dim.Paint(join("  "+part, scale))}
	if c.Step > time.Minute {
		labels = append(labels, t.Dim.Paint(join("  mean", unit.Format(p.Mean))))
	}
	return labels
}

// DrawAxis returns the axis with its marks, and the line of times.
func (c Chart) DrawAxis() []string {
	t, cells := c.Theme, CellsIn(c.Width)
	hasRun, hasProblem := map[int]bool{}, map[int]bool{}
	for _, m := range c.Marks {
		if cell := c.cellOf(c.ColumnOf(m.At)); !m.At.Before(c.Since) {
			hasRun[cell] = hasRun[cell] || m.Run != ""
			hasProblem[cell] = hasProblem[cell] || m.Run == ""
		}
	}
	times, hasTick := c.placeTimes()

	var axis kit.Inked
	for cell := range cells {
		switch {
		case c.ShowsCursor && cell == c.cellOf(c.Cursor):
			axis.Add(t.Focus, t.Glyph.Cross)
		case hasProblem[cell]:
			axis.Add(t.Bad, t.Glyph.Bad)
		case hasRun[cell]:
			axis.Add(t.Busy, t.Glyph.Up)
		case hasTick[cell]:
			axis.Add(t.Border, t.Glyph.TeeDown)
		default:
			axis.Add(t.Border, t.Glyph.H)
		}
	}

	indent := margin(c.Width) - 1
	legend := kit.Fit(" "+t.Glyph.Bullet+" not recorded", indent+1, false, "")
	return []string{strings.Repeat(" ", indent) + t.Border.Paint(t.Glyph.BL) + axis.String(), t.Dim.Paint(legend + times)}
}

const day = 24 * time.Hour

// placeTimes writes round times below the axis, each from its tick on.
func (c Chart) placeTimes() (line string, hasTick map[int]bool) {
	const spacing = 10 // in cells
	cells, length := CellsIn(c.Width), c.Until().Sub(c.Since)
	interval := 4 * day
	for _, d := range []time.Duration{2 * day, day, 12 * time.Hour, 6 * time.Hour, 3 * time.Hour, time.Hour, 30 * time.Minute, 10 * time.Minute} {
		if d*time.Duration(cells) >= spacing*length {
			interval = d
		}
	}

	text, hasTick := []byte(strings.Repeat(" ", cells)), map[int]bool{}
	year, month, date := c.Since.Local().Date()
	for minutes := 0; ; minutes += int(interval.Minutes()) {
		at := time.Date(year, month, date, 0, minutes, 0, 0, time.Local)
		if !at.Before(c.Until()) {
			return strings.TrimRight(string(text), " "), hasTick
		}

		label := at.Format("15:04")
		if label == "00:00" {
			label = at.Format("Jan 2")
		}
		if cell := c.cellOf(c.ColumnOf(at)); !at.Before(c.Since) && cell+len(label) <= cells {
			copy(text[cell:], label)
			hasTick[cell] = true
		}
	}
}

// DescribeMark returns a run or a problem in one line.
func DescribeMark(t *kit.Theme, m graphs.Mark, now time.Time) string {
	if m.Run != "" {
		return t.Busy.Paint(t.Glyph.Up) + " " + timeline.ShortClock(m.At, now) + " " + m.Text
	}
	if m.Until.IsZero() {
		return t.Bad.Paint(t.Glyph.Bad) + " since " + timeline.ShortClock(m.At, now) + " " + m.Text
	}
	return t.Bad.Paint(t.Glyph.Bad) + " " + timeline.ShortClock(m.At, now) + " to " + timeline.ShortClock(m.Until, m.At) + " " + m.Text
}

// DescribeColumn returns the time that the values are of.
func (c Chart) DescribeColumn(now time.Time) string {
	from := c.StartOf(c.Cursor)
	if c.Step == time.Minute {
		return "at " + timeline.ShortClock(from, now)
	}
	return "peak of " + human.Span(c.Step) + " from " + timeline.ShortClock(from, now)
}

// Title names the targets.
func Title(f *fleet.Fleet, targets []graphs.Target) string {
	var names []string
	for _, t := range targets {
		names = append(names, t.Title(f))
	}
	return human.Few(slices.Compact(names), 2)
}
