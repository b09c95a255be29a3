package logview

import (
	"strings"
	"time"

	"ringside/backends/logs"
	"ringside/views/kit"
)

// Histogram draws the matches over time, with runs and problems on its axis.
type Histogram struct {
	Answer  logs.Answer
	Columns int // see FitColumns
	Chosen  int // the column that the list is narrowed to, counted from 1; 0 for none
}

// FitColumns returns how many columns fit a width, if each is to have as many bars as the others.
func FitColumns(width int) int {
	columns := max(1, width-kit.BarsMargin)
	for logs.Bars%columns != 0 {
		columns--
	}
	return columns
}

// ColumnOf returns the column of a time, counted from 0.
func (h Histogram) ColumnOf(t time.Time) int { return h.Answer.Query.BarOf(t) * h.Columns / logs.Bars }

// StartOf returns the time at which a column begins.
func (h Histogram) StartOf(column int) time.Time {
	q := h.Answer.Query
	return q.Since.Add(q.Until.Sub(q.Since) / time.Duration(h.Columns) * time.Duration(column))
}

// Counts returns the matches of each column.
func (h Histogram) Counts() []int {
	counts := make([]int, h.Columns)
	for i, n := range h.Answer.Bars {
		counts[i*h.Columns/logs.Bars] += n
	}
	return counts
}

// Draw returns so many rows of bars, the axis, and its labels.
func (h Histogram) Draw(t *kit.Theme, rows int) []string {
	bars := make([]kit.Bar, h.Columns)
	for i, n := range h.Counts() {
		bars[i] = kit.Bar{Value: float64(n), Style: t.Link, Gap: n == 0}
		if h.Chosen != 0 && h.Chosen != i+1 {
			bars[i].Style = t.Dim
		}
	}
	return append(t.Bars(bars, rows, h.drawAxis(t)), strings.Repeat(" ", kit.BarsMargin)+t.Dim.Paint(h.drawLabels()))
}

// drawAxis lets a problem hide a run, and the chosen column hide both.
func (h Histogram) drawAxis(t *kit.Theme) string {
	hasRun, hasProblem := map[int]bool{}, map[int]bool{}
	for _, m := range h.Answer.Marks {
		column := h.ColumnOf(m.At)
		hasProblem[column] = hasProblem[column] || m.IsProblem
		hasRun[column] = hasRun[column] || !m.IsProblem
	}

	var axis kit.Inked
	for column := range h.Columns {
		switch {
		case h.Chosen == column+1:
			axis.Add(t.Focus, t.Glyph.Cross)
		case hasProblem[column]:
			axis.Add(t.Bad, t.Glyph.Bad)
		case hasRun[column]:
			axis.Add(t.Busy, t.Glyph.Up)
		default:
			axis.Add(t.Border, t.Glyph.H)
		}
	}
	return axis.String()
}

// drawLabels puts times at the start, at the end, and between them as far as they fit.
func (h Histogram) drawLabels() string {
	q := h.Answer.Query
	layout := "15:04"
	switch length := q.Until.Sub(q.Since); {
	case length < 10*time.Minute:
		layout = time.TimeOnly
	case length > 24*time.Hour:
		layout = "Jan _2 15:04"
	}

	const parts = 4
	line := []byte(strings.Repeat(" ", h.Columns))
	free := 0
	for part := range parts {
		column := part * h.Columns / parts
		if column >= free && column+2*len(layout)+1 <= h.Columns {
			free = column + copy(line[column:], h.StartOf(column).Local().Format(layout)) + 1
		}
	}
	if h.Columns >= len(layout) {
		copy(line[h.Columns-len(layout):], q.Until.Local().Format(layout))
	}
	return string(line)
}

// DescribeMarks is the legend of the axis. It names the last run and the last problem.
func DescribeMarks(t *kit.Theme, marks []logs.Mark) string {
	var run, problem string
	for _, m := range marks {
		text := " " + m.At.Local().Format("15:04") + " " + m.Text
		if m.IsProblem {
			problem = t.Glyph.Bad + text
		} else {
			run = t.Glyph.Up + text
		}
	}
	return strings.TrimSpace(run + "   " + problem)
}
