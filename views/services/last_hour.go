package services

import (
	"math"
	"slices"
	"strings"

	"ringside/actions/graphs"
	"ringside/actions/reading/deployed"
	"ringside/actions/store/series"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
	"ringside/views/kit"
	"ringside/views/screen"
)

// lastHour is a service's traffic in each minute of the last hour, from the store of graphs, and its current rate.
type lastHour struct {
	minutes []traffic.Rate
	now     traffic.Rate
}

func readLastHour(snap *screen.Snapshot, svc *deployed.Service) lastHour {
	hour := lastHour{minutes: make([]traffic.Rate, graphs.RecentMinutes), now: sumUsersRate(svc)}
	for _, g := range snap.PastOf(fleet.Target{Kind: fleet.KindService, Name: svc.Name}, series.ServiceRequests, series.ServiceErrors) {
		for i := range hour.minutes {
			switch point := g.At(i); {
			case math.IsNaN(point.Peak):
			case g.Metric.Name == series.ServiceErrors:
				hour.minutes[i].Errors = point.Peak
			default:
				hour.minutes[i].Requests = point.Peak
				hour.minutes[i].Known = true
			}
		}
	}
	return hour
}

// sumUsersRate leaves out a colour without users, whose requests are tests.
func sumUsersRate(svc *deployed.Service) traffic.Rate {
	live := svc.LiveWhereRead()
	if live == "" || hasSilentProxy(svc) {
		return traffic.Rate{}
	}

	sum := svc.Colour(live).Rate
	if svc.Share().Percent > 0 {
		canary := svc.Colour(live.Other()).Rate
		sum.Requests += canary.Requests
		sum.Errors += canary.Errors
	}
	return sum
}

// hasTraffic reports whether any request was recorded.
func (h lastHour) hasTraffic() bool {
	return slices.ContainsFunc(h.minutes, func(r traffic.Rate) bool { return r.Requests > 0 })
}

// listBars gives each cell its highest minute, and the last one the current rate.
func (h lastHour) listBars(t *kit.Theme, width int) []kit.Bar {
	toBar := func(rates ...traffic.Rate) kit.Bar {
		b := kit.Bar{Gap: true, Style: t.Focus, FailedStyle: t.Bad} // blue or green would stand for a colour
		for _, r := range rates {
			if r.Known {
				b.Gap = false
				b.Value = max(b.Value, r.Requests)
				b.Failed = max(b.Failed, r.Errors)
			}
		}
		return b
	}

	var bars []kit.Bar
	for cell := range width - 1 {
		from, to := screen.ColumnsAt(cell, width-1, len(h.minutes))
		bars = append(bars, toBar(h.minutes[from:to]...))
	}
	current := toBar(h.now)
	current.IsOutlier = true // a single second must not change the scale
	return append(bars, current)
}

// draw returns as many lines as a paper does.
func (h lastHour) draw(t *kit.Theme, w, rows int) []string {
	room := max(1, w-kit.BarsMargin-1)
	bars := h.listBars(t, room)
	legend := t.Glyph.Full + " served  " + t.Glyph.Failed + " failed "
	if slices.ContainsFunc(bars, func(b kit.Bar) bool { return b.Gap }) {
		legend = t.Glyph.Bullet + " not recorded  " + legend
	}

	lines := []string{kit.Join(" "+t.Dim.Paint("Requests per second"), t.Dim.Paint(legend), w, t.Glyph.Ellipsis)}
	lines = append(lines, t.Bars(bars, rows, t.Border.Paint(strings.Repeat(t.Glyph.H, room)))...)
	return append(lines, strings.Repeat(" ", kit.BarsMargin)+t.Dim.Paint(kit.Join("an hour ago", "now", room, "")))
}
