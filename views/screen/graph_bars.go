package screen

import (
	"math"
	"slices"

	"ringside/actions/graphs"
	"ringside/actions/store/series"
	"ringside/actions/store/timeline"
	"ringside/backends/fleet"
	"ringside/views/kit"
)

// ColumnsAt returns the columns of a range that a cell shows, if the range is drawn in width cells. The last is
// not included. Several cells may show one column.
func ColumnsAt(cell, width, columns int) (from, to int) {
	from = cell * columns / width
	return from, max(from+1, (cell+1)*columns/width)
}

// GraphBars returns a bar for each cell, as high as its peak.
func GraphBars(t *kit.Theme, g graphs.Graph, width int) []kit.Bar {
	style := t.Link
	if g.Metric.Name == series.ServiceErrors || g.Metric.Name == series.LinkErrors {
		style = t.Warn
	}

	bars := make([]kit.Bar, width)
	for cell := range bars {
		bars[cell] = kit.Bar{Gap: true}
		from, to := ColumnsAt(cell, width, len(g.Parts[0].Peak))
		for column := from; column < to; column++ {
			if peak := g.At(column).Peak; !math.IsNaN(peak) {
				bars[cell] = kit.Bar{Value: max(peak, bars[cell].Value), Style: style}
			}
		}
	}
	return bars
}

// PastOf returns the last hour of some of a target's metrics, as far as that has been read.
func (s *Snapshot) PastOf(t fleet.Target, metrics ...string) []graphs.Graph {
	all := slices.Clone(s.Recent.Get(timeline.Subject(t), s.Now).Graphs)
	return slices.DeleteFunc(all, func(g graphs.Graph) bool { return !slices.Contains(metrics, g.Metric.Name) })
}

// DrawPast returns one line for a preview: the graph's last hour, and its scale.
func DrawPast(t *kit.Theme, g graphs.Graph, w int) string {
	const scaleWidth = 22
	top := g.Top()
	bars := GraphBars(t, g, max(1, min(graphs.RecentMinutes, w-scaleWidth)))
	return t.Plot(bars, 1, top)[0] + t.Dim.Paint(" 1 h, 0 to "+g.Metric.Unit.Format(top))
}
