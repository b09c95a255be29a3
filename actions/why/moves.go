package why

import (
	"cmp"
	"math"
	"slices"
	"time"

	"ringside/actions/graphs"
	"ringside/actions/store/series"
	"ringside/backends/fleet"
)

// Move is a graph that has left the range in which it was before.
type Move struct {
	graphs.Graph
	Before, After float64

	score float64 // it counts from 1 on
}

// threshold says how far a metric must move.
type threshold struct {
	points float64 // by so much; or, if that is zero,
	noise  float64 // to twice as much, with this added to both sides
	falls  bool    // to half as much counts too
}

var thresholds = map[string]threshold{
	series.HostCPU:         {points: 25},
	series.HostMemory:      {points: 12},
	series.DiskSpace:       {points: 4},
	series.DiskLatency:     {noise: 0.01},
	series.LinkTraffic:     {noise: 1e6, falls: true},
	series.LinkErrors:      {noise: 0.1},
	series.HostPower:       {noise: 50, falls: true},
	series.ContainerCPU:    {noise: 15},
	series.ContainerMemory: {noise: 32 << 20},
	series.ServiceRequests: {noise: 0.5, falls: true},
	series.ServiceErrors:   {noise: 0.05},
	series.ResponseTime:    {noise: 0.1},
	series.SwiftSpace:      {points: 2},
	series.SwiftPending:    {noise: 20},
	series.SwiftDegraded:   {noise: 1},
	series.TagsBehind:      {noise: 1},
}

// mostOfACore is the percentage from which a container counts that has no earlier numbers.
const mostOfACore = 70

// compareGraphs returns the moves, the largest first, and the graphs that are as before. It leaves out those
// that lack numbers on either side.
func compareGraphs(a graphs.Answer, start time.Time) (moves []Move, steady []graphs.Graph) {
	split := a.ColumnOf(start)
	for _, whole := range a.Graphs {
		var best Move
		isCompared := false
		for _, g := range splitParts(whole) {
			move, hasNumbers := compareGraph(g, split)
			isCompared = isCompared || hasNumbers
			if move.score > best.score {
				best = move
			}
		}

		if best.score >= 1 {
			moves = append(moves, best)
		} else if isCompared {
			steady = append(steady, whole)
		}
	}
	slices.SortStableFunc(moves, func(x, y Move) int { return cmp.Compare(y.score, x.score) })
	return moves, steady
}

// splitParts lets one disk move beside another that is always slower. A service's proxies add up.
func splitParts(g graphs.Graph) (all []graphs.Graph) {
	if g.Metric.Kind == fleet.KindService {
		return []graphs.Graph{g}
	}
	for i := range g.Parts {
		all = append(all, graphs.Graph{Subject: g.Subject, Metric: g.Metric, Parts: g.Parts[i : i+1]})
	}
	return all
}

// compareGraph takes the second most extreme minute on each side, so that one spike neither moves a graph nor hides a move.
func compareGraph(g graphs.Graph, split int) (m Move, hasNumbers bool) {
	before, since := listValues(g, 0, split), listValues(g, split, len(g.Parts[0].Mean))
	if len(before) == 0 && isHog(g, since) { // a new container
		before = []float64{0}
	}
	if len(before) == 0 || len(since) == 0 {
		return Move{}, false
	}

	t := thresholds[g.Metric.Name]
	low, high := findExtremes(before, max(1, len(before)/10))
	lowSince, highSince := findExtremes(since, 1)
	m = Move{Graph: g, Before: before[len(before)/2], After: highSince}
	if t.points > 0 {
		m.score = (highSince - high) / t.points
		return m, true
	}

	m.score = math.Log2((highSince + t.noise) / (high + t.noise))
	if fall := math.Log2((low + t.noise) / (lowSince + t.noise)); t.falls && fall > m.score {
		m.score = fall
		m.After = lowSince
	}
	return m, true
}

func isHog(g graphs.Graph, sorted []float64) bool {
	return g.Metric.Name == series.ContainerCPU && len(sorted) > 0 && sorted[len(sorted)/2] >= mostOfACore
}

// listValues returns the means of some columns in rising order, without the gaps.
func listValues(g graphs.Graph, from, to int) (values []float64) {
	for column := from; column < to; column++ {
		if mean := g.At(column).Mean; !math.IsNaN(mean) {
			values = append(values, mean)
		}
	}
	slices.Sort(values)
	return values
}

// findExtremes leaves out some values at each end, if there are enough.
func findExtremes(sorted []float64, outliers int) (low, high float64) {
	const enough = 5
	if len(sorted) < enough {
		outliers = 0
	}
	return sorted[outliers], sorted[len(sorted)-1-outliers]
}
