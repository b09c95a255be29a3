package kit

import (
	"fmt"
	"math"
	"strings"
)

// Bar is one column of a graph.
type Bar struct {
	Value float64
	Style Style
	Gap   bool // no reading; it is a dot, so that it differs from zero

	Failed      float64 // a part of Value, drawn as crosses at the foot of the bar
	FailedStyle Style

	IsOutlier bool // it does not set the scale, so it may be cut off
}

// BarsMargin is the width of the scale to the left of a graph.
const BarsMargin = 10

// Bars draws a graph with the given height in rows. Its scale starts at zero, and the axis
// is drawn below the graph.
func (t *Theme) Bars(bars []Bar, rows int, axis string) []string {
	top := roundUp(tallest(bars))
	out := make([]string, 0, rows+2)
	for row := rows - 1; row >= 0; row-- {
		label := ""
		switch {
		case row == rows-1:
			label = fmt.Sprintf("%g", top)
		case rows >= 6 && rows%2 == 0 && row == rows/2-1 && math.Mod(top, 2) == 0:
			label = fmt.Sprintf("%g", top/2)
		}
		var line Inked
		for _, b := range bars {
			line.Add(t.barCell(b, top, row, rows))
		}
		out = append(out, t.Dim.Paint(Fit(label, BarsMargin-3, true, ""))+t.Border.Paint(" "+t.Glyph.V+" ")+line.String())
	}
	return append(out, t.Dim.Paint(Fit("0", BarsMargin-3, true, ""))+t.Border.Paint(" "+t.Glyph.BL+t.Glyph.H)+axis)
}

// Plot draws bars from zero to top, without a scale.
func (t *Theme) Plot(bars []Bar, rows int, top float64) []string {
	lines := make([]string, rows)
	for row := range rows {
		var line Inked
		for _, b := range bars {
			line.Add(t.barCell(b, top, row, rows))
		}
		lines[rows-1-row] = line.String()
	}
	return lines
}

func (t *Theme) barCell(b Bar, top float64, row, rows int) (Style, string) {
	if b.Gap && row == 0 {
		return t.Dim, t.Glyph.Bullet
	}

	cellsPerUnit := float64(rows) / max(top, b.Value)
	if row < b.countFailedCells(cellsPerUnit) {
		return b.FailedStyle, t.Glyph.Failed
	}
	if b.Value > top && row == rows-1 {
		return b.Style, t.Glyph.Up
	}
	return t.shade(b.Style, row, rows), t.block(b, b.Value*cellsPerUnit-float64(row), row == 0)
}

// countFailedCells gives any failure a cell. It leaves one to the rest, if the bar has two.
func (b Bar) countFailedCells(cellsPerUnit float64) int {
	height := math.Ceil(b.Value*cellsPerUnit - 1e-9) // not a cell more by rounding
	switch {
	case b.Failed <= 0:
		return 0
	case b.Failed >= b.Value:
		return max(1, int(height))
	}
	return int(max(1, min(math.Round(b.Failed*cellsPerUnit), height-1)))
}

// shade fades blue and green bars towards the bottom, across the lower half of a graph.
func (t *Theme) shade(s Style, row, rows int) Style {
	switch quarter := 4 * row / rows; {
	case rows < 4 || quarter >= len(t.blues):
	case s == t.Blue:
		return t.blues[quarter]
	case s == t.Green:
		return t.greens[quarter]
	}
	return s
}

// BarRow draws a graph in one line, without a scale.
func (t *Theme) BarRow(bars []Bar) string {
	const headroom = 1.5 // steady values must not look like a full meter
	top := headroom * tallest(bars)

	var line Inked
	for _, b := range bars {
		line.Add(t.barCell(b, top, 0, 1))
	}
	return line.String()
}

func tallest(bars []Bar) float64 {
	top := 1.0
	for _, b := range bars {
		if !b.IsOutlier {
			top = max(top, b.Value)
		}
	}
	return top
}

// block returns the glyph for the part of a bar that falls in one cell; a part of 1 or more
// fills the cell. A measured zero is drawn as a line along the baseline.
func (t *Theme) block(b Bar, part float64, ground bool) string {
	steps := t.Glyph.Top
	switch {
	case b.Gap, part <= 0 && !ground:
		return " "
	case part <= 0:
		return steps[0]
	case part >= 1:
		return t.Glyph.Full
	}
	return steps[int(part*float64(len(steps)))]
}

// roundUp rounds n up to the next value in the series 1, 2, 5, 10, 15, 20, 50…
func roundUp(n float64) float64 {
	size := math.Pow(10, math.Floor(math.Log10(n)))
	for _, x := range []float64{1, 1.5, 2, 5} {
		if n <= x*size && x*size != 1.5 {
			return x * size
		}
	}
	return 10 * size
}

// Inked builds a line, merging adjacent cells of the same style to save bytes.
type Inked struct {
	Width int // so far

	b, run strings.Builder
	style  Style
}

// Add appends text in a style.
func (l *Inked) Add(style Style, text string) {
	if style != l.style {
		l.flush()
		l.style = style
	}
	l.run.WriteString(text)
	l.Width += Width(text)
}

func (l *Inked) flush() {
	l.b.WriteString(l.style.Paint(l.run.String()))
	l.run.Reset()
}

func (l *Inked) String() string {
	l.flush()
	return l.b.String()
}
