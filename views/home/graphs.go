package home

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/backends/docker"
	"ringside/backends/watch"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/summary"
)

// Graphs fill the lines that the panes leave empty on a large screen.
const (
	graphLeast = 7  // minimum height, including the title
	graphWidth = 60 // minimum width
)

// roomForGraphs returns the most lines that graphs may take. The events alone need few.
func (s *Screen) roomForGraphs() int {
	switch {
	case s.w < 2*graphWidth || s.filtered():
		return 0
	case slices.ContainsFunc(s.contents, func(c summary.Content) bool { return len(c.Graphs) > 0 }):
		return s.h
	}
	return graphLeast
}

// graphs draws as many graphs as fit in w×h. The events graph comes last: beside the others,
// or below them if there is room for two rows.
func (s *Screen) graphs(w, h int) (out [][]cell) {
	var all []summary.Graph
	for _, c := range s.contents {
		all = append(all, c.Graphs...)
	}
	most := (w + 1) / graphWidth
	rows := [][]summary.Graph{append(all[:min(len(all), most-1):min(len(all), most-1)], events(&s.snap))}
	if len(all) > 0 && h >= 3*graphLeast {
		rows = [][]summary.Graph{all[:min(len(all), most)], rows[0][len(rows[0])-1:]}
	}
	for y, row := range rows {
		cells, high := make([]cell, len(row)), share(h, y, len(rows))-1
		for x, g := range row {
			wide := share(w, x, len(row))
			body := strings.Join(g.Draw(s.all[0].theme, wide-1, high), "\n")
			cells[x] = cell{title: g.Title, note: g.Note, w: wide, body: kit.Lines(body, wide-1, high)}
		}
		out = append(out, cells)
	}
	return out
}

// The events graph covers six hours. It advances only once per step, so an idle screen is
// not redrawn.
const (
	eventStep  = 15 * time.Minute
	eventSteps = 24
)

// events counts the recent events that Ringside knows about: runs, new problems and each
// container's latest start or stop.
func events(s *screen.Snapshot) summary.Graph {
	end := s.Now.Truncate(eventStep).Add(eventStep)
	var all, bad [eventSteps]float64
	count := func(at time.Time, trouble bool) {
		if ago := end.Sub(at); ago > 0 && ago < eventSteps*eventStep {
			i := eventSteps - 1 - int(ago/eventStep)
			if all[i]++; trouble {
				bad[i]++
			}
		}
	}
	for _, r := range s.Runs {
		count(r.Created, r.Error != "")
	}
	for _, p := range s.Problems {
		count(p.Since, true)
	}
	for _, f := range watch.Latest[*docker.Facts](s.State) {
		for _, c := range f.Containers {
			if c.State == docker.Running {
				count(c.Started, false)
			} else {
				count(c.Finished, false)
			}
		}
	}
	return summary.Graph{Title: "Events", Note: "runs, problems, container starts and stops", Draw: func(t *kit.Theme, w, h int) []string {
		var bars, marks []kit.Bar
		for i, n := range all {
			each := share(w-kit.BarsMargin-1, i, eventSteps)
			for x := range each {
				gap := x > 0 && x == each-1
				bars = append(bars, kit.Bar{Value: n, Style: t.Focus, Gap: gap || n == 0})
				marks = append(marks, kit.Bar{Value: bad[i], Style: t.Bad, Gap: gap})
			}
		}
		line := func(text string) string { return t.Border.Paint(t.Glyph.H) + t.Dim.Paint(" "+text+" ") }
		left, right := line(fmt.Sprintf("%.0f h ago", (eventSteps*eventStep).Hours())), line("now")
		axis := left + t.Border.Paint(strings.Repeat(t.Glyph.H, max(0, len(bars)-kit.Width(left+right)))) + right
		return append(t.Bars(bars, h-2, axis), t.BarRow("trouble", marks))
	}}
}
