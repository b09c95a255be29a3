package containers

import (
	"fmt"
	"math"
	"slices"
	"strconv"

	"ringside/actions/graphs"
	"ringside/actions/store/series"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen"
)

// statistics charts the last hour, scaled to fill the pane.
func (d *detail) statistics() []string {
	theme := d.s.look.Theme
	st := d.item.src.stat(d.item.c.ID)
	switch {
	case !alive(d.item.c.State):
		return []string{theme.Dim.Paint("no stats: the container is " + string(d.item.c.State))}
	case st == nil && d.item.src.entry.Err != nil:
		return []string{theme.Warn.Paint("the engine does not answer: " + fleet.Reason(d.item.src.entry.Err))}
	case st == nil:
		return []string{theme.Dim.Paint("waiting for the first sample")}
	}
	s := d.sheet()
	width := max(10, d.w-2)
	tall := max(2, min(8, (d.h-3-9)/2))
	cpu, top := theme.Glyph.Unknown, 0.0
	if !math.IsNaN(st.CPU) {
		cpu = percent(st.CPU) + "% of a core"
	}
	if n := d.item.c.NanoCPUs; d.item.c.Known && n > 0 {
		top = float64(n) / 1e7
		cpu += ", limit " + percent(top) + "%"
	}
	s.Head("CPU  " + cpu)
	s.Lines = append(s.Lines, d.chart(series.ContainerCPU, st.CPU, top, width, tall)...)
	memory, limit := size(st.Memory), 0.0
	if n := d.item.c.MemLimit; d.item.c.Known && n > 0 {
		limit = float64(n)
		memory += fmt.Sprintf(" of %s, %d%%", size(n), st.Memory*100/n)
	}
	s.Head("Memory  " + memory)
	s.Lines = append(s.Lines, d.chart(series.ContainerMemory, float64(st.Memory), limit, width, tall)...)
	s.Text("")
	s.Add("network", "in "+d.rate(st.NetRx)+"  out "+d.rate(st.NetTx))
	s.Add("disk", "read "+d.rate(st.DiskRd)+"  write "+d.rate(st.DiskWr))
	s.Add("processes", strconv.Itoa(st.PIDs)+theme.Dim.Paint("  sampled "+kit.Age(d.s.now().Sub(st.At))+" ago"))
	return s.Lines
}

func (d *detail) rate(perSecond float64) string {
	if math.IsNaN(perSecond) {
		return d.s.look.Theme.Glyph.Unknown
	}
	return size(int64(perSecond)) + "/s"
}

// chart draws the last hour from the store, and then the current value. Its scale includes the limit.
func (d *detail) chart(metric string, current, limit float64, width, rows int) []string {
	t := d.s.look.Theme
	values := series.Gaps(graphs.RecentMinutes)
	if past := d.s.snap.PastOf(d.item.c.Target(), metric); len(past) > 0 {
		values = past[0].Parts[0].Peak
	}

	g := graphs.Graph{Metric: series.MetricNamed(metric), Parts: []series.Series{{Peak: append(slices.Clip(values), current)}}}
	g.Parts[0].Mean = g.Parts[0].Peak
	top := max(limit, g.Top())
	if limit > 0 && !slices.ContainsFunc(g.Parts[0].Peak, func(v float64) bool { return v > limit }) {
		top = limit
	}
	highest := percent(top) + "%"
	if metric == series.ContainerMemory {
		highest = size(int64(top))
	}
	scale := kit.Join("an hour ago", "0 to "+highest+" "+t.Glyph.Bullet+" now", width, "")
	return append(t.Plot(screen.GraphBars(t, g, width), rows, top), t.Dim.Paint(scale))
}
