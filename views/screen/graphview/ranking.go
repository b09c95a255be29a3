package graphview

import (
	"fmt"
	"slices"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/graphs"
	"ringside/actions/store/series"
	"ringside/backends/base/human"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/hosts"
)

// ranking is the state of that view.
type ranking struct {
	loading[graphs.Ranking]
	span     int // an index into spans
	row, top int
	hidesMap bool
}

// RankingRange returns the range for a ranking. Beyond an hour it is in the store's coarse steps, which are read faster.
func RankingRange(since, until, now time.Time) series.Range {
	if length := until.Sub(since); length > time.Hour {
		return series.NewRange(since, until, now, int(length/series.CoarseStep)+1) // steps above five minutes are coarse
	}
	return series.NewRange(since, until, now, int(time.Hour/time.Minute))
}

func (r *ranking) current() (rank graphs.Rank, isChosen bool) {
	if r.row >= len(r.answer.Ranks) {
		return rank, false
	}
	return r.answer.Ranks[r.row], true
}

// takeKeepingCursor leaves the cursor on its disk, since a key may be about to act on that.
func (r *ranking) takeKeepingCursor(msg loaded[graphs.Ranking]) {
	was, _ := r.current()
	r.take(msg)
	r.row = max(0, slices.IndexFunc(r.answer.Ranks, func(x graphs.Rank) bool { return x.Key == was.Key }))
}

func (p *Page) doInRanking(id keymap.ID) tea.Cmd {
	const page = 10
	r := &p.ranking
	rows := len(r.answer.Ranks)
	by := map[keymap.ID]int{keymap.Up: -1, keymap.Down: 1, keymap.PageUp: -page, keymap.PageDown: page, keymap.First: -rows, keymap.Last: rows}[id]
	r.row = max(0, min(r.row+by, rows-1))

	chosen, isChosen := r.current()
	switch {
	case id == keymap.Zoom && r.span > 0:
		r.span--
		r.reset()
	case id == keymap.ZoomOut && r.span < len(spans)-1:
		r.span++
		r.reset()
	case id == keymap.ShowMap:
		r.hidesMap = !r.hidesMap
	case id == keymap.Open && isChosen:
		p.targets, p.leftOut = []graphs.Target{chosen.Target()}, 0
		p.showsRanking = false
		p.isFromRank = true
		p.span = max(r.span, firstSpan) // far enough back to show when it began
		p.graphs.reset()
		p.centre()
	case id == keymap.WhatIf || id == keymap.ReplaceDisk:
		return p.runOnSwiftDisk(id, chosen)
	}
	return nil
}

func (p *Page) runOnSwiftDisk(id keymap.ID, chosen graphs.Rank) tea.Cmd {
	disk, cluster := chosen.SwiftDisk(p.snap.State, p.snap.Clusters)
	switch {
	case disk == nil:
		return screen.Error("this is not a disk of a Swift ring, as far as its host has reported")
	case id == keymap.WhatIf:
		return screen.Send(screen.Command{"swift", "what-if", cluster, disk.Label()})
	}
	return screen.Send(screen.Command{"swift", "replace", cluster + "/" + disk.Label()})
}

// Conclude returns a ranking's answer in one sentence.
func Conclude(r graphs.Ranking) string {
	unlike := slices.IndexFunc(r.Ranks, func(x graphs.Rank) bool { return x.Factor < graphs.Unlike })
	switch {
	case len(r.Ranks) == 0:
		return fmt.Sprintf("Nothing was compared: that needs the numbers of %d peers.", graphs.MinPeers)
	case unlike == 0:
		return fmt.Sprintf("None of %s differs from its peers by a factor of %g.", human.Count(len(r.Ranks), "number"), graphs.Unlike)
	case unlike < 0:
		unlike = len(r.Ranks)
	}
	return fmt.Sprintf("Of %d numbers, %s by a factor of %g or more.", len(r.Ranks), human.Plural(unlike, "differs from its peers", "differ from their peers"), graphs.Unlike)
}

func (p *Page) drawRanking(w, h int) []string {
	t, r := p.theme, &p.ranking
	if instead := drawInstead(t, &r.loading, w); instead != nil {
		return append([]string{p.drawTitle("Unlike their peers", spans[r.span], "", w)}, instead...)
	}

	head := []string{p.drawTitle("Unlike their peers", spans[r.span], "from "+r.answer.From, w), " " + Conclude(r.answer)}
	notes := p.drawNotes(r.answer.Notes, w)
	if len(r.answer.Ranks) == 0 {
		return append(head, notes...)
	}
	if !r.hidesMap {
		head = append(head, p.drawMap(w, h/3)...)
	}

	nameWidth := max(8, min(w-50, 36))
	row := func(cells ...string) string {
		return fmt.Sprintf(" %s %-11s %9s %9s %5s %7s ", kit.Fit(cells[0], nameWidth, false, t.Glyph.Ellipsis), cells[1], cells[2], cells[3], cells[4], cells[5])
	}
	lines := append(head, t.Dim.Paint("  "+row("NAME", "METRIC", "MEAN", "MEDIAN", "PEERS", "FACTOR")))

	rows := max(1, h-len(lines)-len(notes))
	r.top = max(min(r.top, r.row), r.row-rows+1)
	for i := r.top; i < min(r.top+rows, len(r.answer.Ranks)); i++ {
		x := r.answer.Ranks[i]
		m, sign := series.MetricNamed(x.Metric), heatOf(t, x.Factor)
		text := row(x.Title(p.snap.Fleet, p.snap.State, p.snap.Clusters), m.Title, m.Unit.Format(x.Mean), m.Unit.Format(x.Median), fmt.Sprint(x.Peers), fmt.Sprintf("%.1f", x.Factor))
		if i == r.row {
			lines = append(lines, t.Focus.Paint(t.Glyph.Cursor)+sign.Style.Paint(sign.Glyph)+t.Selected.Paint(text))
		} else {
			lines = append(lines, " "+sign.Style.Paint(sign.Glyph)+text)
		}
	}
	return append(lines, notes...)
}

// drawMap shows each host's highest factor at its place in the racks.
func (p *Page) drawMap(w, maxRows int) []string {
	list := make([]hosts.Host, len(p.snap.Fleet.Hosts))
	for i := range list {
		list[i].Spec = &p.snap.Fleet.Hosts[i]
	}

	heat := newHeatMap(p.theme, list, findWorst(p.ranking.answer))
	heat.Lay(w, maxRows)
	return append(heat.Lines(), " "+drawLegend(p.theme))
}
