package services

import (
	"math"
	"slices"
	"strings"
	"time"

	"ringside/actions/reading/deployed"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
	"ringside/views/kit"
)

// paper records a service's requests per second since it came into view. It is drawn like a
// chart recorder: new seconds are added on the right, nothing scrolls, and when the paper is
// full, pairs of columns are merged.
type paper struct {
	seconds []second
	end     time.Time // time of the last entry
}

// second holds one second of traffic across all proxies.
type second struct {
	by      [2]float64 // requests served by blue and green
	failed  float64
	known   bool
	earlier bool // for a column: it ends before the time that is counted
}

func (s second) requests() float64 { return s.by[0] + s.by[1] }

// paperMost is the number of seconds kept.
const paperMost = 3600

// take appends the proxies' samples since the last call.
func (p *paper) take(proxies []deployed.ProxyState) {
	var first, last time.Time
	for _, x := range proxies {
		if x.Rates == nil || len(x.Rates.Samples) == 0 {
			return
		}
		if at := x.Rates.Samples[0].At; at.After(first) {
			first = at
		}
		if at := x.Rates.Samples[len(x.Rates.Samples)-1].At; at.After(last) {
			last = at
		}
	}
	if p.end.IsZero() || last.Sub(p.end) > paperMost*time.Second {
		p.seconds, p.end = nil, first.Add(-time.Second)
	}
	for !p.end.Add(time.Second).After(last) {
		p.end = p.end.Add(time.Second)
		s := second{known: true}
		for _, x := range proxies {
			for i, c := range fleet.Colours {
				if wasIdle(x.Rates.Samples, c, p.end) {
					continue
				}
				s.by[i] += rateAt(x.Rates.Samples, c, p.end, func(r traffic.Rate) float64 { return r.Requests })
				s.failed += rateAt(x.Rates.Samples, c, p.end, func(r traffic.Rate) float64 { return r.Errors })
			}
		}
		if math.IsNaN(s.requests() + s.failed) {
			s = second{}
		}
		p.seconds = append(p.seconds, s)
	}
	p.seconds = p.seconds[max(0, len(p.seconds)-paperMost):]
	if !slices.ContainsFunc(p.seconds, func(s second) bool { return s.requests()+s.failed > 0 }) {
		p.seconds = p.seconds[max(0, len(p.seconds)-1):] // with no traffic, the graph does not advance
	}
}

// wasIdle reports whether a colour got only test requests, such as a plan's, which an empty colour fails.
func wasIdle(samples []traffic.Sample, c fleet.Colour, at time.Time) bool {
	i := slices.IndexFunc(samples, func(s traffic.Sample) bool { return !s.At.Before(at) })
	return i >= 0 && samples[i].Idle == c
}

// at returns the time of the ith entry.
func (p *paper) at(i int) time.Time {
	return p.end.Add(time.Duration(i+1-len(p.seconds)) * time.Second)
}

// since counts the requests and failures after from.
func (p *paper) since(from time.Time) (requests, failed int) {
	var all, bad float64
	for i, s := range p.seconds {
		if p.at(i).After(from) {
			all, bad = all+s.requests(), bad+s.failed
		}
	}
	return int(math.Round(all)), int(math.Ceil(bad - 0.01))
}

// columns averages the seconds into at most n columns.
func (p *paper) columns(n int, from time.Time) []second {
	per := 1
	for len(p.seconds) > n*per {
		per *= 2
	}
	var out []second
	for i := 0; i < len(p.seconds); i += per {
		var sum second
		known := 0.0
		for _, s := range p.seconds[i:min(i+per, len(p.seconds))] {
			if s.known {
				known++
				sum = second{[2]float64{sum.by[0] + s.by[0], sum.by[1] + s.by[1]}, sum.failed + s.failed, true, false}
			}
		}
		if sum.known {
			sum.by[0], sum.by[1], sum.failed = sum.by[0]/known, sum.by[1]/known, sum.failed/known
		}
		sum.earlier = !p.at(min(i+per, len(p.seconds)) - 1).After(from)
		out = append(out, sum)
	}
	return out
}

// draw renders the graph at the given height in rows and width w, with an axis that names
// the colours and a row of failures below it. Every second is drawn at the same width; wide
// is the maximum number of columns per second. Failures before from are dim.
func (p *paper) draw(t *kit.Theme, from time.Time, w, rows, wide int) []string {
	room := max(1, w-kit.BarsMargin-1)
	for wide > 1 && wide*len(p.seconds) > room {
		wide /= 2
	}
	var cols []second
	for _, c := range p.columns(room, from) {
		cols = append(cols, slices.Repeat([]second{c}, wide)...)
	}
	inks := [2]kit.Style{t.Blue, t.Green}
	served, failed := make([]kit.Bar, len(cols)), make([]kit.Bar, len(cols))
	for i, c := range cols {
		served[i] = kit.Bar{Value: c.requests(), Style: inks[c.most()], Gap: !c.known}
		failed[i] = kit.Bar{Value: c.failed, Style: t.Bad, Gap: !c.known}
		if c.earlier {
			failed[i].Style = t.Dim
		}
	}
	return append(t.Bars(served, rows, axis(t, inks, cols, room)), t.BarRow("failed", failed))
}

// axis labels each range of columns with the name or initial of the colour that served it.
func axis(t *kit.Theme, inks [2]kit.Style, cols []second, w int) string {
	line := kit.Inked{}
	for from := 0; from < len(cols); {
		if cols[from].requests() == 0 { // no colour has served anybody yet
			line.Add(t.Border, t.Glyph.H)
			from++
			continue
		}

		to := from + 1
		for to < len(cols) && (cols[to].most() == cols[from].most() || cols[to].requests() == 0) {
			to++
		}
		n, ink, name := to-from, inks[cols[from].most()], " "+strings.ToUpper(string(fleet.Colours[cols[from].most()]))+" "
		if to == len(cols) {
			n = w - from
		}
		label := kit.Longest([]string{t.Glyph.H + name, name, name[1:], name[1:2] + " ", name[1:2]}, n)
		line.Add(ink, label)
		n -= kit.Width(label)
		line.Add(ink, strings.Repeat(t.Glyph.H, max(0, n)))
		from = to
	}
	line.Add(t.Border, strings.Repeat(t.Glyph.H, max(0, w-line.Width)))
	return line.String()
}

// most returns the index of the colour that served the most requests.
func (s second) most() int {
	if s.by[1] > s.by[0] {
		return 1
	}
	return 0
}
