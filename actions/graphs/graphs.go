// Package graphs records a fleet's numbers, and reads them from the store, from serve or from Prometheus.
// It raises no problem, and changes nothing in the fleet.
package graphs

import (
	"context"
	"math"
	"slices"
	"time"

	"ringside/actions/store/series"
	"ringside/actions/store/timeline"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
)

// readLimit is the deadline of one question to a source.
const readLimit = 30 * time.Second

// Reader answers questions about the past of a fleet.
type Reader struct {
	Fleet    *fleet.Fleet
	Source   series.Source
	Timeline timeline.Store
}

// Graph is one metric of one subject, with a series for each of its disks, links, proxies or rings.
type Graph struct {
	Subject string
	Metric  series.Metric
	Parts   []series.Series
}

// Point is one column of a graph. Mean and Peak are NaN in a gap.
type Point struct {
	Mean, Peak float64
	Part       string // the one that the values are of, unless they are a sum
	IsPartial  bool   // the sum lacks a proxy
}

// At returns the sum of a service's proxies, and otherwise the part with the highest peak.
func (g Graph) At(column int) Point {
	p := Point{Mean: math.NaN(), Peak: math.NaN()}
	addsUp := g.Metric.Kind == fleet.KindService
	for _, s := range g.Parts {
		mean, peak := s.Mean[column], s.Peak[column]
		switch {
		case math.IsNaN(peak):
			p.IsPartial = addsUp
		case math.IsNaN(p.Peak), !addsUp && peak > p.Peak:
			p.Mean, p.Peak, p.Part = mean, peak, s.Part
		case addsUp:
			p.Mean += mean
			p.Peak += peak
		}
	}
	if addsUp {
		p.Part = ""
	}
	return p
}

// Top returns the value at the top of the graph's scale, which starts at zero.
func (g Graph) Top() float64 {
	if g.Metric.Unit == series.Percent && g.Metric.Kind != fleet.KindContainer { // which may use several cores
		return 100
	}

	const headroom = 1.2 // a steady value must not look like a limit
	top := minTops[g.Metric.Unit]
	for column := range g.Parts[0].Peak {
		if peak := g.At(column).Peak; headroom*peak > top {
			unit := math.Pow(10, math.Floor(math.Log10(peak))) / 2
			top = math.Ceil(headroom*peak/unit) * unit
		}
	}
	return top
}

// minTops keeps noise from filling a graph.
var minTops = map[series.Unit]float64{
	series.Percent: 5, series.Bytes: 1e6, series.BytesPerSecond: 1e4, series.PerSecond: 1, series.Seconds: 0.005, series.Watts: 10, series.Count: 5,
}

// Answer is the graphs of some targets, on one time axis.
type Answer struct {
	series.Range
	Graphs []Graph
	Marks  []Mark
	Origin
}

// Origin says where an answer came from, and what it lacks.
type Origin struct {
	From      string
	Notes     []string
	IsPartial bool // a source did not answer

	isFromOtherAccount bool
}

func originOf(a series.Answer) Origin {
	return Origin{From: a.From, Notes: a.Notes, IsPartial: a.IsPartial, isFromOtherAccount: a.IsFromOtherAccount}
}

// LatestMinute returns the end of the last minute that has been recorded by now.
func LatestMinute(now time.Time) time.Time {
	const recordingTime = 10 * time.Second
	return now.Add(-recordingTime).Truncate(time.Minute)
}

// Read returns the targets' graphs in their order, with the runs and problems of that time.
func (r Reader) Read(ctx context.Context, targets []Target, within series.Range) (Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()
	a, err := r.readGraphs(ctx, targets, within)
	if err != nil {
		return a, err
	}

	if a.Marks, err = r.readMarks(ctx, targets, within); err != nil {
		a.Notes = append(a.Notes, "some runs and problems are not marked: "+fleet.Reason(err))
	}
	if a.isFromOtherAccount && len(a.Marks) == 0 {
		a.Notes = append(a.Notes, "marks come from your history or your team's, not from that of "+a.From)
	}
	return a, nil
}

func (r Reader) readGraphs(ctx context.Context, targets []Target, within series.Range) (Answer, error) {
	q := series.Query{Range: within}
	for _, t := range targets {
		q.Subjects = append(q.Subjects, t.Subject)
	}
	for _, m := range series.Metrics {
		if slices.ContainsFunc(targets, func(t Target) bool { return t.Kind() == m.Kind }) {
			q.Metrics = append(q.Metrics, m.Name)
		}
	}
	found, err := r.Source.Read(ctx, q)
	if err != nil {
		return Answer{}, err
	}

	bySubject := map[string][]series.Series{}
	for _, s := range found.Series {
		bySubject[s.Subject] = append(bySubject[s.Subject], s)
	}
	a := Answer{Range: within, Origin: originOf(found)}
	for _, t := range targets {
		for _, m := range series.Metrics {
			isOther := func(s series.Series) bool { return s.Metric != m.Name || !t.includes(s.Part) }
			if parts := slices.DeleteFunc(slices.Clone(bySubject[t.Subject]), isOther); len(parts) > 0 {
				a.Graphs = append(a.Graphs, Graph{Subject: t.Subject, Metric: m, Parts: parts})
			}
		}
	}
	a.Notes = append(a.Notes, r.explainEmpty(targets, a.Graphs)...)
	return a, nil
}

// explainEmpty names the targets that lack graphs, with what fills those.
func (r Reader) explainEmpty(targets []Target, graphs []Graph) (notes []string) {
	hasGraphs := map[string]bool{}
	for _, g := range graphs {
		hasGraphs[g.Subject] = hasGraphs[g.Subject] || g.Metric.Name != series.HostPower // which comes from the BMC
	}

	var reasons []string
	names := map[string][]string{}
	units := r.Fleet.UnitsByHost()
	for _, t := range targets {
		if hasGraphs[t.Subject] {
			continue
		}
		why := r.whyEmpty(t, units)
		if names[why] == nil {
			reasons = append(reasons, why)
		}
		names[why] = append(names[why], t.Title(r.Fleet))
	}
	for _, why := range reasons {
		notes = append(notes, human.Few(names[why], 3)+": "+why)
	}
	return notes
}

func (r Reader) whyEmpty(t Target, units map[string][]fleet.Unit) string {
	host, _ := r.Fleet.Host(t.Name())
	switch isHost := t.Kind() == fleet.KindHost; {
	case usesPrometheus(r.Fleet):
		return explainNoSeries(t.Kind())
	case isHost && host.SSH == nil:
		return `CPU, memory, disks and links need a login; give the host "ssh:", with "watch: true"`
	case isHost && !host.SSH.Watch && !host.Drain && units[host.Name] == nil:
		return `CPU, memory, disks and links are not monitored; set "watch: true" under the host's "ssh:"`
	}
	return "nothing was recorded in this time; serve records once a minute, and so does an open console"
}
