package graphview

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/graphs"
	"ringside/actions/store/series"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/hosts"
)

// heatSpans are the times that Heat steps through. It is off at the first.
var heatSpans = []time.Duration{0, time.Hour, day, series.Keep}

// Heat shows the ranking on the rack map of another page. The zero value is off.
type Heat struct {
	span    int // an index into heatSpans
	ranking loading[graphs.Ranking]
	worst   map[string]graphs.Rank
	racks   *kit.HeatMap
}

// IsOn reports whether it takes the place of the usual map.
func (h *Heat) IsOn() bool { return h.span > 0 }

// Next turns to a longer time, and off after the longest.
func (h *Heat) Next() {
	h.ranking.reset()
	*h = Heat{span: (h.span + 1) % len(heatSpans)}
}

// Refresh reads the ranking, once for each minute that is recorded.
func (h *Heat) Refresh(snap *screen.Snapshot) tea.Cmd {
	if !h.IsOn() || snap.Recent == nil {
		return nil
	}
	reader, until := snap.Recent.Reader, graphs.LatestMinute(snap.Now)
	within := RankingRange(until.Add(-heatSpans[h.span]), until, snap.Now)
	return h.ranking.ask(context.Background(), question{within, until}, func(ctx context.Context) (graphs.Ranking, error) { return reader.Rank(ctx, within) })
}

// Update reports whether the message is a new ranking, after which the map needs Lay.
func (h *Heat) Update(msg tea.Msg) (hasChanged bool) {
	result, isRanking := msg.(loaded[graphs.Ranking])
	if !isRanking || result.of != h.ranking.pending {
		return false
	}
	h.ranking.take(result)
	h.worst = findWorst(result.answer)
	return true
}

// Lay arranges the hosts in at most so many rows, and returns how many lines Lines will have.
func (h *Heat) Lay(t *kit.Theme, list []hosts.Host, w, maxRows int) int {
	const captionRows = 2
	h.racks = newHeatMap(t, list, h.worst)
	return h.racks.Lay(w, maxRows) + captionRows
}

// Lines draws the map, its legend, and the highest factor of the selected host.
func (h *Heat) Lines(snap *screen.Snapshot, selected string, w int) []string {
	t := h.racks.Theme
	lines := h.racks.Lines()
	for _, caption := range []string{drawLegend(t), t.Strong.Paint("Last "+human.Span(heatSpans[h.span])) + " " + h.describe(snap, selected)} {
		lines = append(lines, kit.Fit(" "+caption, w, false, t.Glyph.Ellipsis))
	}
	return lines
}

func (h *Heat) describe(snap *screen.Snapshot, host string) string {
	t, answer := h.racks.Theme, h.ranking.answer
	r, isRanked := h.worst[host]
	var text string
	switch {
	case h.ranking.err != nil:
		text = t.Bad.Paint(sanitize.Line(h.ranking.err.Error()))
	case !h.ranking.hasAnswer:
		text = t.Dim.Paint("reading")
	case answer.IsPartial:
		text = t.Unknown.Paint(sanitize.Line(strings.Join(answer.Notes, "; ")))
	case !isRanked:
		text = fmt.Sprintf("%s was not compared: that needs the numbers of %d peers", host, graphs.MinPeers)
	default:
		m := series.MetricNamed(r.Metric)
		text = fmt.Sprintf("%s: %s %s, peers %s, factor %.1f", r.Title(snap.Fleet, snap.State, snap.Clusters), m.Title, m.Unit.Format(r.Mean), m.Unit.Format(r.Median), r.Factor)
	}
	return t.Glyph.Bullet + " " + text
}

// findWorst returns the rank with the highest factor of each host, by its name.
func findWorst(ranking graphs.Ranking) map[string]graphs.Rank {
	worst := map[string]graphs.Rank{}
	for _, r := range slices.Backward(ranking.Ranks) {
		worst[r.Target().Name()] = r
	}
	return worst
}

// newHeatMap has no cursor, which would invert the fullest sign into a blank.
func newHeatMap(t *kit.Theme, list []hosts.Host, worst map[string]graphs.Rank) *kit.HeatMap {
	factorOf := func(i int) float64 { return worst[list[i].Spec.Name].Factor }
	heat := &kit.HeatMap{Theme: t, Whole: true, Cursor: -1, Sign: func(i int) kit.HeatSign { return heatOf(t, factorOf(i)) }}
	heat.Count = func(group int) string {
		unlike := slices.DeleteFunc(slices.Clone(heat.Items(group)), func(i int) bool { return factorOf(i) < graphs.Unlike })
		return fmt.Sprintf("%d of %d unlike their peers", len(unlike), len(heat.Items(group)))
	}
	heat.SetGroups(hosts.Groups(list))
	return heat
}

// heatLevels are the factors from which a sign grows.
var heatLevels = []float64{1, 1.5, graphs.Unlike, 5}

// heatOf gives each level its own shape. A factor of 0 is unknown.
func heatOf(t *kit.Theme, factor float64) kit.HeatSign {
	sign := kit.HeatSign{Glyph: t.Glyph.Unknown, Style: t.Unknown}
	styles := []kit.Style{t.Dim, t.Text, t.Warn, t.Warn.And(t.Strong)}
	for i, level := range heatLevels {
		if factor >= level {
			sign = kit.HeatSign{Glyph: t.Glyph.Spark[i*(len(t.Glyph.Spark)-1)/(len(heatLevels)-1)], Style: styles[i]}
		}
	}
	return sign
}

func drawLegend(t *kit.Theme) string {
	var legend []string
	for _, level := range heatLevels {
		sign := heatOf(t, level)
		legend = append(legend, sign.Style.Paint(sign.Glyph)+t.Dim.Paint(fmt.Sprintf(" from %g", level)))
	}
	return t.Dim.Paint("unlike peers, by factor: ") + strings.Join(legend, "  ") + "  " + t.Unknown.Paint(t.Glyph.Unknown) + t.Dim.Paint(" unknown")
}
